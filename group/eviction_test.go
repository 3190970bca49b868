package group_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/cluster/capacity"
)

func (w *world) usage(limit capacity.Limit) capacity.Usage {
	all := w.node.Groups().Limits()
	return all[slices.IndexFunc(all, func(u capacity.Usage) bool { return u.Limit == limit })]
}

func (w *world) initID(id string) protocol.Code {
	m := &protocol.InitTransactions{TransactionalID: id, Timeout: time.Minute, ProducerID: -1, ProducerEpoch: -1}
	return ask[*protocol.TransactionsInitialized](w, w.transactions(id), m).Code
}

// listedIDs asks every shard.
func (w *world) listedIDs() (ids []string) {
	for _, shard := range w.node.Groups().TransactionShards() {
		listed := ask[*protocol.TransactionsListed](w, shard, &protocol.ListTransactions{LongerThan: -1})
		for _, row := range listed.Transactions {
			ids = append(ids, row.TransactionalID)
		}
	}
	slices.Sort(ids)
	return ids
}

// checkpoint does what a Flink sink does with each ID, and returns the producer as it was before the commit.
func (w *world) checkpoint(id string, tv2 bool) producer {
	w.t.Helper()
	p := w.producer(id)
	if code := p.add(protocol.NamedPartition{Topic: "t"}); code != protocol.None {
		w.t.Fatal(code.Name())
	}
	before := *p
	p.end(true, tv2)
	return before
}

// commitAgain repeats the commit, as Flink does when it recovers and every producer does after a lost response.
func (p producer) commitAgain(tv2 bool) protocol.Code {
	m := &protocol.EndTransaction{
		TransactionalID: p.id, ProducerID: p.pid, ProducerEpoch: p.epoch, Commit: true, Bump: tv2,
	}
	return ask[*protocol.TransactionEnded](p.w, p.w.transactions(p.id), m).Code
}

func TestIdleTransactionalIDsOfTheLargestUserAreEvicted(t *testing.T) {
	for _, tv2 := range []bool{false, true} {
		w := newWorld(t, set("transaction.coordinator.max.ids", "30"))
		w.topic("t", 1)
		zombie := *w.producer("payments")
		quiet := w.producer("payments")
		w.checkpoint("stopped-0-1", tv2)
		stopped := w.checkpoint("stopped-0-2", tv2)
		first := w.checkpoint("job-0-0", tv2)
		for i := range 100 {
			w.checkpoint(fmt.Sprint("job-1-", i), tv2)
			w.sim.RunFor(5 * time.Second)
			if i == 60 {
				w.powerLoss()
			}
		}
		w.sim.RunFor(3 * time.Minute)
		u, listed := w.usage(capacity.TransactionalIDs), w.listedIDs()
		if u.Used > 30 || u.Used != int64(len(listed)) || u.Evictions == 0 || u.Level() != capacity.Evicting ||
			u.Largest != `ID prefix "job-"` || !slices.Contains(listed, "job-1-99") {
			t.Errorf("%+v: %s", u, listed)
		}
		w.kill()
		w.sim.RunFor(5 * time.Second)
		if after := w.listedIDs(); !slices.Equal(after, listed) {
			t.Errorf("after a restart: %s, before: %s", after, listed)
		}
		if code := stopped.commitAgain(tv2); code != protocol.None {
			t.Errorf("the recovery of the stopped job: %s", code.Name())
		}
		if code := first.commitAgain(tv2); code != protocol.InvalidProducerIDMapping {
			t.Errorf("the outcome of an evicted ID is not known, but it got %s", code.Name())
		}
		if code := zombie.add(protocol.NamedPartition{Topic: "t"}); code != protocol.ProducerFenced {
			t.Errorf("a fenced producer: %s", code.Name())
		}
		if code := quiet.add(protocol.NamedPartition{Topic: "t"}); code != protocol.None {
			t.Errorf("the quiet producer: %s", code.Name())
		}
		if w.producer("job-0-0").pid == first.pid || first.add(protocol.NamedPartition{Topic: "t"}) == protocol.None {
			t.Error("the producer of an evicted ID is not fenced by the next")
		}
	}
}

func TestABurstEvictsNeitherOpenTransactionsNorProducersThatMayRetry(t *testing.T) {
	w := newWorld(t, set("transaction.coordinator.max.ids", "10"))
	w.topic("t", 1)
	open := w.producer("job-0")
	if code := open.add(protocol.NamedPartition{Topic: "t"}); code != protocol.None {
		t.Fatal(code.Name())
	}
	retrying := w.checkpoint("job-1", true)
	for i := range 200 {
		if code := w.initID(fmt.Sprint("job-", 2+i)); code != protocol.None {
			t.Fatalf("ID %d: %s", i, code.Name())
		}
	}
	w.sim.RunFor(20 * time.Second)
	w.kill()
	w.sim.RunFor(20 * time.Second)
	if u := w.usage(capacity.TransactionalIDs); u.Used > 10 {
		t.Errorf("%+v", u)
	}
	open.end(true, false)
	if code := retrying.commitAgain(true); code != protocol.None {
		t.Errorf("the retry: %s", code.Name())
	}
}

func TestOpenTransactionsAtTheLimitRefuseOnlyTheirUser(t *testing.T) {
	w := newWorld(t, set("transaction.coordinator.max.ids", "20"))
	w.topic("t", 1)
	for i := range 20 {
		if code := w.producer(fmt.Sprint("leak-", i)).add(protocol.NamedPartition{Topic: "t"}); code != protocol.None {
			t.Fatal(code.Name())
		}
	}
	for _, when := range []string{"at first", "after a restart"} {
		w.sim.RunFor(5 * time.Second)
		if leak, other := w.initID("leak-20"), w.initID("payments"); leak != protocol.PolicyViolation || other != 0 {
			t.Errorf("%s: %s and %s", when, leak.Name(), other.Name())
		}
		if u := w.usage(capacity.TransactionalIDs); u.Level() != capacity.Refusing || u.LargestUsed != 20 {
			t.Errorf("%s: %+v", when, u)
		}
		w.kill()
	}
	w.sim.RunFor(2 * time.Minute) // the transactions time out
	if code, u := w.initID("leak-20"), w.usage(capacity.TransactionalIDs); code != 0 || u.Level() > capacity.Evicting {
		t.Errorf("%s, %+v", code.Name(), u)
	}
}

func TestDormantTransactionalIDsExpire(t *testing.T) {
	w := newWorld(t, set("transaction.coordinator.max.ids", "10"), set("transactional.id.expiration.ms", "300000"))
	for i := range 8 {
		w.producer(fmt.Sprint("id-", i))
	}
	w.sim.RunFor(4 * time.Minute)
	w.producer("id-0")
	if ids := w.listedIDs(); len(ids) != 8 {
		t.Errorf("before their time: %s", ids)
	}
	w.sim.RunFor(3 * time.Minute)
	w.kill()
	w.sim.RunFor(time.Second)
	if ids := w.listedIDs(); !slices.Equal(ids, []string{"id-0"}) {
		t.Errorf("after it: %s", ids)
	}
}

func TestAFencedProducerCannotResumeAnEvictedID(t *testing.T) {
	w := newWorld(t, set("transaction.coordinator.max.ids", "4"))
	zombie := *w.producer("job-0")
	w.producer("job-0")
	for i := range 20 {
		w.sim.RunFor(15 * time.Second)
		w.producer(fmt.Sprint("job-", i+1))
	}
	w.kill()
	w.sim.RunFor(5 * time.Second)
	if slices.Contains(w.listedIDs(), "job-0") {
		t.Fatal("the ID was not evicted")
	}
	got := ask[*protocol.TransactionsInitialized](w, w.transactions("job-0"), &protocol.InitTransactions{
		TransactionalID: "job-0", Timeout: time.Minute, ProducerID: zombie.pid, ProducerEpoch: zombie.epoch,
	})
	if got.Code != protocol.ProducerFenced {
		t.Errorf("got %+v", got)
	}
}

// Each command meets its ID in any phase of suspension and eviction.
func TestRequestsThatRaceWithEvictionAreAnswered(t *testing.T) {
	for seed := range uint64(5) {
		w := newSeededWorld(t, seed, set("transaction.coordinator.max.ids", "4"))
		last := map[string]*producer{}
		for i := range uint64(300) {
			id := fmt.Sprint("id-", (i*i+seed*i/7)%23)
			p, before := w.producer(id), last[id]
			if before != nil && (p.pid < before.pid || p.pid == before.pid && p.epoch != before.epoch+1) {
				t.Fatalf("seed %d: %+v follows %+v", seed, p, before)
			}
			last[id] = p
			w.sim.RunFor(time.Second - time.Duration(i%40)*time.Millisecond)
		}
		w.sim.RunFor(time.Minute)
		if u, ids := w.usage(capacity.TransactionalIDs), w.listedIDs(); u.Used != 4 || len(ids) != 4 {
			t.Errorf("seed %d: %+v, %s", seed, u, ids)
		}
	}
}

func TestAbandonedGroupsRefuseOnlyTheirUserAndKeepTheirOffsets(t *testing.T) {
	for name, abandoned := range map[string]func(int) string{
		`ID prefix "pod-"`: func(i int) string { return fmt.Sprint("pod-", i) },
		`client ID "cron"`: func(i int) string { return "run" + strings.Repeat("a", i) },
	} {
		w := newWorld(t, set("group.coordinator.max.groups", "20"))
		w.topic("t", 1)
		commit := func(id, client string) protocol.Code {
			m := committing(id, at("t", 0, 1))
			m.ClientID = client
			return ask[*protocol.OffsetsCommitted](w, w.coordinator(id), m).Codes[0]
		}
		for i := range 30 {
			if code := commit(abandoned(i), "cron"); (code == protocol.None) != (i < 20) {
				t.Errorf("%s, group %d: %s", name, i, code.Name())
			}
		}
		if u := w.usage(capacity.Groups); u.Level() != capacity.Refusing || u.Largest != name || u.Refusals != 10 {
			t.Errorf("%+v", u)
		}
		if code := commit("billing", "invoices"); code != protocol.None {
			t.Errorf("%s, another application: %s", name, code.Name())
		}
		w.sim.RunFor(time.Minute)
		w.kill()
		w.sim.RunFor(5 * time.Second)
		if code := commit("shipping", "parcels"); code != protocol.None {
			t.Errorf("%s, after a restart: %s", name, code.Name())
		}
		w.expect(abandoned(0), "t", 0, 1)
	}
}

func TestGroupsWithoutMembersAndOffsetsMakeRoom(t *testing.T) {
	w := newWorld(t, set("group.coordinator.max.groups", "5"))
	w.topic("t", 1)
	for i := range 20 {
		id := fmt.Sprint("console-", i)
		if got := w.beat(id, "m", 0); got.Failed() {
			t.Fatalf("group %d: %+v", i, got.Fault)
		}
		w.beat(id, "m", -1)
		w.sim.RunFor(time.Second)
	}
}

func TestTheMembersOfOneGroupDoNotLockOutOthers(t *testing.T) {
	w := newWorld(t, set("group.coordinator.max.member.bytes", "100000"))
	w.topic("t", 1)
	if got := w.entering("large", "", 99_000); got.Failed() {
		t.Fatal(got.Code.Name())
	}
	if got := w.entering("large", "", 2000); got.Code != protocol.GroupMaxSizeReached {
		t.Errorf("the large group: %s", got.Code.Name())
	}
	if got := w.entering("small", "", 2000); got.Failed() {
		t.Errorf("another group: %s", got.Code.Name())
	}
	if u := w.usage(capacity.MemberBytes); u.Level() != capacity.Refusing || u.Largest != `group "large"` {
		t.Errorf("%+v", u)
	}
}
