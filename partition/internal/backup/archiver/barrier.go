package archiver

import (
	"cmp"
	"errors"
	"maps"
	"slices"
	"time"

	"github.com/troupe-broker/troupe/actors/mutation"
	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/actors/record"
	"github.com/troupe-broker/troupe/partition/internal/view"
	"github.com/troupe-broker/troupe/partition/storage"
)

// A coordinator sends markers only for a decision that is committed in __transaction_state, and writes the next record
// of that transactional ID only when they are all committed. So the log alone shows which may be missing.
//
// A commit stays incomplete while one of its partitions is offline. A barrier waits for it once. From then on it is
// stuck, and the coordinator checks that each partition of the point has its marker.

// scanBytes bounds what one offloaded job reads of a partition.
const scanBytes = 16 << 20

var (
	errEnough   = errors.New("enough for one job")
	errNoMarker = errors.New("a committed transaction still lacks a marker: see 'troupe txn list'")
)

// scan follows a partition of __transaction_state.
type scan struct {
	log  *storage.View
	next int64
	// committing has each transactional ID's last record, if that is a decision to commit.
	committing map[string]commit
	// stuckBelow is the end of the last barrier that has timed out.
	stuckBelow int64
}

type commit struct{ offset, producer int64 }

// barrier is a partition whose commits below an offset are waited for.
type barrier struct {
	*scan
	*marked
	end int64
}

// settle waits until the transactions that this node has committed so far have all their markers.
func (a *agent) settle(s *session, then func(error)) {
	if a.scanning {
		then(errors.New("it is still reading " + protocol.TransactionsTopic))
		return
	}
	var waiting []barrier
	scans := map[protocol.TopicPartition]*scan{}
	for _, tp := range s.partitions() {
		m := s.marked[tp]
		if m.err != nil || m.copied() || mutation.Is(mutation.PointSkipsBarrier) {
			continue
		}
		scans[tp] = a.scans[tp]
		if scans[tp] == nil || !scans[tp].log.SameLog(m.first.Log) {
			scans[tp] = &scan{committing: map[string]commit{}}
		}
		scans[tp].log = m.first.Log
		waiting = append(waiting, barrier{scans[tp], m, m.handle.View().HighWatermark})
	}
	a.scans = scans
	a.scanning = true
	a.awaitMarkers(s, waiting, pollEvery, a.ctx.Mono()+a.stepTimeout()*9/10, func(err error) {
		a.scanning = false
		for _, b := range waiting {
			s.stuck = append(s.stuck, b.stuck()...)
		}
		then(err)
	})
}

func (s *scan) stuck() (producers []int64) {
	for _, c := range s.committing {
		if c.offset < s.stuckBelow {
			producers = append(producers, c.producer)
		}
	}
	slices.Sort(producers)
	return producers
}

func (a *agent) awaitMarkers(s *session, waiting []barrier, pause, deadline time.Duration, then func(error)) {
	if len(waiting) == 0 {
		then(nil)
		return
	}
	var rest []barrier
	failures := make([]error, len(waiting))
	a.root.Offload(func() error {
		for i, b := range waiting {
			passed, err := b.read(b.handle.View(), &a.config)
			failures[i] = err
			if err == nil && !passed {
				rest = append(rest, b)
			}
		}
		return nil
	}, func(error) {
		for i, b := range waiting {
			b.err = cmp.Or(b.err, failures[i])
		}
		switch {
		case len(rest) == 0:
			then(nil)
		case a.ctx.Mono() < deadline:
			a.root.After(pause, func() { a.awaitMarkers(s, rest, min(2*pause, 20*pollEvery), deadline, then) })
		case !slices.ContainsFunc(rest, func(b barrier) bool { return b.next < b.end }):
			for _, b := range rest {
				b.stuckBelow = b.end
			}
			then(nil)
		default:
			// Compaction may have removed the end of a transaction before it was read.
			maps.DeleteFunc(a.scans, func(_ protocol.TopicPartition, s *scan) bool {
				return s == rest[0].scan && s.next >= rest[0].end
			})
			then(errNoMarker)
		}
	})
}

// read continues the scan, and reports whether the barrier is passed.
func (b barrier) read(v *view.View, config *Config) (passed bool, err error) {
	if !leads(v) || v.LeaderEpoch != b.epoch {
		return false, errLeaderChanged
	}
	var decoder record.Decoder
	bytes := 0
	err = v.Log.EachBatch(max(b.next, v.LogStartOffset), v.HighWatermark, nil, func(batch record.Batch) error {
		bytes += len(batch)
		if bytes > scanBytes+len(batch) {
			return errEnough
		}
		b.next = batch.NextOffset()
		if batch.IsControl() {
			return nil
		}
		return batch.Each(&decoder, func(r record.Record) error {
			delete(b.committing, string(r.Key))
			if !config.Committing(r.Value) {
				return nil
			}
			c := commit{offset: r.Offset}
			if config.Producer != nil {
				c.producer = config.Producer(r.Value)
			}
			b.committing[string(r.Key)] = c
			return nil
		})
	})
	if errors.Is(err, errEnough) {
		return false, nil
	} else if err != nil {
		return false, err
	}
	b.next = v.HighWatermark
	for _, c := range b.committing {
		if b.stuckBelow <= c.offset && c.offset < b.end {
			return false, nil
		}
	}
	return true, nil
}
