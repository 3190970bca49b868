// Package adminapi serves the HTTP API under /api/v1. Its handlers are thin: they call package admin over the Kafka
// protocol with the credentials of the request's user, so the brokers enforce ACLs and quotas and write the audit
// trail. Nothing is cached across users.
package adminapi

import (
	"context"
	"net/http"
	"net/netip"
	"sync"
	"time"

	"github.com/troupe-broker/troupe/transport/admin"
	"github.com/troupe-broker/troupe/transport/adminapi/internal/oidc"
	"github.com/troupe-broker/troupe/transport/httpserver"
)

// Config configures a Server.
type Config struct {
	Kafka     admin.Config // how to reach the cluster
	Bootstrap string       // the -b of CLI hints; default Kafka.Brokers

	Registry, Connect Upstream

	// SignIn makes users authenticate; their credentials replace Kafka.SASL. Without it only this machine is served.
	SignIn bool
	// AdmitRemote decides whether an authenticated user on another machine is served; if it is nil, none is. The name
	// is empty for a token, and the address is invalid behind a proxy.
	AdmitRemote func(user string, from netip.Addr) error
	Hosts       []string // accepted in the Host header, besides localhost and the server's address
	OIDC        *OIDC    // adds sign-in by redirect; may be nil
	UserClaim   string   // has the user's name in a token; default "sub"
	PathPrefix  string   // under which the console is served too, such as /kafka

	ReadOnly     bool // refuse every change
	HideContents bool // refuse to show keys, values and headers

	Pages http.Handler // serves the paths outside /api/, without authentication; may be nil
	Demo  http.Handler // serves /api/v1/demo and the paths below it, likewise; nil outside the demo
}

// Upstream is a schema registry or a Connect worker.
type Upstream struct {
	URL       func() string     // nil, or an empty result, means that there is none
	Transport http.RoundTripper // default http.DefaultTransport
	Trusted   bool              // send it users' credentials even if the URL is neither https nor loopback

	User, Password, Token string // sent only without Config.SignIn
}

// Server is the API's http.Handler. It connects to the cluster at the first request.
type Server struct {
	config   Config
	mux      *http.ServeMux
	routes   sync.Once // registered at the first request, which keeps that work out of a broker's start
	clients  *clientPool
	sessions sessionStore
	provider *oidc.Provider // nil without Config.OIDC
	running  context.Context
	stop     context.CancelFunc
}

// New returns a server. Close it.
func New(config Config) *Server {
	if config.Kafka.Now == nil {
		config.Kafka.Now = time.Now
	}
	s := &Server{config: config, mux: http.NewServeMux()}
	s.clients = newClientPool(config.Kafka)
	if config.SignIn {
		s.provider = config.OIDC.provider(config.Kafka.Now)
	}
	s.running, s.stop = context.WithCancel(context.Background())
	if config.Demo != nil {
		s.mux.Handle(apiPrefix+"/demo", config.Demo)
		s.mux.Handle(apiPrefix+"/demo/", config.Demo)
	}
	if config.Pages != nil {
		s.mux.Handle("/", config.Pages)
	}
	return s
}

func (s *Server) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	for name, value := range securityHeaders {
		w.Header().Set(name, value)
	}
	r = httpserver.WithoutPrefix(r, s.config.PathPrefix)
	if refused := s.checkSource(r); refused != nil {
		w.Header().Set("Connection", "close")
		refused.write(w)
		return
	}
	s.routes.Do(func() { s.registerRoutes() })
	s.mux.ServeHTTP(w, r)
}

func (s *Server) now() time.Time { return s.config.Kafka.Now() }

// Close cancels running requests and closes the connections to the cluster.
func (s *Server) Close() {
	s.stop()
	s.clients.close()
}
