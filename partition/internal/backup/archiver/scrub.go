package archiver

import (
	"errors"
	"slices"
	"time"

	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/partition/internal/backup/points"
	"github.com/troupe-broker/troupe/partition/internal/remote/bucket"
	"github.com/troupe-broker/troupe/partition/internal/remote/tiering"
)

// A pass downloads enough to check the whole backup once in scrubCycle, and at least scrubBytesMin per passEveryMax.
const scrubCycle, scrubBytesMin = 7 * 24 * time.Hour, 256 << 20

var errScrubEnd = errors.New("the scrub has ended")

// scrubber finds corrupt content in the latest catalog, which every later restore point would inherit.
type scrubber struct {
	// next and offset are where the next pass continues.
	next   protocol.TopicPartition
	offset int64
	// suspects are checked completely in every pass, until they are intact.
	suspects map[protocol.TopicPartition]bool
	restores map[string]bool // those that were noted
}

// noteRestores suspects the topics that new restores read, and reports whether there are any. A restore that fails on
// a corrupt object must not leave the backup looking healthy.
func (c *scrubber) noteRestores(restores map[string]protocol.TopicID, latest *points.Catalog) (found bool) {
	noted := map[string]bool{}
	for id, topic := range restores {
		noted[id] = true
		for tp := (protocol.TopicPartition{Topic: topic}); !c.restores[id] && latest.Log(tp) != nil; tp.Partition++ {
			c.suspects[tp] = true
			found = true
		}
	}
	c.restores = noted
	return found
}

// scrub does the part of a pass that is one of every so often. random chooses where a new coordinator begins.
func (c *scrubber) scrub(s *sweep, every time.Duration, random uint64, then func(error)) {
	logs, suspects := s.latest.Logs(), map[protocol.TopicPartition]bool{}
	var order []*points.Log
	for _, l := range logs {
		if c.suspects[l.Partition] {
			order = append(order, l)
			suspects[l.Partition] = true
		}
	}
	first := slices.IndexFunc(logs, func(l *points.Log) bool { return l.Partition == c.next })
	if first < 0 {
		first = int(random % uint64(max(len(logs), 1)))
		c.offset = 0
	}
	budget := every.Seconds() * max(float64(s.latest.Bytes)/scrubCycle.Seconds(), scrubBytesMin/passEveryMax.Seconds())
	c.suspects = suspects
	order = slices.Concat(order, logs[first:], logs[:first])
	whole := len(suspects)
	bucket.Each(len(order), 1, func(i int, done func(error)) {
		l := order[i]
		if i < whole {
			c.check(s, l, func(tiering.Extent) (bool, error) { return true, nil }, done)
			return
		}
		if i > whole {
			c.offset = 0
		}
		c.next = l.Partition
		c.check(s, l, func(e tiering.Extent) (bool, error) {
			if e.End <= c.offset || c.suspects[l.Partition] {
				return false, nil
			} else if budget <= 0 {
				return false, errScrubEnd
			}
			c.offset = e.End
			budget -= float64(e.Size)
			return true, nil
		}, done)
	}, func(err error) {
		if err == nil {
			c.next = protocol.TopicPartition{} // the cycle is complete
		} else if errors.Is(err, errScrubEnd) {
			err = nil
		}
		then(err)
	})
}

// check downloads the wanted chunks of a log, up to the first that is damaged.
func (c *scrubber) check(s *sweep, l *points.Log, wanted func(tiering.Extent) (bool, error), then func(error)) {
	skipped := false
	s.Walk(l, func(e tiering.Extent, failure error, next func(error)) {
		if e.IsPage() {
			next(failure)
			return
		}
		if ok, err := wanted(e); !ok {
			skipped = true
			next(err)
			return
		}
		s.Store.Extent(l.Partition, e, func(err error) { next(s.Named(e.Key(l.Partition), err)) }, e.Verify)
	}, func(err error) {
		if IsDamage(err) {
			c.suspects[l.Partition] = true
			s.redo[l.Partition.String()] = s.latest.Sequence
			s.noteDamage(err)
			err = nil
		} else if err == nil && !skipped {
			delete(c.suspects, l.Partition)
		}
		then(err)
	})
}
