package hold

import (
	"math/rand/v2"
	"testing"

	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/partition/space"
)

const wait = 3200

var tp = protocol.TopicPartition{Topic: protocol.TopicID{1}, Partition: 1}

func newHolds() (*Holds, *Policy) {
	p := &Policy{Table: "orders", Wait: wait}
	return New(func(protocol.TopicID) Policy { return *p }), p
}

func offsets(table string, next int64) protocol.TableOffsets {
	return protocol.TableOffsets{Topic: tp.Topic, Table: table, Offsets: []int64{1 << 40, next}}
}

// Each record that retention wants goes as soon as the table has it, and otherwise after the wait, less the part that
// joined marks may lose. Restarts forget the offsets, but not the waits.
func TestARecordStaysUntilItIsCommittedOrItsWaitEnds(t *testing.T) {
	for seed := range uint64(200) {
		random := rand.New(rand.NewPCG(seed, 0))
		h, _ := newHolds()
		var start, known, committed int64
		var wantedAt []int64 // by offset
		for now := int64(1); now < 10*wait; now += 1 + random.Int64N(150) {
			for range random.IntN(4) {
				wantedAt = append(wantedAt, now)
			}
			switch wanted := int64(len(wantedAt)); random.IntN(100) {
			case 0:
				committed = max(committed, random.Int64N(wanted+5))
				known = committed
				h.Learn(offsets("orders", committed))
			case 1:
				saved := h.Save(now)
				h, _ = newHolds()
				known = 0
				if h.Restore(saved) != nil {
					t.Fatalf("seed %d: cannot restore %s", seed, saved)
				}
			}
			start = h.Allow(Request{Partition: tp, Start: start, Wanted: int64(len(wantedAt)), Now: now})
			if start > committed && now-wantedAt[start-1] < wait-wait/marksMax {
				t.Fatalf("seed %d: offset %d goes after %d ms", seed, start-1, now-wantedAt[start-1])
			}
			if start < int64(len(wantedAt)) && (start < known || now-wantedAt[start] >= wait) {
				t.Fatalf("seed %d: offset %d stays after %d ms", seed, start, now-wantedAt[start])
			}
			if n := len(h.queues[tp]); n > marksMax+1 {
				t.Fatalf("seed %d: %d marks", seed, n)
			}
		}
	}
}

func TestWhatEndsAndWhatRestartsAHold(t *testing.T) {
	h, policy := newHolds()
	r := Request{Partition: tp, Start: 5, Wanted: 20, Now: 1000, Disk: space.Disk{Capacity: 1000, Free: 101}}
	expect := func(when string, want int64, holds int) {
		t.Helper()
		if got, active := h.Allow(r), h.Active(r.Now); got != want || len(active) != holds {
			t.Errorf("%s: the log may start at %d with the holds %v, want %d with %d", when, got, active, want, holds)
		}
	}
	expect("without offsets", 5, 1)
	h.Learn(offsets("orders", 12))
	expect("behind", 12, 1)
	h.Learn(offsets("orders", 25))
	expect("up to date", 20, 0)
	policy.Table = "orders_2"
	h.Learn(offsets("orders", 30))
	expect("with a new table", 5, 1)
	r.Wanted, r.Now = 5, r.Now+wait
	expect("with a longer retention", 5, 0)
	r.Wanted = 20
	expect("once that has passed", 5, 1)
	r.Disk.Free = 100
	expect("on a full disk", 20, 1)
	r.Disk, policy.Wait = space.Disk{}, 0
	expect("without a wait", 20, 0)
	h.Prune(func(protocol.TopicPartition) bool { return true })
	if len(h.queues)+len(h.tables) > 0 {
		t.Errorf("%v and %v are left", h.queues, h.tables)
	}
}

func TestATombstoneStaysForTheWaitBeyondItsHorizon(t *testing.T) {
	h, _ := newHolds()
	h.Learn(offsets("orders", 10))
	const now = 10_000
	held := h.Tombstones(tp, space.Disk{}, now)
	if held(10, now) || held(11, now-wait) || !held(11, now-wait+1) {
		t.Error("only a tombstone that the table lacks may stay, and only for the wait")
	}
	if active := h.Active(now); len(active) != 1 || active[0].Left != 1 {
		t.Errorf("the holds are %v", active)
	}
	if h.Tombstones(tp, space.Disk{Capacity: 100}, now) != nil {
		t.Error("a full disk keeps tombstones")
	}
}

func TestACorruptFileEndsNoWait(t *testing.T) {
	for _, content := range []string{`[{`, `[{"Marks":[{"Before":9}]}]`,
		`[{"Marks":[{"Before":9,"Since":1},{"Before":3,"Since":2}]}]`} {
		if h, _ := newHolds(); h.Restore([]byte(content)) == nil || len(h.queues) > 0 {
			t.Errorf("%s was restored", content)
		}
	}
}
