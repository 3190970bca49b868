package demo

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"

	"github.com/troupe-broker/troupe/cmd/internal/server"
	"github.com/troupe-broker/troupe/cmd/internal/shell"
	"github.com/troupe-broker/troupe/transport/admin/problem"
)

const dirPrefix = "troupe-demo-"

// commonSettings keep the cluster small and its disk use bounded. Durability and failure detection have their defaults.
const commonSettings = `http.listener=127.0.0.1:0
logging.level=WARN
offsets.topic.num.partitions=3
offsets.topic.segment.bytes=1048576
transaction.state.log.num.partitions=3
transaction.state.log.segment.bytes=1048576
group.initial.rebalance.delay.ms=0
group.streams.initial.rebalance.delay.ms=0
leader.imbalance.check.interval.seconds=3
log.segment.bytes=1048576
log.retention.bytes=3145728
log.retention.check.interval.ms=30000
`

// clusterSettings are for the three nodes. ACLs apply to the SASL listener; all other clients may do anything.
const clusterSettings = `default.replication.factor=3
min.insync.replicas=2
authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer
super.users=User:ANONYMOUS
group.streams.min.session.timeout.ms=6000
group.streams.min.heartbeat.interval.ms=1000
schema.registry.allow.anonymous=true
remote.storage.upload.interval.ms=5000
remote.storage.cache.bytes=16777216
remote.log.manager.task.interval.ms=5000
`

const workerSettings = `connect.enable=true
connect.offset.storage.partitions=1
connect.status.storage.partitions=1
connect.listeners=%s
connect.rest.basic.auth.file=%s
`

var propertyValue = strings.NewReplacer(`\`, `\\`, "\n", `\n`, "\r", `\r`)

// nodePath is a node's data directory. Its settings and its log have the same name with an extension.
func nodePath(dir string, id int32) string { return filepath.Join(dir, fmt.Sprint("node-", id)) }

func nodeSettings(dir string, p ports, id int32) []byte {
	peers := p.peers()
	store := url.URL{Scheme: "file", Path: filepath.ToSlash(filepath.Join(dir, "remote"))}
	settings := commonSettings + clusterSettings
	if withConnect {
		settings += fmt.Sprintf(workerSettings, p.workers("")[id-1], propertyValue.Replace(workerUsersPath(dir)))
	}
	return fmt.Appendf([]byte(settings), `node.id=%d
listeners=PLAINTEXT://%s,SASL_PLAINTEXT://%s
schema.registry.listeners=%s
peer.listeners=%s
peer.join=%s
peer.bootstrap.expect=%d
remote.storage.url=%s
`, id, p.brokers()[id-1], p.saslBrokers()[id-1], p.registries()[id-1],
		peers[id-1], strings.Join(peers, ","), nodeCount, &store)
}

// startNode starts this binary as a node. The end of ctx kills it with SIGKILL.
func startNode(ctx context.Context, path string, settings []byte) (*exec.Cmd, error) {
	if err := os.WriteFile(path+".properties", settings, 0o600); err != nil {
		return nil, err
	}
	return startChild(ctx, path, "--node", path)
}

// startChild runs `troupe demo` with a hidden flag, and logs to path.log.
func startChild(ctx context.Context, path, flag, value string) (*exec.Cmd, error) {
	self, err := os.Executable()
	if err != nil {
		return nil, err
	}
	log, err := os.Create(path + ".log")
	if err != nil {
		return nil, err
	}
	defer func() { _ = log.Close() }()
	cmd := exec.CommandContext(ctx, self, "demo", flag, value)
	cmd.Stderr = log
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true} // the terminal's signals go to the parent alone
	if _, err := cmd.StdinPipe(); err != nil {            // open until Wait returns or this process ends
		return nil, err
	}
	return cmd, cmd.Start()
}

// nodeFailure explains the exit of a node with the end of its log.
func nodeFailure(name, path string, err error) error {
	log, _ := os.ReadFile(path + ".log")
	return &problem.Error{What: fmt.Sprintf("%s failed: %v", name, err),
		Why: strings.TrimSpace(string(log[max(0, len(log)-4096):]))}
}

// runNode is the child's side of startNode. Its input ends only if the parent has died, so it then removes the demo's
// directory. Every node does that after it has stopped writing, and the last one leaves nothing behind.
func runNode(ctx context.Context, a *shell.App, path string) error {
	dir := filepath.Dir(path)
	if _, err := os.Stat(path + ".properties"); err != nil || !strings.HasPrefix(filepath.Base(dir), dirPrefix) {
		return problem.Usage("troupe demo", "--node is for the demo's own child processes")
	}
	ctx, stop := untilEOF(ctx, a.In)
	defer stop(nil)
	os.Clearenv() // start would take settings from KAFKA_*, TROUPE_*, CLUSTER_ID and others
	start := server.Start(a)
	start.SilenceErrors, start.SilenceUsage = true, true
	start.SetArgs([]string{"--config", path + ".properties", "--set", "log.dirs=" + path})
	err := start.ExecuteContext(ctx)
	if errors.Is(context.Cause(ctx), io.EOF) {
		return os.RemoveAll(dir)
	}
	return err
}

// untilEOF returns a context that ends with the cause io.EOF when input ends.
func untilEOF(ctx context.Context, input io.Reader) (context.Context, context.CancelCauseFunc) {
	ctx, stop := context.WithCancelCause(ctx)
	go func() {
		_, _ = io.Copy(io.Discard, input)
		stop(io.EOF)
	}()
	return ctx, stop
}
