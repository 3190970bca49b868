package tables

import (
	"context"
	"errors"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/actors/testkit"
	"github.com/troupe-broker/troupe/simulations/troupetest"
)

type fixture struct {
	*testing.T
	cluster *troupetest.Cluster
	dir     string
	client  *kgo.Client
	admin   *kadm.Client
	service *Service
}

func start(t *testing.T, nodes int, options ...troupetest.Option) *fixture {
	f := &fixture{T: t, dir: filepath.Join(t.TempDir(), "lake")}
	f.cluster = troupetest.Start(t, append([]troupetest.Option{
		troupetest.Nodes(nodes), troupetest.Set("iceberg.storage.url", "file://"+f.dir),
		troupetest.Set("log.iceberg.commit.interval.ms", "100"),
	}, options...)...)
	f.client = f.dial()
	f.admin = kadm.NewClient(f.client)
	return f
}

func (f *fixture) check(err error) {
	f.Helper()
	if err != nil {
		f.Fatal(err)
	}
}

func (f *fixture) dial(options ...kgo.Opt) *kgo.Client {
	client, err := kgo.NewClient(append(options, kgo.SeedBrokers(f.cluster.Bootstrap()...),
		kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.MetadataMinAge(50*time.Millisecond))...)
	f.check(err)
	f.Cleanup(client.Close)
	return client
}

// run runs the service of the node that leads partition 0.
func (f *fixture) run() (stop func()) {
	n := f.cluster.Node(f.cluster.Leader("orders", 0))
	f.service = New(n.Images().Broker(), f.cluster.Env().Clock, slog.New(slog.DiscardHandler))
	ctx, cancel := context.WithCancel(f.Context())
	ended := make(chan struct{})
	go func() { f.service.Run(ctx, n); close(ended) }()
	stop = func() { cancel(); <-ended }
	f.Cleanup(stop)
	return stop
}

func (f *fixture) set(key, value string) {
	done, err := f.admin.AlterTopicConfigs(f.Context(), []kadm.AlterConfig{{Name: key, Value: &value}}, "orders")
	f.check(err)
	f.check(done[0].Err)
}

func (f *fixture) produce(client *kgo.Client, partition int32, n int) {
	for range n {
		r := &kgo.Record{Topic: "orders", Partition: partition, Value: []byte("x")}
		f.check(client.ProduceSync(f.Context(), r).FirstErr())
	}
}

func (f *fixture) await(what string, is func(protocol.TableStatus) bool) (s protocol.TableStatus) {
	f.Helper()
	testkit.Eventually(f, func() error {
		all := f.service.Statuses()
		if len(all) == 1 {
			s = all[0]
		}
		return testkit.Expect(len(all) == 1 && is(s), "waiting for %s: %+v", what, s)
	})
	return s
}

func (f *fixture) awaitRows(rows int64) protocol.TableStatus {
	f.Helper()
	return f.await("rows", func(s protocol.TableStatus) bool {
		return s.Rows == rows && s.Lag == 0 && s.State == protocol.TableRunning
	})
}

func (f *fixture) awaitProblem(state protocol.TableState, part string) protocol.TableStatus {
	f.Helper()
	return f.await(part, func(s protocol.TableStatus) bool {
		return s.State == state && strings.Contains(s.Problem, part)
	})
}

func TestCommittedRecordsOfAllLeadersReachTheTable(t *testing.T) {
	t.Parallel()
	f := start(t, 3)
	f.cluster.CreateTopic("orders", 3)
	transactional := f.dial(kgo.TransactionalID("t"))
	for _, end := range []kgo.TransactionEndTry{kgo.TryAbort, kgo.TryCommit, kgo.TryAbort} {
		f.check(transactional.BeginTransaction())
		for partition := range int32(3) {
			f.produce(transactional, partition, 2)
		}
		f.check(transactional.EndTransaction(f.Context(), end))
	}
	f.set("iceberg.enable", "true")
	stop := f.run()
	f.awaitRows(6)

	added, err := f.admin.CreatePartitions(f.Context(), 1, "orders")
	f.check(errors.Join(err, added.Error()))
	f.cluster.Leader("orders", 3)
	stop()
	f.cluster.Stop(f.cluster.Leader("orders", 0))
	f.run()
	f.produce(f.dial(), 3, 1)
	f.awaitRows(7)
}

func TestProblemsShowInTheStatusAndEnd(t *testing.T) {
	t.Parallel()
	f := start(t, 1)
	f.cluster.CreateTopic("orders", 1)
	f.set("iceberg.enable", "true")
	f.check(os.WriteFile(f.dir, nil, 0o600)) // in place of the directory
	stop := f.run()
	f.produce(f.client, 0, 2)
	f.awaitProblem(protocol.TableRetrying, "not a directory")
	f.check(os.Remove(f.dir))
	f.awaitRows(2)

	stop()
	f.produce(f.client, 0, 3)
	_, err := f.admin.DeleteRecords(f.Context(), kadm.Offsets{"orders": {0: {Topic: "orders", At: 4}}})
	f.check(err)
	f.run()
	if s := f.awaitProblem(protocol.TableStopped, "offsets 2 to 3"); s.Lag != 3 {
		t.Errorf("the lag is %d, want 3", s.Lag)
	}
	f.set("iceberg.on.data.loss", "continue")
	if s := f.awaitRows(3); s.Skipped != 2 {
		t.Errorf("%d offsets are skipped, want 2", s.Skipped)
	}

	_, err = f.admin.DeleteTopic(f.Context(), "orders")
	f.check(err)
	f.cluster.CreateTopic("orders", 1)
	f.set("iceberg.enable", "true")
	f.awaitProblem(protocol.TableStopped, "an earlier topic")
	f.set("iceberg.table.name", "orders2")
	f.produce(f.dial(), 0, 1)
	f.awaitRows(1)
}
