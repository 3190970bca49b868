package chaos

import (
	"context"
	"math/rand/v2"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/simulations/process"
)

const (
	balancePartitions = 24
	balanceValueSize  = 223 // the largest that value returns
)

// balanceTrial is a cluster with one topic, as a client sees it.
type balanceTrial struct {
	t          *testing.T
	brokers    []process.Subject
	cluster    *process.Cluster
	client     *kgo.Client
	admin      *kadm.Client
	replicas   int
	ledger     *acks
	partitions kadm.PartitionDetails // as of the last refresh
}

func startBalanceTrial(t *testing.T, brokers []process.Subject, replicas int16, set map[string]string) *balanceTrial {
	b := &balanceTrial{t: t, brokers: brokers, replicas: int(replicas), ledger: newAcks(1, balancePartitions)}
	var err error
	b.cluster, err = process.StartAll(brokers, t.TempDir(), set)
	b.must(err)
	t.Cleanup(func() {
		for _, broker := range b.cluster.Brokers {
			if broker != nil {
				broker.Kill()
				if t.Failed() {
					t.Logf("%s: %s", broker.Name, broker.Tail())
				}
			}
		}
	})
	b.client, err = kgo.NewClient(kgo.SeedBrokers(b.cluster.Addrs()...), kgo.MetadataMinAge(10*time.Millisecond))
	b.must(err)
	b.admin = kadm.NewClient(b.client)
	t.Cleanup(b.admin.Close)
	_, err = b.admin.CreateTopic(t.Context(), balancePartitions, replicas, nil, topic)
	b.must(err)
	b.await("the topic exists", b.inSync)
	return b
}

func (b *balanceTrial) must(err error) {
	b.t.Helper()
	if err != nil {
		b.t.Fatal(err)
	}
}

func (b *balanceTrial) refresh() {
	topics, err := b.admin.ListTopics(b.t.Context(), topic)
	b.must(err)
	b.partitions = topics[topic].Partitions
}

// watch polls the metadata and reports whether done became true within the limit.
func (b *balanceTrial) watch(limit time.Duration, done func() bool) bool {
	for end := time.Now().Add(limit); time.Now().Before(end); time.Sleep(100 * time.Millisecond) {
		b.refresh()
		if done() {
			return true
		}
	}
	return false
}

func (b *balanceTrial) await(what string, done func() bool) {
	b.t.Helper()
	began := time.Now()
	if !b.watch(2*time.Minute, done) {
		b.t.Fatalf("not within 2 minutes: %s\n%v", what, b.partitions.Sorted())
	}
	b.t.Logf("after %.1f s: %s", time.Since(began).Seconds(), what)
}

func (b *balanceTrial) inSync() bool {
	for _, p := range b.partitions {
		if p.Leader < 0 || len(p.ISR) != b.replicas || len(p.Replicas) != b.replicas {
			return false
		}
	}
	return len(b.partitions) == balancePartitions
}

func (b *balanceTrial) voters() (ids []int32) {
	req := kmsg.NewPtrDescribeQuorumRequest()
	req.Topics = []kmsg.DescribeQuorumRequestTopic{
		{Topic: "__cluster_metadata", Partitions: []kmsg.DescribeQuorumRequestTopicPartition{{}}},
	}
	resp, err := req.RequestWith(b.t.Context(), b.client)
	b.must(err)
	for _, voter := range resp.Topics[0].Partitions[0].CurrentVoters {
		ids = append(ids, voter.ReplicaID)
	}
	if len(ids) == 0 {
		b.t.Fatalf("no voters: %+v", resp)
	}
	return ids
}

func (b *balanceTrial) replicasOn(node int32) (n int) {
	for _, p := range b.partitions {
		if slices.Contains(p.Replicas, node) {
			n++
		}
	}
	return n
}

// imbalance attributes each partition's acknowledged records to its current leader, and divides the largest sum by
// the mean. It is NaN until a record is acknowledged.
func (b *balanceTrial) imbalance() float64 {
	b.ledger.mu.Lock()
	defer b.ledger.mu.Unlock()
	led, busiest := map[int32]int{}, 0
	for i, p := range b.partitions {
		led[p.Leader] += b.ledger.partitions[i].Acked()
		busiest = max(busiest, led[p.Leader])
	}
	return float64(busiest*len(b.brokers)) / float64(b.ledger.n)
}

func evenWeights() []int { return slices.Repeat([]int{1}, balancePartitions) }

// zipfWeights gives the partition of rank k the weight 1/k. Those that node 1 leads rank first.
func (b *balanceTrial) zipfWeights() []int {
	weights, rank := make([]int, balancePartitions), 0
	for _, busy := range []bool{true, false} {
		for _, p := range b.partitions.Sorted() {
			if (p.Leader == 1) == busy {
				rank++
				weights[p.Partition] = 1000 / rank
			}
		}
	}
	return weights
}

// underLoad produces while f runs, and then reads every acknowledged record back.
func (b *balanceTrial) underLoad(weights []int, f func()) {
	ctx, stop := context.WithCancel(b.t.Context())
	defer stop()
	produced := make(chan error, 1)
	go func() { produced <- b.produce(ctx, weights) }()
	f()
	stop()
	b.must(<-produced)
	cfg := Config{Subjects: b.brokers, Partitions: balancePartitions}
	read, problems, err := readBack(b.t.Context(), cfg, b.ledger)
	b.must(err)
	for _, problem := range problems {
		b.t.Error(problem)
	}
	b.t.Logf("%d records acknowledged, %d read back", b.ledger.count(), read)
}

// produce writes 6,000 records a second until ctx ends, and returns the first error.
func (b *balanceTrial) produce(ctx context.Context, weights []int) error {
	cl, err := kgo.NewClient(kgo.SeedBrokers(b.cluster.Addrs()...), kgo.RecordPartitioner(kgo.ManualPartitioner()),
		kgo.ProducerBatchCompression(kgo.NoCompression()), kgo.MetadataMinAge(100*time.Millisecond),
		kgo.RecordDeliveryTimeout(time.Minute))
	if err != nil {
		return err
	}
	defer cl.Close()
	var choices []int32
	for p, weight := range weights {
		choices = append(choices, slices.Repeat([]int32{int32(p)}, weight)...)
	}
	var once sync.Once
	var failed error
	rng, tick := rand.New(rand.NewPCG(1, 1)), time.Tick(100*time.Millisecond)
	for i := uint64(0); ctx.Err() == nil; i++ {
		if i%600 == 0 {
			<-tick
		}
		n := 200*i + 199 // selects balanceValueSize
		record := &kgo.Record{Topic: topic, Partition: choices[rng.IntN(len(choices))], Value: value(0, n)}
		cl.Produce(b.t.Context(), record, func(r *kgo.Record, err error) {
			if err != nil {
				once.Do(func() { failed = err })
				return
			}
			b.ledger.acked(0, r.Partition, n, r.Offset)
		})
	}
	if err := cl.Flush(b.t.Context()); err != nil {
		return err
	}
	return failed
}
