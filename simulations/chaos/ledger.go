package chaos

import (
	"bytes"
	"context"
	"encoding/binary"
	"fmt"
	"math"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/simulations/internal/ledger"
)

// acks holds what was acknowledged.
type acks struct {
	mu         sync.Mutex
	producers  int
	partitions []ledger.Bulk
	n          int
	silence    *Silence // by partition, of acknowledgements
}

func newAcks(producers int, partitions int32) *acks {
	l := &acks{producers: producers, silence: NewSilence(int(partitions))}
	for p := range partitions {
		l.partitions = append(l.partitions, ledger.Bulk{Partition: ledger.Partition{Topic: topic, Index: p}})
	}
	return l
}

func (l *acks) id(producer int, number uint64) int64 {
	return int64(number)*int64(l.producers) + int64(producer)
}

// identify returns the ID of a value, unless no producer can have written these bytes.
func (l *acks) identify(v []byte) (id int64, ok bool) {
	if len(v) < 24 {
		return 0, false
	}
	producer, number := binary.BigEndian.Uint64(v), binary.BigEndian.Uint64(v[8:])
	if producer >= uint64(l.producers) || number >= math.MaxInt64/uint64(l.producers) {
		return 0, false
	}
	return l.id(int(producer), number), bytes.Equal(v, value(int(producer), number))
}

func (l *acks) acked(producer int, partition int32, number uint64, offset int64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.n++
	l.silence.Heard(int(partition))
	l.partitions[partition].Ack(producer, ledger.Entry{Offset: offset, ID: l.id(producer, number)})
}

func (l *acks) count() int {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.n
}

const problemsMax = 20 // reported; more would not say more

// readBack reads every partition from its beginning to its end, and has the ledger judge it.
func readBack(ctx context.Context, cfg Config, l *acks) (read int, problems []string, err error) {
	complain := func(format string, args ...any) {
		if len(problems) < problemsMax {
			problems = append(problems, fmt.Sprintf(format, args...))
		}
	}
	cl, err := kgo.NewClient(kgo.SeedBrokers(addrs(cfg.Subjects)...), kgo.ConsumeTopics(topic), kgo.ConsumeResetOffset(kgo.NewOffset().AtStart()))
	if err != nil {
		return 0, nil, err
	}
	defer cl.Close()
	ends, err := kadm.NewClient(cl).ListEndOffsets(ctx, topic)
	if err != nil {
		return 0, nil, err
	}
	next := make([]int64, cfg.Partitions)
	atEnd := func() bool {
		for p := range next {
			if end, ok := ends.Lookup(topic, int32(p)); ok && next[p] < end.Offset {
				return false
			}
		}
		return true
	}
	ctx, cancel := context.WithTimeout(ctx, 5*time.Minute)
	defer cancel()
	for !atEnd() {
		fetches := cl.PollFetches(ctx)
		if ctx.Err() != nil {
			return read, problems, fmt.Errorf("reading back: %w after %d records", ctx.Err(), read)
		}
		fetches.EachError(func(_ string, p int32, err error) { complain("partition %d: fetch: %v", p, err) })
		fetches.EachRecord(func(r *kgo.Record) {
			read++
			next[r.Partition] = r.Offset + 1
			id, ok := l.identify(r.Value)
			if !ok {
				complain("partition %d offset %d: changed bytes", r.Partition, r.Offset)
				id = -1 - r.Offset // no record has it
			}
			l.partitions[r.Partition].Read(ledger.Entry{Offset: r.Offset, ID: id})
		})
	}
	for p := range l.partitions {
		for _, problem := range l.partitions[p].Finish() {
			complain("%v", problem)
		}
	}
	return read, problems, nil
}
