package workload

import (
	"encoding/binary"
	"fmt"
	"time"

	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/actors/streams"
	"github.com/troupe-broker/troupe/simulations/internal/check"
)

// This file is the streams application that check.Streams describes. Its inputs are the first two topics of the stage.

// In milliseconds of the events' time, of which each value has ten.
const (
	tallySize   = 300
	tallyGrace  = 200
	tallyWithin = 60
)

const (
	tallyKeys = 7
	// whim is what the application panics with.
	whim = "a whim of the application"
)

var (
	// NamesTopic is that of the global table, for the NameRows.
	NamesTopic = streams.Topic[int64, int64]{Name: "names", Key: streams.Int64, Value: streams.Int64}
	// ResultsTopic has one partition.
	ResultsTopic = streams.Topic[int64, check.Result]{Name: "results", Value: streams.Serde[check.Result]{Append: appendResult, Parse: parseResult}}
)

// NameRows have to be in the NamesTopic before an instance starts.
func NameRows() (rows []protocol.Record) {
	for key := range int64(tallyKeys) {
		k, _ := NamesTopic.Key.Append(nil, key)
		v, _ := NamesTopic.Value.Append(nil, check.NameOf(key))
		rows = append(rows, protocol.Record{Key: k, Value: v})
	}
	return rows
}

// EventOf is what a value of a producer stands for, where the time of events begins at epoch. Every fifth is behind its time, many of them by more than the grace.
func EventOf(value []byte, epoch time.Time) check.Event {
	id := int64(binary.BigEndian.Uint64(value))
	e := check.Event{ID: id, Key: id * id % 101 % tallyKeys, Time: epoch.UnixMilli() + 10*id}
	if id%5 == 0 {
		e.Time -= id * 131 % (4 * tallyGrace)
	}
	return e
}

// tallied is the application, with what more can be built on.
type tallied struct {
	*streams.Builder
	lefts, rights *streams.Stream[int64, int64]
	counts        *streams.Table[int64, int64]
}

// tallyCheck is its checker, before any event.
func tallyCheck() check.Streams {
	return check.Streams{Size: tallySize, Grace: tallyGrace, Within: tallyWithin}
}

// tally makes the application. Its timer rings after each delay, and it panics whenever panics says so.
func tally(left, right string, epoch time.Time, delay time.Duration, panics func() bool) tallied {
	b := streams.NewBuilder("tally")
	lefts, rights := streams.Repartition(events(b, left, epoch), "left"), events(b, right, epoch)

	tell(streams.Process(lefts, "see", func(c *streams.Context, emit func(streams.Record[int64, check.Result])) func(streams.Record[int64, int64]) error {
		return func(r streams.Record[int64, int64]) error {
			_, task, _ := c.Source()
			emit(streams.Record[int64, check.Result]{Timestamp: r.Timestamp, Value: check.Result{Kind: check.Seen, Key: r.Key, A: r.Value, B: int64(task)}})
			return nil
		}
	}), func(_ int64, r check.Result) check.Result { return r })

	counts := streams.Count(streams.GroupByKey(lefts), "counts")
	tell(streams.Updates(counts), func(key, n int64) check.Result {
		if panics() { // when the store has changed
			panic(whim)
		}
		return check.Result{Kind: check.Counted, Key: key, A: n}
	})

	windows := streams.In(streams.GroupByKey(lefts), streams.Tumbling(tallySize*time.Millisecond).Grace(tallyGrace*time.Millisecond))
	tell(streams.Updates(streams.UntilWindowCloses(streams.Count(windows, "windows"), "closed")), func(w streams.Windowed[int64], n int64) check.Result {
		return check.Result{Kind: check.Closed, Key: w.Key, A: w.Start, B: n}
	})

	pairs := streams.Join(lefts, rights, streams.Within(tallyWithin*time.Millisecond).Grace(time.Hour), "pairs", func(l, r int64) [2]int64 { return [2]int64{l, r} })
	tell(pairs, func(key int64, p [2]int64) check.Result {
		return check.Result{Kind: check.Paired, Key: key, A: p[0], B: p[1]}
	})

	named := streams.JoinGlobal(rights, streams.GlobalTableFrom(b, NamesTopic), func(key, _ int64) (int64, bool) { return key, true },
		func(id, name int64) check.Result { return check.Result{Kind: check.Named, A: id, B: name} })
	tell(delayed(named, delay), func(_ int64, r check.Result) check.Result { return r })
	return tallied{b, lefts, rights, counts}
}

// events are the ids of the records of a topic, by the keys and at the times of their events.
func events(b *streams.Builder, topic string, epoch time.Time) *streams.Stream[int64, int64] {
	from := streams.From(b, streams.Topic[[]byte, []byte]{Name: topic})
	return streams.Process(from, "stamp", func(_ *streams.Context, emit func(streams.Record[int64, int64])) func(streams.Record[[]byte, []byte]) error {
		return func(r streams.Record[[]byte, []byte]) error {
			e := EventOf(r.Value, epoch)
			emit(streams.Record[int64, int64]{Key: e.Key, Value: e.ID, Timestamp: e.Time})
			return nil
		}
	})
}

// delayed keeps results in a store until a timer rings, so that some transactions are of no record at all.
func delayed(s *streams.Stream[int64, check.Result], delay time.Duration) *streams.Stream[int64, check.Result] {
	store := streams.KeyValue[int64, check.Result]("delayed").With(streams.Int64, ResultsTopic.Value)
	return streams.Process(s, "delay", func(c *streams.Context, emit func(streams.Record[int64, check.Result])) func(streams.Record[int64, check.Result]) error {
		held := store.In(c)
		c.Every(delay, streams.WallClock, func(now time.Time) error {
			var ids []int64
			for id, r := range held.All() {
				ids = append(ids, id)
				emit(streams.Record[int64, check.Result]{Value: r, Timestamp: now.UnixMilli()})
			}
			for _, id := range ids {
				held.Delete(id)
			}
			return nil
		})
		return func(r streams.Record[int64, check.Result]) error {
			r.Value.Key = r.Key
			held.Set(r.Value.A, r.Value)
			return nil
		}
	}, store)
}

// tell writes a result for each record.
func tell[K, V any](s *streams.Stream[K, V], result func(K, V) check.Result) {
	streams.To(streams.Map(s, func(key K, value V) (int64, check.Result) { return 0, result(key, value) }), ResultsTopic)
}

func appendResult(b []byte, r check.Result) ([]byte, error) {
	for _, n := range [...]int64{r.Key, r.A, r.B} {
		b = binary.BigEndian.AppendUint64(b, uint64(n))
	}
	return append(b, r.Kind...), nil
}

func parseResult(b []byte) (check.Result, error) {
	if len(b) < 24 {
		return check.Result{}, fmt.Errorf("a result of %d bytes", len(b))
	}
	at := func(i int) int64 { return int64(binary.BigEndian.Uint64(b[8*i:])) }
	return check.Result{Kind: check.ResultKind(b[24:]), Key: at(0), A: at(1), B: at(2)}, nil
}
