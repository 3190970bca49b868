package cli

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
	"syscall"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl"
)

// clientConfig says how to connect. The zero value connects to 127.0.0.1:9092 without TLS or authentication.
type clientConfig struct {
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
}

// WithDefaults returns the configuration with all defaults filled in, or an error for an invalid address.
func (cfg clientConfig) WithDefaults() (_ clientConfig, err error) {
	cfg.Timeout, cfg.Version = cmp.Or(cfg.Timeout, 10*time.Second), softwareVersion(cmp.Or(cfg.Version, "unknown"))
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

// client is a connection to a cluster.
type client struct {
	*kgo.Client
	admin  *kadm.Client
	dial   *dialer
	config clientConfig
}

// Config returns the client's configuration, with defaults.
func (c *client) Config() clientConfig { return c.config }

func (c *client) warn(format string, args ...any) { c.config.Warn(fmt.Sprintf(format, args...)) }

// Reachable opens and closes one connection to addr.
func (c *client) Reachable(ctx context.Context, addr string) error { return c.dial.try(ctx, addr) }

// connect dials the cluster and builds a client with more options. Close it. The errors are problems.
func (a *app) connect(ctx context.Context, more ...kgo.Opt) (*client, error) {
	cfg, err := a.adminConfig()
	if err != nil {
		return nil, err
	}
	var opts []kgo.Opt
	if a.verbose {
		opts = append(opts, kgo.WithLogger(kgo.BasicLogger(a.err, kgo.LogLevelInfo, nil)))
	}
	cfg.Options = slices.Concat(opts, cfg.Options, more)
	return newClient(ctx, cfg)
}

// newClient checks that a bootstrap broker responds and accepts the credentials, and returns a client. Close it.
func newClient(ctx context.Context, cfg clientConfig) (*client, error) {
	dial, err := cfg.reach(ctx)
	if err != nil {
		return nil, err
	}
	opts := []kgo.Opt{
		kgo.SeedBrokers(dial.responsive...),
		kgo.Dialer(dial.Dial),
		kgo.ClientID("troupe"),
		kgo.SoftwareNameAndVersion("troupe", cfg.Version),
		kgo.RetryTimeout(cfg.Timeout),
		kgo.RequestRetries(5),
		kgo.MetadataMinAge(100 * time.Millisecond), // a new leader is heard of as soon as there is one, not after 5 s
		kgo.DisableClientMetrics(),
	}
	if cfg.SASL != nil {
		opts = append(opts, kgo.SASL(cfg.SASL))
	}
	cl, err := kgo.NewClient(slices.Concat(opts, cfg.Options)...)
	if err != nil {
		return nil, usage("", "%v", err)
	}
	admin := kadm.NewClient(cl)
	admin.SetTimeoutMillis(int32(cfg.Timeout.Milliseconds()))
	return &client{Client: cl, admin: admin, dial: dial, config: cfg}, nil
}

// adminConfig is the connection that the flags describe. It may ask for a password.
func (a *app) adminConfig() (clientConfig, error) {
	cfg, err := a.addressConfig()
	if err == nil && cfg.TLS != nil {
		_, err = cfg.TLS()
	}
	if err == nil {
		cfg.SASL, err = a.mechanism()
	}
	return cfg, err
}

// addressConfig is the connection without SASL. Unusable certificates are an error of its TLS function.
func (a *app) addressConfig() (clientConfig, error) {
	cfg := clientConfig{
		Brokers: a.brokers, Timeout: a.timeout, TLS: a.tls.source(), User: a.sasl.user, Version: version,
		Options: a.options, Now: a.now, Warn: func(message string) { a.say("%s", message) },
	}
	if len(cfg.Brokers) == 0 {
		cfg.Brokers = strings.Split(a.getenv("TROUPE_BROKERS"), ",")
	}
	if !a.quiet {
		cfg.Info = cfg.Warn
	}
	if a.errTTY && !a.quiet {
		cfg.Progress = func(line string) { _, _ = fmt.Fprint(a.err, "\r\x1b[K", line) }
	}
	return cfg.WithDefaults()
}

// reach fills in the defaults, finds the cluster, and authenticates once.
func (cfg *clientConfig) reach(ctx context.Context) (_ *dialer, err error) {
	if *cfg, err = cfg.WithDefaults(); err != nil {
		return nil, err
	}
	timeout := min(dialTimeout, cfg.Timeout)
	d := newDialer(cfg.Brokers, cfg.Dialer(timeout), cfg.Version)
	if err := d.probe(ctx); err != nil {
		return nil, err
	}
	d.responsive = d.responsiveSeeds(ctx, timeout)
	return d, d.greet(ctx, timeout, cfg.SASL, cfg.User)
}

// ClientOptions checks the connection like Connect, and returns the options, without the bootstrap addresses, that
// other franz-go clients need to connect the same way.
func (cfg clientConfig) ClientOptions(ctx context.Context) ([]kgo.Opt, error) {
	dial, err := cfg.reach(ctx)
	if err != nil {
		return nil, err
	}
	opts := append([]kgo.Opt{kgo.Dialer(dial.Dial), kgo.SoftwareNameAndVersion("troupe", cfg.Version)}, cfg.Options...)
	if cfg.SASL != nil {
		opts = append(opts, kgo.SASL(cfg.SASL))
	}
	return opts, nil
}

// Dialer returns the function that opens a connection within timeout, TLS handshake included.
func (cfg clientConfig) Dialer(timeout time.Duration) func(ctx context.Context, network, addr string) (net.Conn, error) {
	d := &net.Dialer{Timeout: timeout}
	if cfg.TLS == nil {
		return d.DialContext
	}
	return func(ctx context.Context, network, addr string) (net.Conn, error) {
		current, err := cfg.TLS()
		if err != nil {
			return nil, err
		}
		conn, err := (&tls.Dialer{NetDialer: d, Config: current}).DialContext(ctx, network, addr)
		if errors.Is(err, io.EOF) || errors.Is(err, syscall.ECONNRESET) {
			err = fmt.Errorf("%w: %w", errNoTLS, err)
		}
		return conn, err
	}
}

// explain adds to an error of the client which advertised address could not be reached, if that is why.
func (c *client) explain(err error) error { return c.dial.unreachable(err) }

// within bounds one exchange by --timeout.
func (c *client) within(ctx context.Context) (context.Context, context.CancelFunc) {
	return context.WithTimeout(ctx, c.config.Timeout)
}

// withClient runs f with a connection and closes it.
func withClient[T any](a *app, ctx context.Context, f func(context.Context, *client) (T, error)) (T, error) {
	c, err := a.connect(ctx)
	if err != nil {
		var none T
		return none, err
	}
	defer c.Close()
	bounded, cancel := c.within(ctx)
	defer cancel()
	v, err := f(bounded, c)
	return v, c.explain(err)
}

// softwareVersion is a version as brokers take it (KIP-511): they refuse the + of Go's +dirty.
func softwareVersion(v string) string { return strings.ReplaceAll(v, "+", "-") }
