package migration

import (
	"cmp"
	"context"
	"encoding/json"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/simulations/internal/need"
	"github.com/troupe-broker/troupe/simulations/process"
)

func troupeBinary(t testing.TB) string {
	binary, err := process.Build(t.TempDir())
	must(t, err)
	return binary
}

func number(t testing.TB, variable string, otherwise int) int {
	n, err := strconv.Atoi(cmp.Or(os.Getenv(variable), strconv.Itoa(otherwise)))
	must(t, err)
	return n
}

// migration runs the steps of troupe migrate.
type migration struct {
	t      testing.TB
	binary string
	sides  []string
	random *rand.Rand
}

func (m migration) command(ctx context.Context, args ...string) *exec.Cmd {
	return exec.CommandContext(ctx, m.binary, slices.Concat([]string{"migrate"}, args, m.sides)...)
}

func (m migration) run(args ...string) time.Duration {
	m.t.Helper()
	began := time.Now()
	if out, err := m.command(m.t.Context(), args...).CombinedOutput(); err != nil {
		m.t.Fatalf("%v: %v\n%s", args, err, out)
	}
	return time.Since(began)
}

func (m migration) follow(args ...string) (kill func()) {
	return background(m.t, m.command(m.t.Context(), append([]string{"start"}, args...)...))
}

// background starts a process that must run until it is killed.
func background(t testing.TB, cmd *exec.Cmd) (kill func()) {
	var log strings.Builder
	cmd.Stdout, cmd.Stderr = &log, &log
	must(t, cmd.Start())
	kill = sync.OnceFunc(func() {
		_ = cmd.Process.Kill() // its state tells whether it had exited
		_ = cmd.Wait()
		if cmd.ProcessState.Exited() || t.Failed() {
			t.Errorf("%s: %v\n%s", cmd.Path, cmd.ProcessState, log.String()[max(0, log.Len()-4000):])
		}
	})
	t.Cleanup(kill)
	return kill
}

// interrupt kills a step at a random time after its first change of a topic's state, which ends its checks.
func (m migration) interrupt(target *cluster, step string, longest time.Duration) {
	for range number(m.t, "MIGRATION_KILLS", 1) {
		watcher := target.newClient(kgo.ConsumeRegex(), kgo.ConsumeTopics(`mm2-link\..*`),
			kgo.ConsumeResetOffset(kgo.NewOffset().AfterMilli(time.Now().UnixMilli())))
		ctx, kill := context.WithCancel(m.t.Context())
		after := time.Duration(m.random.Int64N(int64(longest)))
		go func() {
			for ctx.Err() == nil {
				for r := range watcher.PollFetches(ctx).RecordsAll() {
					if key := string(r.Key); strings.HasPrefix(key, "topic/") || strings.HasPrefix(key, "rollback/") {
						time.AfterFunc(after, kill)
						return
					}
				}
			}
		}()
		err := m.command(ctx, step).Run()
		kill()
		watcher.Close()
		m.t.Logf("%s with SIGKILL after %v: %v", step, after, err)
		if err == nil {
			return
		}
	}
}

// startProduction returns a Kafka cluster that is ready for the applications.
func startProduction(t testing.TB, s security, jars string, kafka4 bool) (*cluster, *applications) {
	apps := startApplications(t, s.properties("app"), kafka4)
	kafka := s.startKafka(jars)
	kafka.createUsers("app", "guest", "migration")
	kafka.createTopics(3, "orders", "invoices", "totals", "secrets")
	kafka.grant()
	if kafka4 {
		kafka.setForGroup("workers", "share.auto.offset.reset", "earliest")
	}
	s.checkPermissions(kafka)
	return kafka, apps
}

// startTarget returns a troupe cluster, the migration to it, and a copy of Kafka's metadata.
func startTarget(t testing.TB, s security, kafka *cluster) (_ *cluster, m migration, metadata string) {
	binary := troupeBinary(t)
	troupe := s.startTroupe(binary)
	troupe.createUsers("operator")
	metadata = t.TempDir()
	must(t, os.CopyFS(metadata+"/__cluster_metadata-0", os.DirFS(kafka.Dir(0)+"/__cluster_metadata-0")))
	return troupe, migration{t, binary, []string{
		"--from", kafka.secureAddrs(), "--from-config", s.properties("migration"),
		"--to", troupe.secureAddrs(), "--to-config", s.properties("operator"),
	}, rand.New(rand.NewPCG(uint64(number(t, "MIGRATION_SEED", 1)), 0))}, metadata
}

func TestMigrateCutOverAndRollBack(t *testing.T) {
	t.Run(process.KafkaVersion, func(t *testing.T) { migrateAndReturn(t, need.KafkaJars(t), true) })
	t.Run("3.9.2", func(t *testing.T) { migrateAndReturn(t, need.KafkaRelease(t, "3.9.2"), false) })
}

func migrateAndReturn(t *testing.T, jars string, kafka4 bool) {
	s := newSecurity(t)
	kafka, apps := startProduction(t, s, jars, kafka4)
	apps.start(kafka)
	troupe, m, metadata := startTarget(t, s, kafka)

	m.run("plan", "--kafka-metadata", metadata)
	for range 2 * number(t, "MIGRATION_KILLS", 1) {
		kill := m.follow("--kafka-metadata", metadata)
		time.Sleep(time.Duration(m.random.Int64N(int64(3 * time.Second))))
		kill()
	}
	m.follow("--kafka-metadata", metadata)
	m.run("status", "--wait")
	troupe.Kill(0)
	m.run("verify")
	must(t, troupe.Start(0))

	apps.stop()
	m.interrupt(troupe, "cutover", 30*time.Millisecond)
	m.run("cutover")
	s.checkPermissions(troupe)
	apps.start(troupe)
	troupe.moveLeaders("orders")
	m.run("status")

	apps.stop()
	m.interrupt(troupe, "rollback", 600*time.Millisecond)
	m.run("rollback")
	must(t, os.RemoveAll(filepath.Join(apps.dir, "state"))) // the changelog has other offsets now
	apps.start(kafka)
	apps.check(kafka)
}

func TestAdoptWithApplications(t *testing.T) {
	s, binary := newSecurity(t), troupeBinary(t)
	kafka, apps := startProduction(t, s, need.KafkaJars(t), true)
	apps.start(kafka)
	apps.stop()
	args := []string{"adopt", "-o", "json"}
	for i := 2; i >= 0; i-- {
		kafka.StopOne(i)
		args = append(args, kafka.Dir(i)+".properties")
	}
	out, err := exec.Command(binary, args...).CombinedOutput()
	var adopted struct {
		Nodes []struct{ Start string }
	}
	if err != nil || json.Unmarshal(out, &adopted) != nil || len(adopted.Nodes) != 3 {
		t.Fatalf("%v\n%s", err, out)
	}
	var members []process.Subject
	for _, node := range adopted.Nodes {
		args := append(strings.Fields(node.Start)[1:], "--set", "http.listener=",
			"--set", "peer.secret=the secret of the adopted cluster's nodes")
		addr := kafka.Addrs()[slices.IndexFunc([]int{0, 1, 2}, func(i int) bool {
			return strings.Contains(node.Start, kafka.Dir(i)+".properties")
		})]
		members = append(members, process.Subject{Name: "troupe", Addr: addr,
			Command: func(string, map[string]string) (*exec.Cmd, error) { return exec.Command(binary, args...), nil }})
	}
	troupe := startCluster(t, members, nil)
	s.checkPermissions(troupe)
	apps.start(troupe)
	apps.check(troupe)
}
