package cli

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/transport/admin"
)

// connect dials the cluster and builds a client with more options. Close it. The errors are problems.
func (a *app) connect(ctx context.Context, more ...kgo.Opt) (*admin.Client, error) {
	cfg, err := a.adminConfig()
	if err != nil {
		return nil, err
	}
	var opts []kgo.Opt
	if a.verbose {
		opts = append(opts, kgo.WithLogger(kgo.BasicLogger(a.err, kgo.LogLevelInfo, nil)))
	}
	cfg.Options = slices.Concat(opts, cfg.Options, more)
	return admin.Connect(ctx, cfg)
}

// adminConfig is the connection that the flags describe. It may ask for a password.
func (a *app) adminConfig() (admin.Config, error) {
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
func (a *app) addressConfig() (admin.Config, error) {
	cfg := admin.Config{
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

// withClient runs f with a connection and closes it.
func withClient[T any](a *app, ctx context.Context, f func(context.Context, *admin.Client) (T, error)) (T, error) {
	c, err := a.connect(ctx)
	if err != nil {
		var none T
		return none, err
	}
	defer c.Close()
	bounded, cancel := c.WithTimeout(ctx)
	defer cancel()
	v, err := f(bounded, c)
	return v, c.Explain(err)
}
