package admin

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"slices"
	"strings"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl"

	"github.com/troupe-broker/troupe/actors/env/hostname"
	"github.com/troupe-broker/troupe/transport/admin/internal/dial"
	"github.com/troupe-broker/troupe/transport/admin/problem"
)

// Config says how to connect. The zero value connects to 127.0.0.1:9092 without TLS or authentication.
type Config struct {
	Brokers []string      // bootstrap addresses; the default port is 9092
	Timeout time.Duration // limits each step of an operation; default 10 s
	// TLS returns the configuration for each new connection. Nil means plaintext.
	TLS     func() (*tls.Config, error)
	SASL    sasl.Mechanism   // nil means no authentication
	User    string           // the name that SASL authenticates with, for error messages
	Version string           // reported to brokers as the client's software version
	Options []kgo.Opt        // applied last
	Now     func() time.Time // the clock for the ages of records and transactions; default time.Now

	// Warn is told of what an operation skipped or left behind, and Info of why it takes long. Either may be nil.
	Warn, Info func(message string)
	// Progress, unless nil, is given status lines while replicas move. An empty line ends them.
	Progress func(line string)
	// WrapConn, unless nil, wraps each connection of the Client after the TLS handshake.
	WrapConn func(net.Conn) net.Conn
}

// WithDefaults returns the configuration with all defaults filled in, or an error for an invalid address.
func (cfg Config) WithDefaults() (_ Config, err error) {
	cfg.Timeout, cfg.Version = cmp.Or(cfg.Timeout, 10*time.Second), SoftwareVersion(cmp.Or(cfg.Version, "unknown"))
	if cfg.Now == nil {
		cfg.Now = time.Now
	}
	for _, report := range []*func(string){&cfg.Warn, &cfg.Info} {
		if *report == nil {
			*report = func(string) {}
		}
	}
	cfg.Brokers, err = parseSeeds(cfg.Brokers)
	return cfg, err
}

// Client is a connection to a cluster.
type Client struct {
	*kgo.Client
	Admin   *kadm.Client
	dial    *dial.Dialer
	routing *routing
	config  Config
	lanes   *lanes

	clusterDenied *atomic.Pointer[time.Time] // see reportedOperations
	permissions   *permissionCache           // nil unless the client avoids denials
}

// Config returns the client's configuration, with defaults.
func (c *Client) Config() Config { return c.config }

func (c *Client) warn(format string, args ...any) { c.config.Warn(fmt.Sprintf(format, args...)) }

// Reachable checks that the broker at addr responds to ApiVersions on a new connection.
func (c *Client) Reachable(ctx context.Context, addr string) error { return c.dial.Try(ctx, addr) }

// Connect checks that a bootstrap broker responds and accepts the credentials, and returns a client. Close it.
func Connect(ctx context.Context, cfg Config) (*Client, error) {
	dial, err := cfg.reach(ctx)
	if err != nil {
		return nil, err
	}
	routing := &routing{seeds: dial.Responsive}
	opts := []kgo.Opt{
		kgo.SeedBrokers(dial.Responsive...),
		kgo.Dialer(func(ctx context.Context, network, addr string) (net.Conn, error) {
			conn, err := dial.Dial(ctx, network, addr)
			if err == nil && cfg.WrapConn != nil {
				conn = cfg.WrapConn(conn)
			}
			return conn, err
		}),
		kgo.ClientID("troupe"),
		Software(cfg.Version),
		kgo.RetryTimeout(cfg.Timeout),
		kgo.RequestRetries(5),
		kgo.RetryBackoffFn(routing.backoff),
		kgo.MetadataMinAge(100 * time.Millisecond), // a new leader is heard of as soon as there is one, not after 5 s
		kgo.DisableClientMetrics(),
		kgo.AlwaysRetryEOF(), // reach has ruled out wrong settings, and a broker at max.connections closes at once
	}
	if cfg.SASL != nil {
		opts = append(opts, kgo.SASL(cfg.SASL))
	}
	cl, err := kgo.NewClient(slices.Concat(opts, cfg.Options)...)
	if err != nil {
		return nil, problem.Usage("", "%v", err)
	}
	admin := kadm.NewClient(cl)
	admin.SetTimeoutMillis(int32(cfg.Timeout.Milliseconds()))
	c := &Client{Client: cl, Admin: admin, dial: dial, routing: routing, config: cfg,
		clusterDenied: new(atomic.Pointer[time.Time])}
	c.lanes = &lanes{main: c, byName: map[string]*kgo.Client{}}
	c.replaceStaleSeeds(ctx)
	return c, nil
}

// reach fills in the defaults, finds the cluster, and authenticates once.
func (cfg *Config) reach(ctx context.Context) (_ *dial.Dialer, err error) {
	if *cfg, err = cfg.WithDefaults(); err != nil {
		return nil, err
	}
	timeout := min(dial.Timeout, cfg.Timeout)
	d := dial.NewDialer(cfg.Brokers, cfg.Dialer(timeout), cfg.Version)
	if err := d.Probe(ctx); err != nil {
		return nil, err
	}
	d.Responsive = d.ResponsiveSeeds(ctx, timeout)
	if cfg.SASL != nil && cfg.SASL.Name() == "GSSAPI" { // it may have to try several KDCs
		timeout = cfg.Timeout
	}
	return d, d.Greet(ctx, timeout, cfg.SASL, cfg.User)
}

// ClientOptions checks the connection like Connect, and returns the options, without the bootstrap addresses, that
// other franz-go clients need to connect the same way.
func (cfg Config) ClientOptions(ctx context.Context) ([]kgo.Opt, error) {
	dial, err := cfg.reach(ctx)
	if err != nil {
		return nil, err
	}
	opts := append([]kgo.Opt{kgo.Dialer(dial.Dial), Software(cfg.Version)}, cfg.Options...)
	if cfg.SASL != nil {
		opts = append(opts, kgo.SASL(cfg.SASL))
	}
	return opts, nil
}

// Dialer returns the function that opens a connection within timeout, TLS handshake included.
func (cfg Config) Dialer(timeout time.Duration) func(ctx context.Context, network, addr string) (net.Conn, error) {
	d := &net.Dialer{Timeout: timeout}
	if cfg.TLS == nil {
		return d.DialContext
	}
	return func(ctx context.Context, network, addr string) (net.Conn, error) {
		current, err := cfg.TLS()
		if err != nil {
			return nil, err
		}
		host, _, _ := net.SplitHostPort(addr) // the dialer reports it
		conn, err := (&tls.Dialer{NetDialer: d, Config: hostname.Bind(current, host)}).DialContext(ctx, network, addr)
		if errors.Is(err, io.EOF) || errors.Is(err, syscall.ECONNRESET) {
			err = fmt.Errorf("%w: %w", problem.ErrNoTLS, err)
		}
		return conn, err
	}
}

// Explain adds to an error of the client which advertised address could not be reached, if that is why.
func (c *Client) Explain(err error) error {
	if c.routing.degraded.Load() && (errors.As(err, new(*problem.Error)) || errors.As(err, new(*kerr.Error))) {
		return err // other brokers respond, and the error is more specific
	}
	return c.dial.Unreachable(err)
}

// WithTimeout bounds one exchange by --timeout.
func (c *Client) WithTimeout(ctx context.Context) (context.Context, context.CancelFunc) {
	return context.WithTimeout(ctx, c.config.Timeout)
}

// Software makes a franz-go client name itself as this package's clients do.
func Software(version string) kgo.Opt {
	return kgo.SoftwareNameAndVersion(dial.SoftwareName, SoftwareVersion(version))
}

// SoftwareVersion is a version as brokers take it (KIP-511): they refuse the + of Go's +dirty.
func SoftwareVersion(v string) string { return strings.ReplaceAll(v, "+", "-") }

// parseSeeds returns the bootstrap addresses, each with a port.
func parseSeeds(list []string) ([]string, error) {
	var out []string
	for _, s := range list {
		if s = strings.TrimSpace(s); s == "" {
			continue
		}
		addr, err := withPort(s)
		if err != nil {
			return nil, err
		}
		out = append(out, addr)
	}
	if len(out) == 0 {
		return []string{dial.DefaultBroker}, nil
	}
	return out, nil
}

// withPort adds Kafka's port to an address that has none.
func withPort(addr string) (string, error) {
	if scheme, _, found := strings.Cut(addr, "://"); found {
		return "", problem.Usage("HOST:PORT without "+scheme+"://", "bad broker address %q", addr)
	}
	if _, port, err := net.SplitHostPort(addr); err == nil {
		if port == "" {
			return addr + dial.DefaultPort, nil
		}
		return addr, nil
	}
	bare := strings.Trim(addr, "[]")
	if strings.Contains(bare, ":") && net.ParseIP(bare) == nil {
		return "", problem.Usage("HOST:PORT, [IPv6]:PORT", "bad broker address %q", addr)
	}
	return net.JoinHostPort(bare, dial.DefaultPort), nil
}

// WithWarn returns a client that shares c's connections and has another Config.Warn. Close only one of them.
func (c *Client) WithWarn(warn func(message string)) *Client {
	view := *c
	view.config.Warn = warn
	return &view
}
