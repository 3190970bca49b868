// Package demo is `troupe demo`: a disposable cluster with sample applications. The nodes are child processes, so that
// they can be killed. The parent runs the clients, the verifier and the console, which therefore survive any node.
// Another child process runs durable actors.
package demo

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kgo"
	"golang.org/x/sync/errgroup"

	"github.com/troupe-broker/troupe/cmd/internal/shell"
	"github.com/troupe-broker/troupe/cmd/internal/shutdown"
	"github.com/troupe-broker/troupe/transport/admin/problem"
)

const startTimeout = time.Minute

type options struct {
	port, consolePort uint16
	node              string
	actors            []string
}

// Command returns `troupe demo`.
func Command(a *shell.App) *cobra.Command {
	var o options
	cmd := &cobra.Command{
		Use: "demo", Short: "Run a three-node cluster with sample applications and the web console",
		Long: "Run three local nodes with producers, consumers, connectors and a Streams application for a web shop\n" +
			"and a truck fleet. A mirror and a migration copy from a fourth node, a cluster of its own. A button\n" +
			"in the console kills a node with SIGKILL, while a verifier counts acknowledged and lost records.\n\n" +
			"Data goes to a new directory in $TMPDIR and is deleted on exit. Profiles and settings in the\n" +
			"environment do not apply. 'troupe dev' runs a cluster that keeps its data.",
		Example: "  troupe demo\n  troupe demo --port 19092 --console-port 18080",
		Args:    shell.ArgCount(0, 0, "no arguments"),
	}
	f := cmd.Flags()
	f.Uint16Var(&o.port, "port", 9092, "use the first 17 consecutive free ports from this `PORT`")
	f.Uint16Var(&o.consolePort, "console-port", 0, "`PORT` of the console; 0 is 9680, or any if that is in use")
	f.StringVar(&o.node, "node", "", "run as the node with this data `DIR`")
	_ = f.MarkHidden("node")
	f.StringSliceVar(&o.actors, "actors", nil, "run as the actor application of these `BROKERS`")
	_ = f.MarkHidden("actors")
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		switch {
		case o.node != "":
			return runNode(cmd.Context(), a, o.node)
		case len(o.actors) > 0:
			return runTrucks(cmd.Context(), a.In, o.actors)
		case o.port == 0:
			return problem.Usage("--port 19092", "--port must not be 0")
		case f.Changed("brokers"):
			return problem.Usage("troupe console -b HOST", "the demo runs its own cluster and takes no --brokers")
		}
		ctx, stop := shutdown.UntilHangup(cmd.Context())
		defer stop()
		return run(ctx, a, o)
	}
	return cmd
}

func run(ctx context.Context, a *shell.App, o options) error {
	ports, lock, err := reservePorts(int(o.port))
	if err != nil {
		return err
	}
	defer func() { _ = lock.Close() }()
	client, err := newClient(ctx, ports, "demo")
	if err != nil {
		return err
	}
	defer client.Close()
	dir, err := newDataDir()
	if err != nil {
		return &problem.Error{What: "cannot create the data directory", Why: err.Error(), Next: "set TMPDIR"}
	}
	c := &cluster{dir: dir, ports: ports, client: client}
	if err := c.createWorkerUser(); err != nil {
		return errors.Join(err, os.RemoveAll(dir))
	}
	tasks, active := errgroup.WithContext(ctx)
	for i := range int32(nodeCount) {
		tasks.Go(func() error { return c.supervise(active, i+1) })
	}
	tasks.Go(func() error { return c.superviseSource(active) })
	tasks.Go(func() error { return runApplications(active, a, tasks, c, o.consolePort) })
	err = tasks.Wait()
	if ctx.Err() != nil {
		err = nil // a signal is the normal end
	}
	return errors.Join(err, os.RemoveAll(dir))
}

// newDataDir returns an absolute path, which the URL of the object store needs.
func newDataDir() (string, error) {
	parent, err := filepath.Abs(os.TempDir())
	if err != nil {
		return "", err
	}
	return os.MkdirTemp(parent, dirPrefix)
}

// runApplications waits for the cluster, then adds its clients to tasks and serves the console on port.
func runApplications(ctx context.Context, a *shell.App, tasks *errgroup.Group, c *cluster, port uint16) error {
	began := time.Now()
	setup, cancel := context.WithTimeout(ctx, startTimeout)
	defer cancel()
	if err := c.awaitRunning(setup); err != nil {
		return err
	}
	if err := cmp.Or(createTopics(setup, c.client), createSourceTopics(setup, c.ports)); err != nil {
		return err
	}
	p, log := &probe{}, slog.New(slog.DiscardHandler)
	if a.Verbose {
		log = slog.New(a.Handler())
	}
	app := &application{}
	url, stop, err := serveConsole(port, c, p, app)
	if err != nil {
		return err
	}
	defer stop()
	tasks.Go(func() error { return p.produce(ctx, c.ports) })
	tasks.Go(func() error { return p.consume(ctx, c.ports) })
	trips := feed{clientID: "trip-recorder", topic: tripsTopic, rate: trucks, steady: true, event: app.nextTrip}
	tasks.Go(func() error { return trips.run(ctx, c) })
	tasks.Go(func() error { return app.supervise(ctx, c) })
	tasks.Go(func() error { return app.verify(ctx, c.ports) })
	for _, f := range feeds {
		tasks.Go(func() error { return f.run(ctx, c) })
	}
	for _, f := range sourceFeeds {
		tasks.Go(func() error { return f.run(ctx, c, kgo.SeedBrokers(c.ports.source())) })
	}
	tasks.Go(func() error { return runCheckout(ctx, c) })
	tasks.Go(func() error {
		runMigration(ctx, c.ports, log)
		return nil
	})
	if withConnect {
		tasks.Go(func() error { return createConnectors(ctx, c) })
	}
	for _, member := range consumers {
		tasks.Go(func() error { return member.run(ctx, c.ports) })
	}
	tasks.Go(func() error { return runAnalytics(ctx, c.ports, log) })
	if !a.Quiet {
		banner(a, c, url, time.Since(began))
	}
	<-ctx.Done()
	return nil
}

func banner(a *shell.App, c *cluster, console string, took time.Duration) {
	self, brokers := filepath.Base(os.Args[0]), c.ports.brokers()
	registry := c.ports.registries()[0]
	a.Say("troupe %s demo, %d nodes, data in %s, ready in %d ms", shell.Version, nodeCount, c.dir, took.Milliseconds())
	a.Say("  Console  %s", console)
	a.Say("  Kafka    %s", strings.Join(brokers, ","))
	a.Say("  Schemas  %s", strings.Join(c.ports.registries(), ","))
	if withConnect {
		a.Say("  Connect  %s, with the user in %s", c.ports.workers("")[0], workerUsersPath(c.dir))
	}
	a.Say("Try:   open the console and kill a node or the actor application")
	a.Say("       %s consume %s -b %s", self, alertsTopic, brokers[0])
	a.Say("       %s group describe log-archiver -b %s", self, brokers[0])
	a.Say("       %s schema list --registry %s", self, registry)
	a.Say("       %s consume orders --decode -b %s --registry %s", self, brokers[0], registry)
	a.Say("Stop:  Ctrl-C, which deletes the data")
}
