package demo

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"path/filepath"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/actors/env/sleep"
	"github.com/troupe-broker/troupe/transport/admin"
	"github.com/troupe-broker/troupe/transport/admin/migrate"
)

// The topics of the source: a second cluster, of one node, that the mirror and the migration copy from.
const (
	salesTopic    = "sales"
	invoicesTopic = "invoices"
)

var sourceFeeds = []feed{
	{clientID: "cash-register", topic: salesTopic, rate: 6, event: storeSale},
	{clientID: "billing", topic: invoicesTopic, rate: 2, steady: true, event: invoice},
}

// superviseSource runs the source's node until ctx ends.
func (c *cluster) superviseSource(ctx context.Context) error {
	path := filepath.Join(c.dir, "source")
	settings := fmt.Appendf([]byte(commonSettings), "listeners=PLAINTEXT://%s\n", c.ports.source())
	for ; ctx.Err() == nil; sleep.For(ctx, downtime) {
		cmd, err := startNode(ctx, path, settings)
		if err != nil {
			return fmt.Errorf("starting the source cluster: %w", err)
		}
		c.mu.Lock()
		c.sourcePID = cmd.Process.Pid
		c.mu.Unlock()
		if err := cmd.Wait(); cmd.ProcessState.ExitCode() > 0 {
			return nodeFailure("the source cluster", path, err)
		}
	}
	return nil
}

func createSourceTopics(ctx context.Context, p ports) error {
	client, err := newClient(ctx, p, "demo", kgo.SeedBrokers(p.source()))
	if err != nil {
		return err
	}
	defer client.Close()
	if err := retryStep(ctx, func() error { return client.Ping(ctx) }); err != nil {
		return fmt.Errorf("waiting for the source cluster: %w", err)
	}
	created, err := kadm.NewClient(client).CreateTopics(ctx, 1, 1, nil, salesTopic, invoicesTopic)
	if err = cmp.Or(err, created.Error()); err != nil {
		return fmt.Errorf("creating the topics of the source cluster: %w", err)
	}
	return nil
}

// runMigration is `troupe migrate start` for one topic. It resumes after errors, which the user may cause.
func runMigration(ctx context.Context, p ports, log *slog.Logger) {
	for ; ctx.Err() == nil; sleep.For(ctx, 2*time.Second) {
		if err := migrateInvoices(ctx, p); err != nil && ctx.Err() == nil {
			log.Warn("the migration stopped, and will resume", "error", err)
		}
	}
}

func migrateInvoices(ctx context.Context, p ports) error {
	source, err := admin.Connect(ctx, admin.Config{Brokers: []string{p.source()}})
	if err != nil {
		return err
	}
	defer source.Close()
	target, err := admin.Connect(ctx, admin.Config{Brokers: p.brokers()})
	if err != nil {
		return err
	}
	defer target.Close()
	m, err := migrate.Open(ctx, migrate.Config{Source: source, Target: target, Change: func(o *migrate.Options) {
		o.Topics, o.Skip, o.ReplicationFactor = []string{invoicesTopic}, []string{"acls", "quotas", "users"}, nodeCount
	}})
	if err != nil {
		return err
	}
	defer m.Close()
	_, err = m.Run(ctx, migrate.RunOptions{})
	return err
}
