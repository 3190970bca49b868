package quota

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"github.com/troupe-broker/troupe/actors/protocol"
)

// entity reads user and client: empty is not part of it, * is every one.
func entity(user, client string) protocol.QuotaEntity {
	name := func(s string) protocol.QuotaName {
		switch s {
		case "":
			return protocol.QuotaName{}
		case "*":
			return protocol.QuotaName{Scope: protocol.QuotaDefault}
		}
		return protocol.QuotaName{Scope: protocol.QuotaNamed, Name: s}
	}
	return protocol.QuotaEntity{User: name(user), ClientID: name(client)}
}

// The order in Kafka's documentation (Operations, Setting quotas): with one after the other taken away, the next one counts.
func TestTheClosestQuotaCounts(t *testing.T) {
	order := []struct {
		user, client string
		shared       Share
	}{
		{"u", "c", Share{"u", "c"}}, {"u", "*", Share{"u", "c"}}, {"u", "", Share{"u", ""}},
		{"*", "c", Share{"u", "c"}}, {"*", "*", Share{"u", "c"}}, {"*", "", Share{"u", ""}},
		{"", "c", Share{"", "c"}}, {"", "*", Share{"", "c"}},
	}
	table := NewTable()
	for i, o := range order {
		table.Set(entity(o.user, o.client), protocol.QuotaFetch, float64(i+1))
		table.Set(entity(o.user, o.client), protocol.QuotaProduce, 100)
	}
	for i, o := range order {
		if got, ok := table.Of(protocol.QuotaFetch, "User:u", "c"); !ok || got != (Limit{float64(i + 1), o.shared}) {
			t.Errorf("user %q, client %q: %+v", o.user, o.client, got)
		}
		if before := table.Set(entity(o.user, o.client), protocol.QuotaFetch, 0); before != float64(i+1) {
			t.Errorf("%v was there before", before)
		}
	}
	if got, ok := table.Of(protocol.QuotaFetch, "User:u", "c"); ok || table.Any(protocol.QuotaFetch) || !table.Any(protocol.QuotaProduce) {
		t.Errorf("none is left: %+v", got)
	}
	if table.Len() != len(order) {
		t.Errorf("%d entities", table.Len())
	}
}

func TestQuotasOfOthersDoNotCount(t *testing.T) {
	table := NewTable()
	for _, e := range []protocol.QuotaEntity{entity("v", ""), entity("v", "c"), entity("u", "d"), entity("", "d"), entity("*", "d")} {
		table.Set(e, protocol.QuotaRequests, 1)
	}
	before := table.Copy()
	before.Set(entity("", "*"), protocol.QuotaRequests, 2)
	if got, ok := table.Of(protocol.QuotaRequests, "User:u", "c"); ok {
		t.Errorf("%+v", got)
	}
	if got, _ := before.Of(protocol.QuotaRequests, "User:u", ""); got.Rate != 2 {
		t.Errorf("a client without a name: %+v", got)
	}
	long := strings.Repeat("x", 1000)
	if got, _ := before.Of(protocol.QuotaRequests, "User:u", long); got.Rate != 2 || len(got.Shared.ClientID) != shareTextMax {
		t.Errorf("%+v", got)
	}
}

func TestAddresses(t *testing.T) {
	table := NewTable()
	if _, ok := table.OfAddress("10.0.0.1"); ok {
		t.Error("a quota that nobody set")
	}
	table.Set(protocol.QuotaEntity{Address: named(protocol.QuotaDefault, "")}, protocol.QuotaConnections, 5)
	table.Set(protocol.QuotaEntity{Address: named(protocol.QuotaNamed, "10.0.0.1")}, protocol.QuotaConnections, 7)
	for address, want := range map[string]float64{"10.0.0.1": 7, "10.0.0.2": 5} {
		if got, _ := table.OfAddress(address); got != want {
			t.Errorf("%s: %v", address, got)
		}
	}
}

var kafkas = Window{Samples: 11, Sample: time.Second}

// Whoever sends as much as it can, and waits as long as it is told, gets what the quota says within a fifth: in any ten seconds, but for three requests, and
// in five minutes.
func TestARateIsHeld(t *testing.T) {
	const limit, window, whole = 10_000, 10 * time.Second, 5 * time.Minute
	for _, request := range []float64{100, 1000, 20_000, 100_000} {
		var r Rate
		var sent []time.Duration
		from := 123456 * time.Millisecond
		for now, first := from, 0; now < from+whole; now += time.Millisecond {
			r.Add(kafkas, now, request)
			for sent = append(sent, now); now-sent[first] >= window; {
				first++
			}
			if sum := float64(len(sent)-first) * request; sum > 1.2*limit*window.Seconds()+3*request {
				t.Fatalf("%v in the ten seconds before %v, by requests of %v", sum, now, request)
			}
			now += r.Wait(kafkas, now, limit)
		}
		if rate := float64(len(sent)) * request / whole.Seconds(); rate < 0.8*limit || rate > 1.2*limit {
			t.Errorf("%v a second, by requests of %v", rate, request)
		}
	}
}

// The bound on a wait is none on the window: with samples of a minute nobody waited at all.
func TestLongWindowsHoldToo(t *testing.T) {
	var r Rate
	w := NewWindow(11, time.Minute)
	if r.Add(w, 0, 630); r.Wait(w, 0, 1) != 30*time.Second || r.Wait(w, 0, 1e-9) != waitMax {
		t.Errorf("waits %v, and with next to no quota %v", r.Wait(w, 0, 1), r.Wait(w, 0, 1e-9))
	}
}

func TestWhatIsUsedIsForgotten(t *testing.T) {
	var r Rate
	r.Add(kafkas, 0, 500)
	r.Add(kafkas, 5*time.Second, 500)
	for _, c := range []struct {
		at   time.Duration
		wait time.Duration
		room float64
	}{
		{5 * time.Second, 90 * time.Second, 0}, // 1000 used at 10 a second stand for 100 seconds, and the window for 10
		{10*time.Second + 500*time.Millisecond, 89*time.Second + 500*time.Millisecond, 0},
		{11 * time.Second, 40 * time.Second, 0},
		{16 * time.Second, 0, 100},
		{time.Hour, 0, 100},
	} {
		if wait, room := r.Wait(kafkas, c.at, 10), r.Room(kafkas, c.at, 10); wait != c.wait || room != c.room {
			t.Errorf("at %v: wait %v, room %v", c.at, wait, room)
		}
	}
	r.Add(kafkas, time.Hour, 1)
	if wait := r.Wait(kafkas, time.Hour, 1e-300); wait > waitMax {
		t.Error(wait)
	}
}

// KIP-599: a request is taken whole while the bucket is not overdrawn, however large it is, and the next one waits for what it took too much.
func TestABucketIsOverdrawnOnce(t *testing.T) {
	var b Bucket
	w := Window{Samples: 10, Sample: time.Second} // full: 20 at 2 a second
	steps := []struct {
		at     time.Duration
		amount float64
		force  bool
		wait   time.Duration
	}{
		{time.Minute, 50, false, 0},
		{time.Minute, 1, false, 15 * time.Second},
		{time.Minute + 14*time.Second, 1, false, time.Second},
		{time.Minute + 15*time.Second, 4, false, 0},
		{time.Minute + 15*time.Second, 4, true, 4 * time.Second},
		{time.Hour, 21, true, 500 * time.Millisecond},
	}
	for i, s := range steps {
		take := b.Take
		if s.force {
			take = b.Force
		}
		if wait := take(w, s.at, 2, s.amount); wait != s.wait {
			t.Errorf("step %d: %v", i, wait)
		}
	}
}

// Who chooses a new client.id for every request costs a bounded amount of memory, and who was idle is forgotten without a difference.
func TestADebtOutlastsTheWindow(t *testing.T) {
	m := NewMutations(NewWindow(11, time.Second))
	debtor, other := Limit{Rate: 1, Shared: Share{User: "a"}}, Limit{Rate: 1, Shared: Share{User: "b"}}
	m.Count(debtor, 0, 311, true)
	for now := time.Duration(0); now < time.Minute; now += time.Second {
		m.Count(other, now, 1, true)
	}
	if wait := m.Count(debtor, time.Minute, 1, true); wait != 4*time.Minute {
		t.Errorf("a minute into a wait of five: %v", wait)
	}
}

func TestBooksAreBounded(t *testing.T) {
	var b Book[Share, Rate]
	for i := range 3 * bookMax {
		b.Of(kafkas, time.Second, Share{ClientID: fmt.Sprint(i)}).Add(kafkas, time.Second, 1)
	}
	if b.Len() > bookMax {
		t.Errorf("%d names", b.Len())
	}
	b = Book[Share, Rate]{}
	remembered, r := map[Share]*Rate{}, rand.New(rand.NewPCG(1, 2))
	for now := time.Duration(0); now < 10*time.Minute; now += time.Duration(r.IntN(int(3 * time.Second))) {
		who := Share{User: fmt.Sprint(r.IntN(20))}
		if remembered[who] == nil {
			remembered[who] = &Rate{}
		}
		for _, m := range []*Rate{b.Of(kafkas, now, who), remembered[who]} {
			m.Add(kafkas, now, 100)
		}
		if got, want := b.Of(kafkas, now, who).Wait(kafkas, now, 3), remembered[who].Wait(kafkas, now, 3); got != want {
			t.Fatalf("at %v %v waits %v, want %v", now, who, got, want)
		}
	}
}
