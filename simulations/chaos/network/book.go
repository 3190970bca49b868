package network

import (
	"fmt"
	"strconv"
	"strings"
	"sync"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/simulations/internal/check"
)

// book is the history of clients that work at the same time, each on threads of its own.
type book struct {
	mu     sync.Mutex
	rec    check.Recorder
	topics map[string]protocol.TopicID
	number int // given out last: values, transactions, processes and answers have numbers of their own
}

func newBook() *book { return &book{topics: map[string]protocol.TopicID{}} }

func (b *book) topic(name string, id [16]byte) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.topics[name] = id
	b.rec.Topic(check.Topic{ID: id, Name: name, Durability: protocol.DurabilityDisk, Replicated: true, MinISR: 2})
}

func (b *book) next() int {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.number++
	return b.number
}

func (b *book) now() check.Instant {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.rec.Now()
}

// send begins one record and returns what it holds. Clients make batches as they like, so each record is a Send of its own.
func (b *book) send(by int, topic string, partition int32, txn int) (*check.Op, *kgo.Record) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.number++
	op := b.rec.Invoke(check.Op{
		Process: by, Func: check.Send, Key: protocol.TopicPartition{Topic: b.topics[topic], Partition: partition}, Acks: -1, Idempotent: true, LogStart: -1, Offset: -1,
		Values: []int64{int64(b.number)}, Txn: txn,
	})
	return op, &kgo.Record{Topic: topic, Partition: partition, Key: strconv.AppendInt(nil, op.Values[0]%50, 10), Value: []byte(textOf(op.Values[0], partition))}
}

// textOf is what a record says: words that follow from its number, so that whoever reads them can tell what they must be.
func textOf(value int64, partition int32) string {
	return fmt.Sprintf("%d to %d:%s", value, partition, strings.Repeat(" "+strconv.FormatInt(value*value, 36), int(value%20)))
}

// sent ends a send. What was answered with an error may be in the log all the same. An offset of -1 is one that the client does not tell.
func (b *book) sent(op *check.Op, offset int64, err error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if err != nil {
		op.Err = err.Error()
		b.rec.Complete(op, check.Info)
		return
	}
	op.Offset = offset
	b.answered(op)
}

// answered ends op well. Nobody knows which life of which node answered, so none is compared with another.
func (b *book) answered(op *check.Op) {
	b.number++
	op.Life = b.number
	b.rec.Complete(op, check.OK)
}

// ending begins the end of a transaction.
func (b *book) ending(by, txn int, commit bool) *check.Op {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.rec.Invoke(check.Op{Process: by, Func: check.EndTxn, Key: protocol.TopicPartition{Partition: -1}, Txn: txn, Commit: commit, Offset: -1, LogStart: -1})
}

func (b *book) ended(op *check.Op, outcome check.Outcome, err error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if err != nil {
		op.Err = err.Error()
	}
	b.rec.Complete(op, outcome)
}

// reader is one that assigns partitions itself.
type reader struct {
	process   int
	committed bool // isolation level
	final     bool
	next      map[protocol.TopicPartition]int64
	asked     check.Instant // when the client began to ask for what it returns next, or before
}

func (b *book) reader(committed, final bool) *reader {
	return &reader{process: b.next(), committed: committed, final: final, next: map[protocol.TopicPartition]int64{}, asked: b.now()}
}

// read notes what an answer showed of one partition.
func (b *book) read(r *reader, topic string, p kgo.FetchPartition) {
	b.mu.Lock()
	defer b.mu.Unlock()
	key := protocol.TopicPartition{Topic: b.topics[topic], Partition: p.Partition}
	op := b.rec.InvokeAt(r.asked, check.Op{
		Process: r.process, Func: check.Poll, Key: key, Position: r.next[key], Offset: -1, LogStart: p.LogStartOffset, HighWatermark: p.HighWatermark, LastStable: p.LastStableOffset,
		Committed: r.committed, Final: r.final,
	})
	for _, rec := range p.Records {
		r.next[key] = rec.Offset + 1
		if rec.Attrs.IsControl() {
			op.Markers = append(op.Markers, rec.Offset)
		} else {
			op.Reads = append(op.Reads, readOf(rec))
		}
	}
	b.answered(op)
}

// readOf holds a record against what its number says that it must be.
func readOf(rec *kgo.Record) check.Read {
	number, _, _ := strings.Cut(string(rec.Value), " ")
	value, err := strconv.ParseInt(number, 10, 64)
	out := check.Read{Offset: rec.Offset, Value: value, Sum: uint64(rec.Timestamp.UnixMilli())}
	if err != nil || string(rec.Value) != textOf(value, rec.Partition) {
		out.Damage = fmt.Sprintf("it says %.60q", rec.Value)
	}
	return out
}

// finish notes that a final reader came to the end of a partition.
func (b *book) finish(topic string, partition int32, committed bool) {
	b.mu.Lock()
	defer b.mu.Unlock()
	key := protocol.TopicPartition{Topic: b.topics[topic], Partition: partition}
	if committed {
		b.rec.FinishCommitted(key)
	} else {
		b.rec.Finish(key)
	}
}

// copyOf notes what a record is a copy of.
func (b *book) copyOf(op *check.Op, source *kgo.Record) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.rec.CopyOf(op.Values[0], check.Copy{
		From: protocol.TopicPartition{Topic: b.topics[source.Topic], Partition: source.Partition}, Offset: source.Offset, Source: readOf(source).Value,
	})
}

// acked counts the records that were acknowledged.
func (b *book) acked() int { return b.tally()["send ok"] }

// tally counts what was done, by kind and outcome.
func (b *book) tally() map[string]int {
	b.mu.Lock()
	defer b.mu.Unlock()
	out := map[string]int{}
	for _, op := range b.rec.History().Ops {
		out[fmt.Sprint(op.Func, " ", op.Outcome)]++
		out["records read"] += len(op.Reads)
	}
	out["copies"] = len(b.rec.History().Copies)
	return out
}
