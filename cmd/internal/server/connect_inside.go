package server

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"maps"
	"net/netip"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe-broker/troupe/actors/connect"
	"github.com/troupe-broker/troupe/actors/connect/rest"
	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/cluster/condition"
	"github.com/troupe-broker/troupe/cluster/config"
	"github.com/troupe-broker/troupe/cmd/internal/service/workerhealth"
	"github.com/troupe-broker/troupe/cmd/internal/shell"
	"github.com/troupe-broker/troupe/cmd/node"
	"github.com/troupe-broker/troupe/transport/admin"
	"github.com/troupe-broker/troupe/transport/admin/problem"
)

const (
	// insideStop bounds how long a broker that stops waits for its worker.
	insideStop = 10 * time.Second
	// insidePause is after the first failure of that worker; it doubles up to insidePauseMax.
	insidePause, insidePauseMax = time.Second, time.Minute
)

// inside is the worker of connect.enable, in the process of a broker. It is a client like any other, of a listener of that broker: so ACLs, quotas and the audit trail hold
// for it, and it is the very worker of troupe connect. A nil one does nothing.
type inside struct {
	app      *shell.App
	broker   *config.Broker
	settings connect.Config // as they were given
	health   workerhealth.Watcher
	branch   string        // the cluster ID if the broker belongs to a branch; set before start
	verify   tableVerifier // set before start

	mu      sync.Mutex
	stopped bool   // guarded by mu
	end     func() // guarded by mu; nil: it has not begun
	running sync.WaitGroup
}

// insideOf is the worker that the settings of a broker ask for.
func insideOf(a *shell.App, broker *config.Broker) *inside {
	settings, enabled := broker.Worker()
	if !enabled {
		return nil
	}
	return &inside{app: a, broker: broker, settings: settings, verify: verifyTableFiles}
}

// conditions returns what is wrong with the worker and its connectors.
func (in *inside) conditions(node protocol.NodeID) []condition.Found {
	if in == nil {
		return nil
	}
	return in.health.Conditions(int32(node), time.Now())
}

// start returns at once. bound are the addresses at which the broker serves clients.
func (in *inside) start(bound []string) {
	if in == nil {
		return
	}
	in.mu.Lock()
	defer in.mu.Unlock()
	if !in.stopped {
		ctx, end := context.WithCancel(context.Background())
		in.end = end
		in.running.Go(func() { in.keep(ctx, bound) })
	}
}

// stop returns when the worker has. Every node of a process may call it.
func (in *inside) stop() {
	if in == nil {
		return
	}
	in.mu.Lock()
	if in.stopped = true; in.end != nil {
		in.end()
	}
	in.mu.Unlock()
	in.running.Wait()
}

// keep has the worker run until ctx ends. Whatever is wrong with it is nothing to the broker, and may pass: a user or a right is given while that runs.
func (in *inside) keep(ctx context.Context, bound []string) {
	levels := &rest.Levels{}
	levels.Set("root", in.broker.LogLevel)
	log := provided(in.broker).Logger(slog.New(levels.Handler(in.app.Handler()))).With("of", "connect")
	for pause := insidePause; ; pause = min(2*pause, insidePauseMax) {
		err := in.run(ctx, bound, levels, log)
		if ctx.Err() != nil {
			if err != nil {
				log.Warn("the Connect worker did not stop cleanly", "error", err)
			}
			return
		}
		in.health.Failed()
		p := problem.Explain(err)
		log.Error("the Connect worker failed; the broker continues without it", "error", p.Error(), "next", insideAdvice(err, p), "again", pause.String())
		select {
		case <-time.After(pause):
		case <-ctx.Done():
			return
		}
	}
}

func (in *inside) run(ctx context.Context, bound []string, levels *rest.Levels, log *slog.Logger) error {
	settings, err := readyToRun(maps.Clone(in.settings))
	if err == nil {
		err = completeInside(settings, in.broker, bound)
	}
	if err != nil {
		return err
	}
	client, err := in.app.As(clientOf(settings))
	if err != nil {
		return err
	}
	if err := in.checkBranch(ctx, client); err != nil {
		return err
	}
	return work(client, ctx, settings, levels, log, insideStop, &in.health, in.verify)
}

// noteBranch ties the worker of a branch to that cluster.
func (in *inside) noteBranch(n *node.Node) {
	if r := n.Images().Load().ClusterRestore(); in != nil && r != nil && r.Branch {
		in.branch = n.ClusterID()
	}
}

// checkBranch keeps the worker of a branch from joining the original's workers, which a shared settings file can name.
func (in *inside) checkBranch(ctx context.Context, client *shell.App) error {
	servers := in.settings["bootstrap.servers"]
	if in.branch == "" || servers == "" {
		return nil
	}
	reached, err := shell.WithClient(client, ctx, func(ctx context.Context, c *admin.Client) (admin.Cluster, error) {
		return c.DescribeCluster(ctx)
	})
	if err != nil || reached.Info.ClusterID == in.branch {
		return err
	}
	return problem.Usage("remove connect.bootstrap.servers, or name the brokers of the branch",
		"this cluster is a branch, and connect.bootstrap.servers=%s leads to another cluster", servers)
}

// insideAdvice says what to do about a worker that does not run by the settings of a broker, where a command would name its flags.
func insideAdvice(err error, p *problem.Error) string {
	switch {
	case strings.Contains(err.Error(), "AUTHORIZATION_FAILED"):
		return "give the worker's user the ACLs that docs/connect.md lists: troupe acl allow"
	case errors.Is(err, kerr.InvalidReplicationFactor):
		return "wait for the other nodes to join, or lower connect.config.storage.replication.factor and those of offset and status"
	case p.Kind == problem.Auth:
		return "set connect.sasl.username, connect.sasl.password.file and connect.sasl.mechanism to an existing user: troupe user create"
	case strings.Contains(p.Next, "--tls"):
		return "set connect.ssl.truststore.location to the broker's CA, and connect.ssl.keystore.location to a client certificate"
	}
	return strings.NewReplacer("--set ", "--set "+config.WorkerPrefix, usersSetting, config.WorkerPrefix+usersSetting).Replace(p.Next)
}

// completeInside adds to the settings of a worker what follows from those of its broker, and refuses those that would open what the broker closes.
func completeInside(settings connect.Config, broker *config.Broker, bound []string) error {
	closed := broker.Rights != nil || slices.ContainsFunc(broker.Listeners, func(l config.Listener) bool { return l.Authenticates() || wantsCertificate(broker, l) })
	if closed && !asksWho(settings) && settings["protected.mode"] != "false" {
		return problem.Usage(usersSetting+"=FILE, with NAME: PASSWORD in each line", "the broker requires authentication but the worker does not: any REST client would get the worker's permissions and the broker's files")
	}
	if nodes := broker.Int("peer.bootstrap.expect"); nodes > 1 { // the worker of the first node would count too few
		for _, kind := range []string{"config", "offset", "status"} {
			factor := kind + ".storage.replication.factor"
			settings[factor] = cmp.Or(settings[factor], strconv.Itoa(int(min(nodes, 3))))
		}
	}
	if settings["bootstrap.servers"] != "" {
		return nil
	}
	speaks := strings.ToUpper(settings["security.protocol"])
	logsIn := settings["sasl.username"]+settings["sasl.jaas.config"]+settings[shell.TokenURLProperty] != ""
	at := slices.IndexFunc(broker.Listeners, func(l config.Listener) bool {
		return l.Protocol == speaks || speaks == "" && l.Authenticates() == logsIn
	})
	switch {
	case at < 0 && speaks == "" && !logsIn:
		return problem.Usage("connect.sasl.username=NAME and connect.sasl.password.file=FILE, of a user of the broker", "every broker listener requires authentication, and the worker has no credentials")
	case at < 0:
		return problem.Usage("set connect.security.protocol to the protocol of a listener", "no broker listener matches the worker's security protocol and credentials")
	}
	settings["security.protocol"], settings["bootstrap.servers"] = broker.Listeners[at].Protocol, reachedAt(broker, broker.Listeners[at], bound)
	return nil
}

// reachedAt is the address of a listener: the one that clients are told, for which its certificate is.
func reachedAt(broker *config.Broker, l config.Listener, bound []string) string {
	if at := slices.IndexFunc(broker.Advertised, func(told config.Listener) bool { return told.Name == l.Name }); at >= 0 {
		l.Host, l.Port = cmp.Or(broker.Advertised[at].Host, l.Host), cmp.Or(broker.Advertised[at].Port, l.Port)
	}
	if l.Port == 0 {
		return firstOf(bound)
	}
	if ip, err := netip.ParseAddr(l.Host); l.Host == "" || err == nil && ip.IsUnspecified() {
		l.Host = "localhost"
	}
	return l.Address()
}
