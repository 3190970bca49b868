package server

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/cmd/internal/shell"
	"github.com/troupe-broker/troupe/cmd/internal/shutdown"
	"github.com/troupe-broker/troupe/cmd/node"
	"github.com/troupe-broker/troupe/transport/admin/diagnose"
	"github.com/troupe-broker/troupe/transport/admin/display"
	"github.com/troupe-broker/troupe/transport/admin/problem"
)

// devPort is the default of --port.
const devPort = 9092

// devFlags are the flags of dev.
type devFlags struct {
	data           string
	port, httpPort int // of the first node; the others have those after it
	registryPort   uint16
	catalogPort    uint16
	consolePort    uint16
	nodes          int
	tiered         bool
	topics         []string
	set            []string
}

func Dev(a *shell.App) *cobra.Command {
	d := &devFlags{}
	cmd := &cobra.Command{
		Use: "dev", Short: "Run a local broker or cluster for development", Args: shell.ArgCount(0, 0, "no arguments"),
		Long: "Run a broker that only this machine can reach. All settings have their defaults, except that new\n" +
			"groups do not wait for more members (group.initial.rebalance.delay.ms=0). Data is kept between runs.\n" +
			"The broker stops cleanly at Ctrl-C or when its terminal closes.\n\n" +
			"--nodes 3 runs three nodes in one process; by default topics then have a replica on each. The nodes\n" +
			"use consecutive ports from --port, from --http-port and, for peer connections, from --port + 20.\n" +
			"Each has its own directory under --data. A later start may have more nodes, but not fewer.\n\n" +
			"--tiered uses the directory remote under --data as the object store of all nodes, and uploads every\n" +
			"second. Topics use it if they have remote.storage.enable=true.\n\n" +
			"Topics with iceberg.enable=true get an Iceberg table, which is committed every second. Tables are in\n" +
			"the directory iceberg under --data, unless --tiered or --set names a store. Their REST catalog is at\n" +
			"the URLs printed as Iceberg: port 8181, or any free port if that is in use and for further nodes.\n" +
			"--catalog-port fixes them; --set iceberg.catalog.listeners= disables it.\n\n" +
			"The web console is at the URL printed as Console: port 9680, or any free port if that is in use.\n" +
			"--console-port fixes it and gives each node one; --set console.listener= disables it.\n\n" +
			"The schema registry is at the URLs printed as Schemas: port 8081, or any free port if that is in use\n" +
			"and for further nodes. --registry-port fixes them; --set schema.registry.listeners= disables it.\n\n" +
			"Go actors (transport/protoclient, transport/native) connect to the Kafka address.",
		Example: "  troupe dev\n  troupe dev --nodes 3\n  troupe dev --topics orders:6,payments --data /tmp/try\n  troupe dev --set connect.enable=true",
	}
	f := cmd.Flags()
	f.StringVar(&d.data, "data", diagnose.DefaultDataDir, "keep data in this `DIR`")
	f.IntVar(&d.port, "port", devPort, "port of the Kafka listener")
	f.IntVar(&d.httpPort, "http-port", 9644, "port of health and metrics")
	f.Uint16Var(&d.registryPort, "registry-port", 0, "`PORT` of the first node's schema registry; 0 chooses one")
	f.Uint16Var(&d.catalogPort, "catalog-port", 0, "`PORT` of the first node's Iceberg catalog; 0 chooses one")
	f.Uint16Var(&d.consolePort, "console-port", 0, "`PORT` of the first node's web console; 0 chooses one")
	f.IntVar(&d.nodes, "nodes", 1, "run a cluster of this many nodes")
	f.BoolVar(&d.tiered, "tiered", false, "enable tiered storage, with a directory as the object store")
	f.StringSliceVar(&d.topics, "topics", nil, "create these topics, `NAME[:PARTITIONS],...`, unless they exist")
	f.StringArrayVar(&d.set, "set", nil, "a broker setting, `KEY=VALUE`; may be repeated")
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		ctx, stop := shutdown.UntilHangup(cmd.Context())
		defer stop()
		return runDev(a, ctx, d)
	}
	return cmd
}

func runDev(a *shell.App, ctx context.Context, d *devFlags) error {
	topics, err := ParseTopics(d.topics)
	if err != nil {
		return err
	}
	began := time.Now()
	brokers, err := devBrokers(a, d)
	if err != nil {
		return err
	}
	err = serveAll(ctx, brokers, func(ctx context.Context, all []*node.Node) error {
		first := all[0]
		if err := createTopics(ctx, first, topics); err != nil {
			return err
		}
		brokers[0].worker.start(first.KafkaAddresses())
		banner(a, d, brokers[0].worker, all, time.Since(began))
		return nil
	})
	var p *problem.Error
	if errors.As(err, &p) {
		p.Next = strings.NewReplacer("--set listeners=...", "--port N", "--set peer.listeners=...", "--port N", "--set http.listener=...", "--http-port N", "--set log.dirs=DIR", "--data DIR").Replace(p.Next)
		p.Next = strings.Replace(p.Next, "--set "+registrySetting+"=...", "--registry-port N", 1)
		p.Next = strings.Replace(p.Next, "--set "+catalogSetting+"=...", "--catalog-port N", 1)
		p.Next = strings.Replace(p.Next, "--set "+consoleSetting+"=...", "--console-port N", 1)
	}
	return err
}

// ParseTopics reads NAME[:PARTITIONS].
func ParseTopics(list []string) (out []protocol.NewTopic, err error) {
	for _, item := range list {
		name, number, counted := strings.Cut(item, ":")
		t := protocol.NewTopic{Name: name, Partitions: -1, ReplicationFactor: -1}
		if counted {
			n, err := strconv.ParseInt(number, 10, 32)
			if err != nil || n < 1 {
				return nil, problem.Usage("--topics orders:6,payments", "%q is not NAME:PARTITIONS", item)
			}
			t.Partitions = int32(n)
		}
		if name == "" {
			return nil, problem.Usage("--topics orders:6,payments", "%q is not NAME:PARTITIONS", item)
		}
		out = append(out, t)
	}
	return out, nil
}

func createTopics(ctx context.Context, n *node.Node, topics []protocol.NewTopic) error {
	if len(topics) == 0 {
		return nil
	}
	results, err := n.CreateTopics(ctx, topics)
	if err != nil {
		return err
	}
	for _, r := range results {
		if r.Failed() && r.Code != protocol.TopicAlreadyExists {
			return &problem.Error{What: fmt.Sprintf("cannot create topic %q: %s", r.Name, r.Code.Name()), Why: r.Reason}
		}
	}
	return nil
}

// banner says what runs and what to try, in lines to copy.
func banner(a *shell.App, d *devFlags, worker *inside, all []*node.Node, took time.Duration) {
	if a.Quiet {
		return
	}
	dir := d.data
	if abs, err := filepath.Abs(dir); err == nil {
		dir = abs
	}
	var kafka []string
	self := filepath.Base(os.Args[0])
	a.Say("troupe %s, %s, data in %s, ready in %d ms", shell.Version, display.Count(d.nodes, "node"), dir, took.Milliseconds())
	for i := range d.nodes {
		kafka = append(kafka, net.JoinHostPort("localhost", strconv.Itoa(d.port+i)))
		web := "http://" + net.JoinHostPort("localhost", strconv.Itoa(d.httpPort+i))
		if d.nodes > 1 {
			a.Say("  Node %d   %-28s Health   %s/readyz?verbose", i+1, kafka[i], web)
			continue
		}
		a.Say("  Kafka    %-28s Health   %s/readyz?verbose", kafka[i], web)
		a.Say("  Metrics  %s/metrics", web)
	}
	a.Say("  Console  %s", consoleURLs(all))
	a.Say("  Schemas  %s", serviceURLs(all, registrySetting))
	a.Say("  Iceberg  %s", serviceURLs(all, catalogSetting))
	if worker != nil {
		a.Say("  Connect  %s", worker.settings["listeners"])
	}
	flag := ""
	if d.port != devPort {
		flag = " -b " + kafka[0]
	}
	a.Say("Try:   echo 'hello, troupe' | %s produce hello%s", self, flag)
	a.Say("       %s consume hello%s", self, flag)
	if d.nodes > 1 {
		a.Say("       %s cluster nodes%s", self, flag)
	}
	a.Say("       kcat -b %s -L", strings.Join(kafka, ","))
	a.Say("Stop:  Ctrl-C")
}
