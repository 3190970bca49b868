package apply

import (
	"cmp"
	"context"
	"strings"

	"github.com/troupe-broker/troupe/cluster/acl"
	"github.com/troupe-broker/troupe/cmd/internal/apply/internal/live"
	"github.com/troupe-broker/troupe/cmd/internal/apply/internal/manifest"
	"github.com/troupe-broker/troupe/cmd/internal/apply/internal/plan"
	"github.com/troupe-broker/troupe/cmd/internal/shell"
	"github.com/troupe-broker/troupe/transport/admin"
	"github.com/troupe-broker/troupe/transport/admin/connectors"
	"github.com/troupe-broker/troupe/transport/admin/problem"
)

// connect reaches the servers that a query needs. Call the function when done.
func (f *flags) connect(ctx context.Context, a *shell.App, q live.Query) (c *live.Cluster, _ func(), err error) {
	c = &live.Cluster{Throttle: f.throttle, Warn: func(message string) { a.Say("warning: %s", message) }}
	if q.Needs(manifest.KindSchema, manifest.KindRegistry) {
		// A default address could be that of another cluster's registry or worker.
		if !a.NamesRegistry() {
			return nil, nil, problem.Usage("--registry URL, or $TROUPE_REGISTRY", "schemas need a schema registry")
		}
		c.Registry, err = a.Registry(false)
		if err != nil {
			return nil, nil, err
		}
	}
	if q.Needs(manifest.KindConnector) {
		c.Worker, err = f.connectWorker(a)
		if err != nil {
			return nil, nil, err
		}
	}
	if !q.Needs(live.KafkaKinds...) {
		return c, func() {}, nil
	}
	c.Kafka, err = a.Connect(ctx)
	if err != nil {
		return nil, nil, err
	}
	c.Caller = f.callerOf(c.Kafka.Config())
	if a.SASL.UsesToken() && f.caller == "" {
		c.Caller.Principal = "" // the token's owner
	}
	return c, c.Kafka.Close, nil
}

func (f *flags) callerOf(cfg admin.Config) (c plan.Caller) {
	if cfg.SASL != nil {
		c.Mechanism = cfg.SASL.Name()
	}
	switch {
	case c.Mechanism == "PLAIN" || strings.HasPrefix(c.Mechanism, "SCRAM-"):
		c.Principal = "User:" + cfg.User
	case c.Mechanism == "" && !hasCertificate(cfg):
		c.Principal = acl.Anonymous
	}
	c.MayHaveGroups = c.Mechanism == "OAUTHBEARER"
	if f.caller != "" {
		c.Principal = admin.PrincipalOf(f.caller)
	}
	return c
}

func hasCertificate(cfg admin.Config) bool {
	if cfg.TLS == nil {
		return false
	}
	secure, err := cfg.TLS()
	return err != nil || len(secure.Certificates) > 0 || secure.GetClientCertificate != nil
}

func (f *flags) workerAddress(a *shell.App) string {
	return cmp.Or(f.worker, a.Getenv("TROUPE_CONNECT"))
}

// connectWorker returns a client that has the credentials in the worker's URL, never those for the brokers.
func (f *flags) connectWorker(a *shell.App) (w connectors.Worker, _ error) {
	const next = "--worker HOST:PORT or https://USER:PASSWORD@HOST:PORT, or $TROUPE_CONNECT"
	address := f.workerAddress(a)
	if address == "" {
		return w, problem.Usage(next, "connectors need a Connect worker")
	}
	at, ok := connectors.ParseAddress(address)
	if !ok {
		return w, problem.Usage(next, "invalid worker address")
	}
	// It follows no redirect, which could take the secrets of connectors to another host.
	return connectors.NewWorker(at, connectors.WorkerOptions{
		TLS: a.TLS.Current, Timeout: 2 * a.Timeout, RebalanceWait: a.Timeout,
	})
}
