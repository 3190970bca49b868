package troupetest_test

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/connect/mirror/link"
	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/actors/record"
	"github.com/troupe-broker/troupe/partition"
	"github.com/troupe-broker/troupe/simulations/troupetest"
)

// migrated is a cluster in virtual time with the topic orders, of one partition.
type migrated struct {
	*troupetest.Cluster
	t      *testing.T
	client *kgo.Client
}

func migrate(t *testing.T, test func(*testing.T, migrated), options ...troupetest.Option) {
	synctest.Test(t, func(t *testing.T) {
		c := troupetest.Start(t, append(options, troupetest.InMemory(), troupetest.Set("log.durability", "disk"))...)
		c.CreateTopic("orders", 1)
		test(t, migrated{c, t, dial(t, c, kgo.Dialer(c.Dial))})
	})
}

func (m migrated) must(err error) {
	m.t.Helper()
	if err != nil {
		m.t.Fatal(err)
	}
}

func (m migrated) set(key, value string) {
	m.t.Helper()
	change := []kadm.AlterConfig{{Name: key, Value: &value}}
	done, err := kadm.NewClient(m.client).AlterTopicConfigs(m.t.Context(), change, "orders")
	m.must(err)
	m.must(done[0].Err)
	synctest.Wait()
}

func batchAt(offset int64, o record.Options, values ...string) record.Batch {
	builder := record.NewBuilder(o)
	for _, v := range values {
		builder.Append(time.Now().UnixMilli(), []byte(v[:1]), []byte(v), nil)
	}
	b, _ := builder.Build()
	b.SetBaseOffset(offset)
	return b
}

// send produces a batch, as a mirror unless after is negative.
func (m migrated) send(after int64, b record.Batch) error {
	p := kmsg.ProduceRequestTopicPartition{Records: b}
	if after >= 0 {
		p.UnknownTags.Set(record.MirrorTag, binary.BigEndian.AppendUint64(nil, uint64(after)))
	}
	leader, req := m.Leader("orders", 0), kmsg.NewPtrProduceRequest()
	req.Topics = []kmsg.ProduceRequestTopic{{
		Topic: "orders", TopicID: m.replica(leader).Partition.Topic, Partitions: []kmsg.ProduceRequestTopicPartition{p},
	}}
	resp, err := m.client.Broker(leader).RetriableRequest(m.t.Context(), req)
	m.must(err)
	row := resp.(*kmsg.ProduceResponse).Topics[0].Partitions[0]
	if err = kerr.ErrorForCode(row.ErrorCode); err != nil && row.ErrorMessage != nil {
		return fmt.Errorf("%w: %s", err, *row.ErrorMessage)
	}
	return err
}

func (m migrated) mirror(after, offset int64, values ...string) {
	m.t.Helper()
	m.must(m.send(after, batchAt(offset, record.Options{}, values...)))
}

func (m migrated) truncate(end int64) error {
	return link.TruncateMirror(m.t.Context(), m.client, "orders", map[int32]int64{0: end})
}

func (m migrated) replica(node int) *partition.Handle {
	topic, _ := m.Node(node).Images().Load().Topic("orders")
	return m.Node(node).Table().Get(protocol.TopicPartition{Topic: topic.ID})
}

// holds checks what a read_committed consumer gets, and that all replicas have the same batches.
func (m migrated) holds(want string) {
	m.t.Helper()
	c := dial(m.t, m.Cluster, kgo.Dialer(m.Dial), kgo.ConsumeTopics("orders"),
		kgo.FetchIsolationLevel(kgo.ReadCommitted()))
	defer c.Close()
	ctx, cancel := context.WithTimeout(m.t.Context(), 2*time.Second)
	defer cancel()
	var got, logs []string
	for ctx.Err() == nil {
		c.PollFetches(ctx).EachRecord(func(r *kgo.Record) { got = append(got, fmt.Sprint(r.Offset, string(r.Value))) })
	}
	for i := range m.Bootstrap() {
		v := m.replica(i + 1).View()
		log := fmt.Sprint(v.Err, v.LogStartOffset, v.LastStableOffset, v.LogEndOffset)
		m.must(v.Log.EachBatch(v.LogStartOffset, v.LogEndOffset, nil, func(b record.Batch) error {
			log += fmt.Sprintf(" %d:%x", b.BaseOffset(), b.CRC())
			return nil
		}))
		logs = append(logs, log)
	}
	if logs = slices.Compact(logs); strings.Join(got, " ") != want || len(logs) > 1 {
		m.t.Fatalf("read %q, want %q; the replicas have %q", got, want, logs)
	}
}

func TestReservedProducerIDsAreNotIssued(t *testing.T) {
	migrate(t, func(t *testing.T, m migrated) {
		issue := func() (ids []int64) {
			for node := 1; node <= 3; node++ {
				resp, err := m.client.Broker(node).RetriableRequest(t.Context(), kmsg.NewPtrInitProducerIDRequest())
				m.must(err)
				ids = append(ids, resp.(*kmsg.InitProducerIDResponse).ProducerID)
			}
			return ids
		}
		source := slices.Max(issue()) // every broker has a block now
		m.Kill(3)
		m.must(link.ReserveProducerIDs(t.Context(), m.client, source))
		m.Restart(3)
		first := issue()
		m.must(link.ReserveProducerIDs(t.Context(), m.client, (source+1000)|record.MirroredProducer))
		if next := issue(); slices.Min(first) < source+1<<46 || slices.Max(first) > 1<<53 || next[0] != first[0]+1 {
			t.Errorf("above %d: %v, then %v", source, first, next)
		}
		if err := link.ReserveProducerIDs(t.Context(), m.client, 1<<62-1); !errors.Is(err, kerr.InvalidRequest) {
			t.Error(err)
		}
	}, troupetest.Nodes(3))
}

func TestOnlyRealDuplicatesOfASharedProducerIDAreAcknowledged(t *testing.T) {
	migrate(t, func(t *testing.T, m migrated) {
		batch := func(sequence int32, value string) record.Batch {
			return batchAt(0, record.Options{ProducerID: 7, BaseSequence: sequence}, value)
		}
		m.set("min.insync.replicas", "2") // of one replica
		m.set(record.MirrorSource, "old")
		padding := strings.Repeat("p", 20<<10) // so that a clean shutdown takes a producer snapshot
		copied, last := batch(0, "moved"), batch(6, "g")
		m.must(m.send(0, copied))
		m.mirror(1, 1, padding)
		m.set(record.MirrorSource, "")
		m.set("message.timestamp.type", "LogAppendTime")
		for i, v := range "abcdef" {
			m.must(m.send(-1, batch(int32(i), string(v))))
		}
		for range 2 {
			m.must(errors.Join(m.send(-1, copied), m.send(-1, last)))
			for _, sequence := range []int32{1, 6} {
				if err := m.send(-1, batch(sequence, "other")); !errors.Is(err, kerr.OutOfOrderSequenceNumber) {
					t.Errorf("sequence %d: %v", sequence, err)
				}
			}
			m.Stop(1)
			m.Restart(1)
		}
		m.holds("0moved 1" + padding + " 2a 3b 4c 5d 6e 7f 8g")
	})
}

func TestProducerResumesAfterAFailback(t *testing.T) {
	migrate(t, func(t *testing.T, m migrated) {
		batch := func(n int32) record.Batch {
			return batchAt(int64(n%2), record.Options{ProducerID: 7, BaseSequence: n}, "x")
		}
		m.must(m.send(-1, batch(0)))
		m.set(record.MirrorSource, "new")
		if err := m.send(-1, batch(2)); !strings.Contains(fmt.Sprint(err), "troupe migrate cutover") {
			t.Errorf("a producer writes to a mirror: %v", err)
		}
		m.must(m.send(1, batch(1)))
		m.set(record.MirrorSource, "")
		m.must(m.send(-1, batch(2)))
		m.holds("0x 1x 2x")
	})
}

func TestSourceDecidesATransactionThatBeganHere(t *testing.T) {
	for i := range 4 {
		commit, markerInTail := i%2 == 0, i < 2
		migrate(t, func(t *testing.T, m migrated) {
			c := dial(t, m.Cluster, kgo.Dialer(m.Dial), kgo.DefaultProduceTopic("orders"), kgo.TransactionalID("t"))
			m.must(c.BeginTransaction())
			place(t, c, "a")
			id, epoch, _ := c.ProducerID(t.Context())
			decideOtherwise := func() {
				m.must(c.EndTransaction(t.Context(), kgo.TransactionEndTry(!commit)))
				time.Sleep(time.Second)
			}
			if markerInTail {
				decideOtherwise()
			}
			m.set(record.MirrorSource, "new")
			m.must(m.truncate(1))
			if !markerInTail {
				decideOtherwise()
			}
			unrelated := record.EndTxnMarker(id, epoch, !commit, 0, 0) // the source has issued the same ID
			marker := record.EndTxnMarker(id|record.MirroredProducer, epoch, commit, 0, 0)
			unrelated.SetBaseOffset(1)
			marker.SetBaseOffset(2)
			m.must(m.send(1, slices.Concat(unrelated, marker)))
			time.Sleep(10 * time.Second)
			m.mirror(3, 3, "b")
			m.holds(map[bool]string{true: "0a 3b", false: "3b"}[commit])
			state, err := kadm.NewClient(m.client).DescribeTransactions(t.Context(), "t")
			if !strings.HasPrefix(state["t"].State, "Complete") {
				t.Error(state, err)
			}
		})
	}
}

func TestInvalidTruncationChangesNothing(t *testing.T) {
	migrate(t, func(t *testing.T, m migrated) {
		m.must(m.send(-1, batchAt(0, record.Options{}, "a", "b")))
		if err := m.truncate(0); !errors.Is(err, kerr.PolicyViolation) {
			t.Errorf("no mirror: %v", err)
		}
		m.set(record.MirrorSource, "new")
		_, err := kadm.NewClient(m.client).CreatePartitions(t.Context(), 1, "orders")
		m.must(err)
		for _, ends := range []map[int32]int64{{0: -1}, {0: 1}, {0: 3}, {0: 0, 1: 1}, {0: 0, 2: 0}} {
			if link.TruncateMirror(t.Context(), m.client, "orders", ends) == nil {
				t.Errorf("%v is accepted", ends)
			}
		}
		m.holds("0a 1b")
	})
}

func TestTruncationReachesEveryReplica(t *testing.T) {
	for name, c := range map[string]struct {
		start, end int64
		want       string
	}{
		"boundary": {0, 2, "0a 1b 2x 3z"}, "gap": {0, 5, "0a 1b 5x 6z"},
		"zero": {0, 0, "0x 1z"}, "below the start": {11, 2, "2x 3z"},
	} {
		t.Run(name, func(t *testing.T) {
			migrate(t, func(t *testing.T, m migrated) {
				m.set(record.MirrorSource, "new")
				m.mirror(0, 0, "a", "b")
				m.mirror(2, 10, "old", "old")
				start := kadm.Offsets{"orders": {0: {At: c.start}}}
				_, err := kadm.NewClient(m.client).DeleteRecords(t.Context(), start)
				m.must(err)
				absent := m.Leader("orders", 0)
				m.Stop(absent) // with checkpoints of the old log
				m.must(errors.Join(m.truncate(c.end), m.truncate(c.end)))
				m.mirror(c.end, c.end, "x")
				m.mirror(c.end+1, c.end+1, "y")
				m.must(m.truncate(c.end + 1))
				m.mirror(c.end+1, c.end+1, "z")
				m.set(record.MirrorSource, "")
				m.Restart(absent)
				m.holds(c.want)
				for node := 1; node <= 3; node++ {
					if s := m.Node(node).Table().SetAside(); len(s) == 0 || s[0].End != 12 || !s[0].Missing {
						t.Errorf("node %d has set aside %+v", node, s)
					}
					m.Kill(node)
					m.Restart(node)
				}
				m.holds(c.want)
			}, troupetest.Nodes(3))
		})
	}
}

func TestTruncationOutlivesItsLeader(t *testing.T) {
	migrate(t, func(t *testing.T, m migrated) {
		m.set(record.MirrorSource, "new")
		for i, delay := range []time.Duration{0, 2, 5, 7} { // before, between and during the client's rounds
			end, done := int64(i), make(chan error)
			m.mirror(end, end, "old")
			leader := m.Leader("orders", 0)
			go func() { done <- m.truncate(end) }()
			time.Sleep(delay * time.Millisecond)
			m.Kill(leader)
			m.must(<-done)
			m.mirror(end, end, "x")
			m.Restart(leader)
		}
		m.holds("0x 1x 2x 3x")
	}, troupetest.Nodes(3))
}

func TestCompactionStartsAgainAfterATruncation(t *testing.T) {
	migrate(t, func(t *testing.T, m migrated) {
		m.set(record.MirrorSource, "new")
		m.set("cleanup.policy", "compact")
		m.set("segment.ms", "1")
		for range 2 {
			m.must(m.truncate(0))
			for i, v := range []string{"a", "a", "a", "b"} {
				m.mirror(int64(i), int64(i), v)
				time.Sleep(10 * time.Millisecond)
			}
			time.Sleep(20 * time.Second)
			m.holds("2a 3b")
		}
	})
}
