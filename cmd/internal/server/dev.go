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
	"github.com/troupe-broker/troupe/cmd/node"
	"github.com/troupe-broker/troupe/transport/admin/diagnose"
	"github.com/troupe-broker/troupe/transport/admin/display"
	"github.com/troupe-broker/troupe/transport/admin/problem"
)

// devFlags are the flags of dev.
type devFlags struct {
	data           string
	port, httpPort int // of the first node; the others have those after it
	nodes          int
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
			"Each has its own directory under --data. A later start may have more nodes, but not fewer.",
		Example: "  troupe dev\n  troupe dev --nodes 3\n  troupe dev --topics orders:6,payments --data /tmp/try\n  troupe dev --set connect.enable=true",
	}
	f := cmd.Flags()
	f.StringVar(&d.data, "data", diagnose.DefaultDataDir, "keep data in this `DIR`")
	f.IntVar(&d.port, "port", 9092, "port of the Kafka listener")
	f.IntVar(&d.httpPort, "http-port", 9644, "port of health and metrics")
	f.IntVar(&d.nodes, "nodes", 1, "run a cluster of this many nodes")
	f.StringSliceVar(&d.topics, "topics", nil, "create these topics, `NAME[:PARTITIONS],...`, unless they exist")
	f.StringArrayVar(&d.set, "set", nil, "a broker setting, `KEY=VALUE`; may be repeated")
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		ctx, stop := UntilHangup(cmd.Context())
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
	err = serveAll(ctx, brokers, func(ctx context.Context, first *node.Node) error {
		if err := createTopics(ctx, first, topics); err != nil {
			return err
		}
		brokers[0].worker.start(first.KafkaAddresses())
		banner(a, d, brokers[0].worker, time.Since(began))
		return nil
	})
	var p *problem.Error
	if errors.As(err, &p) {
		p.Next = strings.NewReplacer("--set listeners=...", "--port N", "--set peer.listeners=...", "--port N", "--set http.listener=...", "--http-port N", "--set log.dirs=DIR", "--data DIR").Replace(p.Next)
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
func banner(a *shell.App, d *devFlags, worker *inside, took time.Duration) {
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
	if worker != nil {
		a.Say("  Connect  %s", worker.settings["listeners"])
	}
	flag := ""
	if d.port != 9092 {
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
