package delivery

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/actors/record"
	"github.com/troupe-broker/troupe/actors/testkit"
)

func TestRecordsOfAKeyGoOneAfterAnother(t *testing.T) {
	q := newQueue(t, &Config{LocksMax: 10, DeliveriesMax: 9, Lock: 10, KeyOrder: true, DeadLetters: true}, 7, 7, 8, 0, 0, 7)
	q.gives("a", "[{0 0 1} {2 4 1}]")
	q.gives("b", "[]")
	q.say("a", 2, accept, accept, accept)
	q.say("a", 0, release)
	q.gives("b", "[{0 0 2}]")
	q.failOver()
	q.gives("a", "[{0 0 3}]")
	q.say("a", 0, reject)
	q.gives("b", "[]")
	q.Buried(q.Dead(), 1)
	q.gives("b", "[{1 1 1}]")
	q.is("1 [1-1 b x1] [2-4 done] [5-5 behind +0] 6")
}

func TestKeyOrderIsTurnedOnAndOff(t *testing.T) {
	q := newQueue(t, &Config{LocksMax: 10, DeliveriesMax: 9, Lock: 10}, 7, 7, 7, 7)
	q.fetch("a", 2)
	q.c.KeyOrder = true
	q.say("a", 1, accept)
	q.gives("b", "[]")
	q.c.KeyOrder = false
	q.gives("b", "[{2 3 1}]")
}

// TestNoInversionInAMillionRecords has members join, leave, fall silent, release and reject while leaders change. Whatever is given out must be the first
// record of its key that is not done, and nobody else's.
func TestNoInversionInAMillionRecords(t *testing.T) {
	const keys = 300
	records := testkit.Runs[int64](1_000_000)
	rng := rand.New(rand.NewPCG(1, 2))
	q := newQueue(t, &Config{LocksMax: 200, DeliveriesMax: 4, Lock: 40, KeyOrder: true, DeadLetters: true, Backoff: 2, BackoffMax: 5})
	var lines [keys + 1][]int64 // of the records that are not done
	for at := range records {
		key := 1 + rng.Uint64N(1+rng.Uint64N(keys)) // some are hot
		q.keys, lines[key] = append(q.keys, key), append(lines[key], at)
	}
	done := func(at int64) { lines[q.keys[at]] = lines[q.keys[at]][1:] }
	members, held := []string{"0", "1", "2", "3", "4", "5"}, map[string][]int64{}
	busiest, joined := 0, 0
	for q.Start() < records {
		i := rng.IntN(len(members))
		m := members[i]
		var acks []protocol.Acknowledgement
		for _, at := range held[m] {
			kind := map[int]protocol.AckType{0: release, 1: release, 2: reject}[rng.IntN(50)]
			acks = append(acks, protocol.Acknowledgement{First: at, Last: at, Types: []protocol.AckType{max(kind, accept)}})
		}
		acks = slices.DeleteFunc(acks, func(a protocol.Acknowledgement) bool { return a.First < q.Start() }) // it came too late
		if _, code := q.Acknowledge(q.c, q.now, m, acks); code == protocol.None {
			for _, a := range acks {
				if a.Types[0] == accept {
					done(a.First)
				}
			}
		}
		delete(held, m)
		for _, row := range q.fetch(m, 1+rng.Int64N(80)) {
			for at := row.First; at <= row.Last; at++ {
				if first := lines[q.keys[at]][0]; at != first {
					t.Fatalf("%d was given out before %d of the same key was done", at, first)
				}
				held[m] = append(held[m], at)
			}
		}
		busiest = max(busiest, len(held))
		switch n := rng.IntN(400); {
		case n < 4: // it leaves, or only falls silent, and another one joins
			if joined++; n < 3 {
				q.Release(q.c, q.now, m)
			}
			members[i] = fmt.Sprint("joined-", joined)
			delete(held, m)
		case n < 5:
			q.failOver()
		case n < 200:
			dead := q.Dead()
			q.Buried(dead, records)
			for _, r := range dead {
				for at := r.First; at <= r.Last; at++ {
					done(at)
				}
			}
		}
		q.pass(1)
		if len(q.order.keys) > int(q.c.LocksMax) || len(q.runs) > 2*int(q.c.LocksMax)+1 || int64(q.now) > records {
			t.Fatalf("%d keys and %d runs after %d steps, at %d", len(q.order.keys), len(q.runs), q.now, q.Start())
		}
	}
	if left := slices.Concat(lines[:]...); len(left) > 0 || busiest < len(members) || joined < 100 {
		t.Errorf("%d records were left out; at most %d members worked at once, %d joined", len(left), busiest, joined)
	}
}

// batches are a log from offset 0 on, with a batch for each list of keys. Values are "v" and the offset, and pad bytes.
func batches(t *testing.T, codec record.Codec, pad int, keys ...[]string) (log []byte, end int64) {
	for _, of := range keys {
		b := record.NewBuilder(record.Options{Codec: codec})
		for i, key := range of {
			b.Append(1, map[bool][]byte{true: []byte(key)}[key != ""], append(fmt.Append(nil, "v", end+int64(i)), make([]byte, pad)...), nil)
		}
		batch, err := b.Build()
		if err != nil {
			t.Fatal(err)
		}
		batch.SetBaseOffset(end)
		log, end = append(log, batch...), end+int64(len(of))
	}
	return log, end
}

func TestOneLookReadsSoManyKeys(t *testing.T) {
	log, end := batches(t, record.Zstd, 0, []string{"a", "b", ""}, []string{"b", "c"})
	p := Found(1, end, log, nil)
	if err := p.ReadKeys(3, record.Unpacking{}); err != nil || p.Next != 4 || p.Batches[1].Last != 3 || !slices.Equal(p.Keys, []Key{{1, p.Keys[0].Hash}, {3, p.Keys[0].Hash}}) {
		t.Errorf("up to %d: %v, %v", p.Next, p.Keys, err)
	}
	log[record.HeaderSize] ^= 0xff
	if err := Found(1, end, log, nil).ReadKeys(3, record.Unpacking{}); err == nil {
		t.Error("a batch that cannot be read has no keys")
	}
	log, end = batches(t, record.Zstd, unpackedMax*2/3, []string{"a"}, []string{"b"}, []string{"c"})
	if p = Found(0, end, log, nil); p.ReadKeys(3, record.Unpacking{}) != nil || p.Next != 2 {
		t.Errorf("of %d bytes that unpack to very many it read up to %d", len(log), p.Next)
	}
}
