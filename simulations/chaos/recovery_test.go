package chaos

import (
	"context"
	"fmt"
	"maps"
	"os"
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/actors/testkit"
	"github.com/troupe-broker/troupe/simulations/process"
)

// recoveryCluster is three brokers with one topic, and the values committed to each of its partitions.
type recoveryCluster struct {
	*process.Cluster
	port       int // the first, for process.Members
	t          *testing.T
	binary     string
	topic      string
	partitions int
	committed  []string
	writes     int
	undo       func() error // restores the file that was damaged last
}

func startRecoveryCluster(t *testing.T) *recoveryCluster {
	return startRecoveryClusterWith(t, map[string]string{})
}

func startRecoveryClusterWith(t *testing.T, settings map[string]string) *recoveryCluster {
	c, dir := &recoveryCluster{t: t}, t.TempDir()
	var err error
	c.binary, err = process.Build(dir)
	c.must(err)
	maps.Copy(settings, map[string]string{
		"min.insync.replicas": "2", "default.replication.factor": "3", "transaction.state.log.num.partitions": "1",
		"metadata.log.max.record.bytes.between.snapshots": "2000", "broker.heartbeat.interval.ms": "50",
		"controller.quorum.election.timeout.ms": "300",
	})
	c.port = testkit.Ports(t, 9)
	c.Cluster, err = process.StartCluster(c.binary, dir, 3, c.port, settings)
	c.must(err)
	t.Cleanup(func() {
		for i, b := range c.Brokers {
			if b != nil {
				c.Kill(i)
			}
		}
		if t.Failed() {
			t.Log(tails(dir))
		}
	})
	c.await(c.inSync)
	return c
}

func (c *recoveryCluster) must(err error) {
	c.t.Helper()
	if err != nil {
		c.t.Fatal(err)
	}
}

func (c *recoveryCluster) running() (addrs []string) {
	for _, b := range c.Brokers {
		if b != nil {
			addrs = append(addrs, b.Addr)
		}
	}
	return addrs
}

// withClient runs f with a new client, which has no stale metadata or connections.
func (c *recoveryCluster) withClient(f func(context.Context, *kgo.Client) error, opts ...kgo.Opt) error {
	const backoff = 20 * time.Millisecond
	cl, err := kgo.NewClient(append(opts, kgo.SeedBrokers(c.running()...), kgo.MetadataMinAge(backoff),
		kgo.RetryBackoffFn(func(int) time.Duration { return backoff }), kgo.RequestRetries(1000))...)
	c.must(err)
	defer cl.Close()
	ctx, cancel := context.WithTimeout(c.t.Context(), time.Minute)
	defer cancel()
	return f(ctx, cl)
}

func (c *recoveryCluster) await(f func(context.Context, *kgo.Client) error) {
	c.t.Helper()
	testkit.Eventually(c.t, func() error { return c.withClient(f) })
}

// inSync returns nil if there are three current voters, every ISR is full and the preferred replicas lead.
func (c *recoveryCluster) inSync(ctx context.Context, cl *kgo.Client) error {
	ctx, cancel := context.WithTimeout(ctx, time.Second)
	defer cancel()
	q, err := quorum(ctx, cl)
	if err != nil || len(q.Topics) == 0 || len(q.Topics[0].Partitions[0].CurrentVoters) < 3 {
		return fmt.Errorf("no quorum of three: %+v, %v", q, err)
	}
	admin := kadm.NewClient(cl)
	m, err := admin.Metadata(ctx)
	if err != nil || len(m.Brokers) < 3 {
		return fmt.Errorf("%d brokers: %v", len(m.Brokers), err)
	}
	for _, t := range m.Topics {
		for _, p := range t.Partitions {
			if len(p.ISR) < len(p.Replicas) || p.Leader != p.Replicas[0] {
				_, err := admin.ElectLeaders(ctx, kadm.ElectPreferredReplica, nil)
				return fmt.Errorf("%+v (preferred election: %v)", p, err)
			}
		}
	}
	return nil
}

// create makes the topic that the other methods use, with several segments and an aborted transaction.
func (c *recoveryCluster) create(topic string, partitions int) {
	c.topic, c.partitions, c.committed = topic, partitions, nil
	c.must(c.withClient(func(ctx context.Context, cl *kgo.Client) error {
		configs := map[string]*string{"segment.ms": kadm.StringPtr("300"), "index.interval.bytes": kadm.StringPtr("1")}
		_, err := kadm.NewClient(cl).CreateTopic(ctx, int32(partitions), 3, configs, topic)
		return err
	}))
	c.write(kgo.TryCommit, kgo.TryAbort)
	time.Sleep(310 * time.Millisecond) // segment.ms
	c.write(kgo.TryAbort, kgo.TryCommit)
}

// write runs transactions with one record for each partition.
func (c *recoveryCluster) write(ends ...kgo.TransactionEndTry) {
	c.must(c.withClient(func(ctx context.Context, cl *kgo.Client) error {
		for _, end := range ends {
			c.writes++
			value := fmt.Sprint("value-", c.writes)
			var records []*kgo.Record
			for p := range int32(c.partitions) {
				records = append(records, &kgo.Record{Topic: c.topic, Partition: p, Value: []byte(value)})
			}
			c.must(cl.BeginTransaction())
			c.must(cl.ProduceSync(ctx, records...).FirstErr())
			c.must(cl.EndTransaction(ctx, end))
			if end == kgo.TryCommit {
				c.committed = append(c.committed, value)
			}
		}
		return nil
	}, kgo.TransactionalID("writer"), kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.ProducerLinger(0)))
}

// checkRecords commits one more value and requires that each partition has exactly the committed ones.
func (c *recoveryCluster) checkRecords() {
	c.write(kgo.TryCommit)
	got := make([][]string, c.partitions)
	unfinished := func(values []string) bool { return !slices.Contains(values, c.committed[len(c.committed)-1]) }
	err := c.withClient(func(ctx context.Context, cl *kgo.Client) error {
		for ctx.Err() == nil && slices.ContainsFunc(got, unfinished) {
			for _, r := range cl.PollFetches(ctx).Records() {
				got[r.Partition] = append(got[r.Partition], string(r.Value))
			}
		}
		return ctx.Err()
	}, kgo.ConsumeTopics(c.topic), kgo.FetchIsolationLevel(kgo.ReadCommitted()), kgo.FetchMaxWait(50*time.Millisecond))
	for p, values := range got {
		if !slices.Equal(values, c.committed) {
			c.t.Errorf("%s-%d has %v, want %v", c.topic, p, values, c.committed)
		}
	}
	c.must(err)
}

// snapshot copies the data directory of a stopped broker.
func (c *recoveryCluster) snapshot(i int) string {
	dir := c.t.TempDir()
	c.must(os.CopyFS(dir, os.DirFS(c.Dir(i))))
	return dir
}
