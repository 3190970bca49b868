package migrate

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/connect/mirror/link"
	"github.com/troupe-broker/troupe/actors/record"
	"github.com/troupe-broker/troupe/transport/admin"
)

func TestCutoverWaitsForOffsetsInAnOpenTransaction(t *testing.T) {
	t.Parallel()
	for partition, name := range []string{"a later commit", "the first commit"} {
		t.Run(name, func(t *testing.T) {
			j := journey{t: t, old: troupe(t, 1), new: troupe(t, 1)}
			_, err := j.old.Admin.CreateTopic(t.Context(), 2, 1, nil, "orders")
			must(t, err)
			j.old.write("orders", "a")
			j.old.commit("g", "orders", 1)
			j.copy()
			j.old.beginCommit("g", "orders", int32(partition))
			j.move(j.open().Cutover, link.Move{Topics: []string{"orders"}}, "offsets in an open transaction")
		})
	}
}

func TestCutoverWaitsForApplicationsAndReportsLaterWrites(t *testing.T) {
	t.Parallel()
	j, orders := journey{t: t, old: troupe(t, 1), new: troupe(t, 1)}, link.Move{Topics: []string{"orders"}}
	j.old.create("orders")
	j.old.create("bills")
	j.old.write("orders", "a")
	j.copy()
	end := j.old.begin("t", "orders", "b")
	member := j.old.client(kgo.ConsumerGroup("g"), kgo.ConsumeTopics("orders"), kgo.DisableAutoCommit())
	must(t, member.PollFetches(t.Context()).Err())
	j.move(j.open().Cutover, orders, "a transaction is open", "members g")
	contains(t, j.move(j.open().Cutover, link.Move{DryRun: true}).Items, "to stop first")
	j.new.readOnly("orders")
	end(true)
	member.Close()
	j.old.commit("g", "orders", 3)
	for range 2 {
		j.move(j.open().Cutover, orders)
	}
	j.new.write("orders", "c")
	j.new.readOnly("bills")
	equal(t, j.new.read("orders"), "0a 1b 3c")
	j.verify()
	if id, _, err := j.new.client().ProducerID(t.Context()); err != nil || id < 1<<46 {
		t.Fatal(id, err)
	}
	j.old.write("orders", "late")
	j.old.commit("g", "orders", 4)
	s, err := j.open().Status(t.Context())
	expect(t, s.Items, err, []string{"offsets 3 to 3 were written to the source", "committed on the source after"})
	equal(t, j.new.offset("g", "orders"), 3)
	j.new.delete("orders")
	j.move(j.open().Cutover, orders, "deleted on the target after its cutover")
	_, err = j.open().Run(t.Context(), RunOptions{Once: true, CopyAgain: true})
	must(t, err)
	equal(t, fmt.Sprint(j.new.read("orders"), " ", j.new.offset("g", "orders")), "0a 1b 3late 4")
	_, err = j.open().Cutover(t.Context(), link.Move{Topics: []string{"order"}})
	if !errors.Is(err, link.ErrNotFound) {
		t.Fatal(err)
	}
}

func TestApplicationMovesWithItsOutputsAndBack(t *testing.T) {
	t.Parallel()
	j, pay := journey{t: t, old: troupe(t, 1), new: troupe(t, 1)}, link.Move{Applications: []string{"pay"}}
	for _, name := range []string{"in", "out", "pay-sums-changelog", "pay-v2-sums-changelog"} {
		j.old.create(name)
	}
	j.copy()
	j.old.write("in", "a b")
	j.old.begin("pay-1", "out", "A")(true)
	j.old.commit("pay", "in", 1)
	j.old.commit("pay-v2", "in", 1)
	out := j.move(j.open().Cutover, pay)
	equal(t, fmt.Sprint(out.Topics, out.Groups, out.Mirrored), "[out pay-sums-changelog] [pay] [in]")
	equal(t, j.new.offset("pay", "in"), 1)
	j.old.write("in", "c")
	j.copy()
	j.new.begin("pay-1", "out", "B C")(true)
	j.new.commit("pay", "in", 3)
	j.new.create("pay-new-changelog")
	j.new.write("pay-new-changelog", "n")
	j.move(j.open().Rollback, pay)
	equal(t, j.old.read("out")+", "+j.old.read("pay-new-changelog"), "0A 2B 3C, 0n")
	equal(t, j.old.offset("pay", "in"), 3)
	j.old.write("out", "D")
	j.old.commit("pay", "in", 2)
	j.copy()
	j.verify()
	equal(t, j.new.offset("pay", "in"), 2)
}

func TestFailbackSetsTheSourcesTailAside(t *testing.T) {
	t.Parallel()
	j := journey{t: t, old: troupe(t, 1, eagerCleaner), new: troupe(t, 1)}
	j.old.create("orders")
	j.old.create("users", compacted...)
	j.old.write("orders", "a")
	j.old.write("users", "ann")
	end := j.old.begin("t", "orders", "open")
	j.copy()
	end(true)
	j.old.write("orders", "lost lost lost")
	j.old.write("users", "anew")
	j.old.clean("users", "ann")
	j.old.commit("ahead", "orders", 5)
	_, err := j.open().link.Sync(t.Context(), link.Scope{})
	j.old.commit("unknown", "orders", 6)
	down, opened := Open(t.Context(), Config{Target: j.new.Client, SourceBrokers: j.old.Config().Brokers})
	must(t, err, opened)
	defer down.Close()
	if _, err := down.Cutover(t.Context(), link.Move{}); !errors.Is(err, link.ErrNoSource) {
		t.Fatal(err)
	}
	contains(t, j.move(down.Failover, link.Move{}).Items, "aborted the transaction", "ahead of the copy", "offsets [2]")
	equal(t, j.new.offset("ahead", "orders"), 2)
	j.new.write("orders", "b")
	j.new.write("users", "bob")
	contains(t, j.move(j.open().Rollback, link.Move{}).Items, "offsets 2 to 5 of the source are not on the target")
	j.old.write("orders", "c")
	equal(t, j.old.read("orders")+", "+j.old.read("users"), "0a 3b 4c, 0ann 1bob")
	equal(t, [2]int64{j.old.offset("ahead", "orders"), j.old.offset("unknown", "orders")}, [2]int64{2, 2})
	eventually(t, func() bool { return len(j.old.troupe.Node(1).Table().SetAside()) == 2 })
	j.copy()
	j.verify()
}

// killer cancels a step when it has sent so many requests that change something.
type killer struct {
	left   atomic.Int32
	cancel context.CancelFunc
}

func (k *killer) OnBrokerWrite(_ kgo.BrokerMetadata, key int16, _ int, _, _ time.Duration, _ error) {
	switch kmsg.Key(key) {
	case kmsg.Produce, kmsg.OffsetCommit, kmsg.IncrementalAlterConfigs, kmsg.CreateTopics:
		if k.left.Add(-1) == 0 {
			k.cancel()
		}
	}
}

// interrupted kills a step ever later, until it succeeds.
func (j journey) interrupted(step func(*Migration, context.Context, link.Move) (*link.Outcome, error)) {
	j.t.Helper()
	for n := range int32(200) {
		ctx, cancel := context.WithCancel(j.t.Context())
		k, hooked := &killer{cancel: cancel}, j
		k.left.Store(2 + n/3)
		for _, s := range []*side{&hooked.old, &hooked.new} {
			cfg := s.Config()
			cfg.Options = []kgo.Opt{kgo.WithHooks(k)}
			var err error
			s.Client, err = admin.Connect(ctx, cfg)
			must(j.t, err)
			defer s.Close()
		}
		_, err := step(hooked.open(), ctx, link.Move{Wait: time.Minute})
		if err == nil {
			equal(j.t, n > 3, true)
			return
		} else if ctx.Err() == nil {
			j.t.Fatal(n, err)
		}
	}
	j.t.Fatal("it never finished")
}

// onRequest runs before the response to each request of one API can arrive.
type onRequest struct {
	key kmsg.Key
	run func()
}

func (o onRequest) OnBrokerWrite(_ kgo.BrokerMetadata, key int16, _ int, _, _ time.Duration, _ error) {
	if kmsg.Key(key) == o.key {
		o.run()
	}
}

// hooked returns the side with a client of its own.
func (s side) hooked(hook kgo.Hook) side {
	cfg := s.Config()
	cfg.Options = []kgo.Opt{kgo.WithHooks(hook)}
	var err error
	s.Client, err = admin.Connect(s.t.Context(), cfg)
	must(s.t, err)
	s.t.Cleanup(s.Close)
	return s
}

// The state of many groups takes several requests, so a killed rollback can have stored it without the topic's.
func TestRollbackKeepsOffsetsThatItHasReturned(t *testing.T) {
	t.Parallel()
	j := journey{t: t, old: troupe(t, 1), new: troupe(t, 1)}
	j.old.create("orders")
	j.old.write("orders", "a")
	j.copy()
	j.move(j.open().Cutover, link.Move{})
	j.new.write("orders", "b c")
	j.new.commit("g", "orders", 3)
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	store := j.open().link.Store()
	killed := journey{t: t, new: j.new, old: j.old.hooked(onRequest{kmsg.IncrementalAlterConfigs, func() {
		if store.Refresh(ctx) == nil && store.Transfers()["orders"].Returned {
			cancel()
		}
	}})}
	_, err := killed.open().Rollback(ctx, link.Move{Wait: time.Minute})
	equal(t, errors.Is(err, context.Canceled), true)
	eventually(t, func() bool { return j.old.setting("orders", record.MirrorSource) == "" })
	transfer := store.Transfers()["orders"]
	transfer.Returned = false
	must(t, store.Put(t.Context(), map[string]any{"topic/orders": transfer}))
	j.move(j.open().Rollback, link.Move{})
	equal(t, j.old.offset("g", "orders"), 3)
}

// A request of a killed cutover can take effect while the next cutover runs.
func TestCutoverFinishesAPromotionThatTakesEffectLate(t *testing.T) {
	t.Parallel()
	j := journey{t: t, old: troupe(t, 1), new: troupe(t, 1)}
	j.old.create("orders")
	j.old.write("orders", "a")
	j.copy()
	mark := j.new.setting("orders", record.MirrorSource)
	hooked := func(hook onRequest) *Migration { return journey{t: t, old: j.old, new: j.new.hooked(hook)}.open() }
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	_, err := hooked(onRequest{kmsg.IncrementalAlterConfigs, cancel}).Cutover(ctx, link.Move{Wait: time.Minute})
	equal(t, errors.Is(err, context.Canceled), true)
	eventually(t, func() bool { return j.new.setting("orders", record.MirrorSource) == "" })
	j.new.set("orders", record.MirrorSource, mark) // as if the request were still on its way
	unmark := func() {
		_, err := j.new.Admin.AlterTopicConfigs(t.Context(),
			[]kadm.AlterConfig{{Op: kadm.DeleteConfig, Name: record.MirrorSource}}, "orders")
		if err != nil {
			t.Error(err)
		}
	}
	j.move(hooked(onRequest{kmsg.DescribeProducers, unmark}).Cutover, link.Move{})
	j.new.write("orders", "b")
	j.move(j.open().Rollback, link.Move{})
	equal(t, j.old.read("orders"), "0a 1b")
}

func TestInterruptedMovesLoseAndRepeatNothing(t *testing.T) {
	t.Parallel()
	for name, source := range map[string]func(*testing.T) side{
		"kafka":  func(t *testing.T) side { return kafka(t) },
		"troupe": func(t *testing.T) side { return troupe(t, 1) },
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			j, long := journey{t: t, old: source(t), new: troupe(t, 1)}, strings.Repeat("_", 60)
			j.old.create("orders", "max.message.bytes=400")
			j.copy()
			j.old.write("orders", "a")
			j.old.commit("idle", "orders", 1)
			j.interrupted((*Migration).Cutover)
			j.new.begin("t", "orders", "b"+long+" c"+long)(true)
			j.new.begin("t", "orders", "aborted")(false)
			j.new.write("orders", "d"+long+" e"+long+" f"+long+" g")
			j.new.commit("busy", "orders", 7)
			j.new.create("fresh", "retention.ms=-1")
			j.new.write("fresh", "n")
			j.interrupted((*Migration).Rollback)
			want, next := "0a 1b 2c 3d 4e 5f 6g", int64(4)
			if name == "troupe" {
				want, next = "0a 1b 2c 6d 7e 8f 9g", 7
			}
			equal(t, strings.ReplaceAll(j.old.read("orders"), long, ""), want)
			equal(t, [2]int64{j.old.offset("idle", "orders"), j.old.offset("busy", "orders")}, [2]int64{1, next})
			equal(t, j.old.read("fresh")+" "+j.old.setting("fresh", "retention.ms"), "0n -1")
			j.new.readOnly("orders")
			j.old.write("orders", "h")
			j.new.delete("orders")
			j.move(j.open().Cutover, link.Move{Topics: []string{"orders"}})
			equal(t, j.new.read("orders"), j.old.read("orders"))
		})
	}
}

func TestRollbackRefusesLateWritesAndRestoresExpiredTombstones(t *testing.T) {
	t.Parallel()
	j := journey{t: t, old: kafka(t), new: troupe(t, 1, eagerCleaner)}
	j.old.create("orders")
	j.old.create("users", "cleanup.policy=compact")
	j.old.write("users", "ann bob")
	j.change = func(o *Options) { o.ExcludeSettings = []string{"segment.ms", "min.clean.*", "delete.retention.ms"} }
	j.new.create("tenant")
	j.copy()
	j.move(j.open().Cutover, link.Move{})
	j.new.create("theirs")
	j.old.set("orders", "retention.ms", "-1")
	j.new.set("orders", "max.message.bytes", "2000000")
	for _, one := range compacted {
		key, value, _ := strings.Cut(one, "=")
		j.new.set("users", key, value)
	}
	j.new.write("users", "b-")
	j.new.clean("users", "b")
	j.old.write("orders", "late")
	j.move(j.open().Rollback, link.Move{}, "offsets 0 to 0 of the source are not on the target", "topic theirs")
	j.new.write("orders", "new")
	j.move(j.open("records:orders", "topic:theirs").Rollback, link.Move{})
	j.new.write("theirs", "x")
	equal(t, j.old.setting("orders", "retention.ms")+" "+j.old.setting("orders", "max.message.bytes"), "-1 2000000")
	equal(t, j.old.read("orders"), "0late 1new")
	if users := j.old.read("users"); !strings.HasSuffix(users, "b-") || strings.Contains(users, "a-") {
		t.Fatal(users)
	}
}
