package iceberg

import (
	"context"
	"fmt"
	"math"
	"sync/atomic"

	"github.com/troupe-broker/troupe/actors/connect"
	"github.com/troupe-broker/troupe/actors/connect/iceberg/internal/table"
	"github.com/troupe-broker/troupe/actors/record"
)

const (
	memorySetting = "iceberg.memory.bytes"
	targetSetting = "iceberg.target.file.bytes"
	defaultTarget = 32 << 20

	memoryDefault = 128 << 20
	memoryMin     = 8 << 20
	// memoryDivisor gives the tables' share of the memory limit. The garbage collector takes as much again.
	memoryDivisor = 8
	// changeCost is the bytes of an entry in the maps of upserts.
	changeCost = 128
	// finishingMax bounds the files that are completed at once. That takes an encoder and a copy, and no I/O.
	finishingMax = 2
	// bindingCost is the bytes of the decoders and conversions for one column.
	bindingCost = 2560
)

// memory is the budget of a lake's tables, in bytes. Half is for batches and rewrites, a quarter for the caches of
// upserts, and an eighth for bindings. A sink may keep batches of an eighth whatever the others hold, without which its
// files would be tiny.
type memory struct {
	total int64
	// The limits of single things follow from the setting or the memory limit. Without both they are no obstacle.
	fileMax, recordMax, batchMax int64

	batches, caches, bindings atomic.Int64
	maintenance               *table.Maintenance
	finishing                 chan struct{} // has an element for each file that is being completed
}

// newMemory takes memorySetting and the memory limit of the process. Either may be 0.
func newMemory(setting, limit int64) *memory {
	total, ceiling := int64(memoryDefault), int64(math.MaxInt64)
	if setting > 0 {
		total = max(setting, memoryMin)
		ceiling = total
	} else if limit > 0 {
		ceiling = max(limit/memoryDivisor, memoryMin)
		total = min(total, ceiling)
	}
	return &memory{
		total: total, fileMax: ceiling / 2, recordMax: ceiling / 4, batchMax: min(ceiling, record.DecompressedMax),
		maintenance: table.NewMaintenance(total / 4), finishing: make(chan struct{}, finishingMax),
	}
}

// Memory describes the budget of a lake's tables, in bytes.
type Memory struct {
	Budget int64
	// Batches is what the sinks hold until they flush. Each keeps an eighth of Budget, or what fits in half of it.
	Batches int64
	// RecordBatchMax is the most that one batch of Kafka records should take once it is decompressed.
	RecordBatchMax int64
}

// Memory returns the budget and its present use.
func (l *Lake) Memory() Memory {
	return Memory{Budget: l.memory.total, Batches: l.memory.batches.Load(), RecordBatchMax: l.memory.batchMax}
}

// Held returns the sink's part of Memory.Batches.
func (s *TableSink) Held() int64 { return s.held }

// charge is what a writer has added to the counters of its lake's memory.
type charge struct{ batch, caches, bindings int64 }

// targetSize is targetSetting, as far as such a file fits in memory.
func (w *writer) targetSize() int64 {
	return min(w.task.Config.Int(targetSetting), w.lake.memory.fileMax)
}

// memoryWarning is usually empty.
func (w *writer) memoryWarning() string {
	if wanted := w.task.Config.Int(targetSetting); wanted != defaultTarget && w.targetSize() < wanted {
		return fmt.Sprintf("files have at most %d bytes, which is less than %s: raise %s", w.targetSize(),
			targetSetting, memorySetting)
	}
	return ""
}

// checkSize refuses a record of which the writer's copies would exhaust the memory.
func (m *memory) checkSize(r *connect.Record) error {
	value, _ := r.Value.Value.([]byte)
	key, _ := r.Key.Value.([]byte)
	size := int64(len(key) + len(value))
	for _, h := range r.Headers {
		value, _ := h.Value.Value.([]byte)
		size += int64(len(h.Key) + len(value))
	}
	if size <= m.recordMax {
		return nil
	}
	return &StopError{
		fmt.Sprintf("offset %d of partition %d has %d bytes, and the memory of tables allows %d", r.Offset,
			r.Original.Partition, size, m.recordMax),
		fmt.Sprintf("set %s to %d or more", memorySetting, 4*size),
	}
}

// settle releases what a writer needs only within a call, and charges the rest.
func (s *TableSink) settle(w *writer) {
	for _, t := range []*table.Table{w.table, w.dead.table} {
		if t != nil {
			t.Forget()
		}
	}
	bytes := w.rows.footprint() + w.dead.rows.footprint()
	if u := w.upserts; u != nil {
		bytes += changeCost*int64(len(u.changes)+len(w.erasure.tombstones)) + 3*u.incompleteBytes
	}
	s.chargeBatch(w, bytes)
}

func (s *TableSink) chargeBatch(w *writer, bytes int64) {
	s.lake.memory.batches.Add(bytes - w.charged.batch)
	s.held += bytes - w.charged.batch
	w.charged.batch = bytes
}

// chargeCaches reports whether the writer's caches may have some bytes, and charges them if so.
func (w *writer) chargeCaches(bytes int64) bool {
	m, more := w.lake.memory, bytes-w.charged.caches
	if m.caches.Add(more) > m.total/4 && more > 0 {
		m.caches.Add(-more)
		return false
	}
	w.charged.caches = bytes
	return true
}

// release gives back the memory of a writer that is no longer used.
func (s *TableSink) release(w *writer) {
	w.discard()
	s.chargeBatch(w, 0)
	w.chargeCaches(0)
	w.chargeBinding(0)
}

// chargeBinding returns the bytes of the bindings of all tables.
func (w *writer) chargeBinding(bytes int64) int64 {
	more := bytes - w.charged.bindings
	w.charged.bindings = bytes
	return w.lake.memory.bindings.Add(more)
}

// trimBinding follows a flush. If the budget has no room for the writer's decoders and conversions, its next record
// builds them again, as it does after a restart.
func (w *writer) trimBinding() {
	if w.binding == nil || w.hasBatch() {
		return
	}
	if w.chargeBinding(bindingCost*int64(w.binding.layout.Columns)) > w.lake.memory.total/8 {
		w.values, w.binding, w.rows.layout = newValues(w), nil, nil
		w.chargeBinding(0)
	}
}

// relieve shrinks the sink's largest batches until all are within the budget.
func (s *TableSink) relieve(ctx context.Context) error {
	m := s.lake.memory
	for s.held > m.total/8 && m.batches.Load()+m.maintenance.Bytes() > m.total/2 {
		var largest *writer
		for _, w := range s.writers {
			if largest == nil || w.charged.batch > largest.charged.batch {
				largest = w
			}
		}
		if s.held <= largest.targetSize()+bufferExtra && largest.targetSize() > defaultTarget &&
			m.batches.Load() <= s.held+m.total/2 {
			return nil // one file of a large target size may exceed the budget
		}
		before := s.held
		err := largest.shrink(ctx)
		s.settle(largest)
		if err != nil || s.held >= before {
			return err
		}
	}
	return nil
}

// shrink stores a file if most of the writer's memory is rows, and commits otherwise.
func (w *writer) shrink(ctx context.Context) error {
	for _, b := range []*buffer{w.rows, w.dead.rows} {
		if b != nil && 2*b.bytes > w.charged.batch {
			if err := b.finishLargest(); err != nil {
				return err
			}
			return b.upload(ctx)
		}
	}
	return w.commit(ctx)
}
