package node

import (
	"context"
	"crypto/tls"
	"errors"
	"log/slog"
	"net"
	"net/http"
	"net/netip"
	"syscall"
	"time"

	"github.com/troupe-broker/troupe/actors/env"
	"github.com/troupe-broker/troupe/cluster"
	"github.com/troupe-broker/troupe/cluster/audit"
	"github.com/troupe-broker/troupe/cluster/config"
	"github.com/troupe-broker/troupe/transport/httpauth"
	"github.com/troupe-broker/troupe/transport/httpd"
	"github.com/troupe-broker/troupe/transport/httpserver"
	"github.com/troupe-broker/troupe/transport/kafka"
	"github.com/troupe-broker/troupe/transport/kafka/sasl"
)

const (
	serviceReadTimeout  = time.Minute
	serviceWriteTimeout = 2 * time.Minute
	serviceHeaderMax    = 64 << 10 // bytes
)

// Service is an HTTP API, such as the schema registry, that a node serves with the users, certificates and connection
// limits of its Kafka listeners.
type Service struct {
	Setting   string // that configures the listeners
	Listeners []config.Listener
	AnyPort   bool // use a free port if a listener's port is in use
	Anonymous bool // serve clients without credentials, subject to protected mode
	OwnGuard  bool // the handler authenticates clients itself; Anonymous and Refuse are unused

	Handler func(*Node) http.Handler                                // called once, before the node serves clients
	Refuse  func(w http.ResponseWriter, status int, message string) // writes a 401 or 403 response
}

// httpServices serves Config.Services.
type httpServices struct {
	settings     *config.Broker
	images       *cluster.Images
	clock        env.Clock
	log          *slog.Logger
	logins       *authenticator
	certificates certificates
	audit        audit.Sink
	metrics      *httpd.Metrics
	newDoor      func() *kafka.Door // applies the node's connection limits

	endpoints []endpoint
}

// endpoint is one open listener of a Service.
type endpoint struct {
	setting, url string
	server       *http.Server
}

// ServiceURLs returns a URL for each listener of the Service with that Setting.
func (n *Node) ServiceURLs(setting string) (urls []string) {
	for _, e := range n.services.endpoints {
		if e.setting == setting {
			urls = append(urls, e.url)
		}
	}
	return urls
}

func (n *Node) serveServices(ctx context.Context) error {
	n.services = httpServices{
		settings: n.settings, images: n.images, clock: n.env.Clock, log: n.log,
		logins: &n.logins, certificates: n.certificates, audit: n.audit.sink, metrics: n.metrics,
		newDoor: func() *kafka.Door { return kafka.NewDoor(n.server, n.bounds.admission, n.bounds.memory) },
	}
	for _, s := range n.config.Services {
		handler := s.Handler(n)
		for _, l := range s.Listeners {
			if err := n.services.serve(ctx, s, l, handler); err != nil {
				return err
			}
		}
	}
	return nil
}

func (h *httpServices) serve(ctx context.Context, s Service, l config.Listener, handler http.Handler) error {
	security, err := h.security(s, l)
	if err != nil {
		return err
	}
	scheme := "http://"
	var session *tls.Config
	if l.Encrypts() {
		scheme = "https://"
		session, security.Principal = h.certificates.serve(l)
		if session == nil {
			return &ListenError{s.Setting, l.Address(), errors.New("the listener has no certificate")}
		}
	}
	sockets, err := listen(ctx, s.Setting, l.Host, int(l.Port))
	if errors.Is(err, syscall.EADDRINUSE) && s.AnyPort {
		sockets, err = listen(ctx, s.Setting, l.Host, 0)
	}
	if err != nil {
		return err
	}
	if !s.OwnGuard {
		handler = httpauth.Guard(security, handler)
	}
	server := h.newServer(l.Name, handler)
	h.endpoints = append(h.endpoints, endpoint{s.Setting, scheme + sockets[0].Addr().String(), server})
	for _, socket := range sockets {
		if session != nil {
			socket = tls.NewListener(socket, session)
		}
		go h.runServer(server, socket)
	}
	return nil
}

func (h *httpServices) runServer(server *http.Server, socket net.Listener) {
	if err := httpserver.Serve(server, socket); !errors.Is(err, http.ErrServerClosed) {
		h.log.Error("an HTTP listener stopped", slog.String("address", socket.Addr().String()), slog.Any("error", err))
	}
}

// newServer counts its connections with those of Kafka clients, so they never take the logs' file descriptors.
func (h *httpServices) newServer(listener string, handler http.Handler) *http.Server {
	handler, refused := h.metrics.Service(listener, handler)
	server := httpserver.New(handler, h.log)
	server.ReadTimeout, server.WriteTimeout = serviceReadTimeout, serviceWriteTimeout
	server.MaxHeaderBytes = serviceHeaderMax
	server.DisableGeneralOptionsHandler = true // it would serve unauthenticated clients
	clients := h.newDoor()
	server.ConnState = httpserver.Admit(func(from netip.Addr) bool {
		_, err := clients.Enter(from)
		if err != nil {
			refused()
		}
		return err == nil
	}, clients.Leave)
	return server
}

// security accepts the passwords and tokens of every SASL listener.
func (h *httpServices) security(s Service, l config.Listener) (httpauth.Config, error) {
	b := h.settings
	c := httpauth.Config{
		Listener: l, Anonymous: s.Anonymous, Protected: b.Protects(), Cleartext: b.Bool("sasl.secrets.without.tls"),
		FailureDelay: b.Duration("connection.failed.authentication.delay.ms"),
		Policy:       b.Rights, Image: h.images.Load, Audit: h.audit, Now: h.clock.Now, Refuse: s.Refuse,
	}
	scram := false
	for _, source := range b.Listeners {
		if !source.Authenticates() {
			continue
		}
		for _, name := range b.SaslMechanisms(source.Name) {
			if name == config.SaslGSSAPI { // HTTP has no SPNEGO
				continue
			}
			mechanism, err := h.logins.mechanism(source.Name, name)
			switch {
			case err != nil:
				return c, err
			case name == config.SaslOAuthBearer:
				c.Tokens = append(c.Tokens, mechanism)
			case name == config.SaslPlain:
				c.Passwords = append(c.Passwords, mechanism)
			default:
				scram = true
			}
		}
	}
	if scram && len(c.Passwords) == 0 { // PLAIN also checks passwords against SCRAM credentials
		c.Passwords = append(c.Passwords, sasl.Plain(nil, &h.logins.passwords))
	}
	return c, nil
}
