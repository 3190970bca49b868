package archiver

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/troupe-broker/troupe/actors"
	"github.com/troupe-broker/troupe/actors/env"
	"github.com/troupe-broker/troupe/actors/invariant"
	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/partition/internal/backup/points"
	"github.com/troupe-broker/troupe/partition/internal/remote/bucket"
	"github.com/troupe-broker/troupe/partition/internal/remote/tiering"
)

// passEveryMax bounds the time between the collector's passes, which is a tenth of the retention.
const passEveryMax = time.Hour

// findings are the result of a pass. They are immutable.
type findings struct {
	series string
	// oldest is the restore point that the next entry should have as its oldest.
	oldest points.Ref
	pins   []points.Pin
	err    error
	// exposed are the secret topics that a restore point has in clear.
	exposed []string
}

// collector makes passes over all objects of the series.
type collector struct {
	task
	busy   bool          // Invariant: one pass runs while it is set, and none otherwise.
	nextAt time.Duration // monotonic
}

// Receive implements actors.Actor.
func (c *collector) Receive(ctx *actors.Context, msg any) {
	if !c.receive(ctx, msg) || c.busy {
		return
	}
	w, was := c.latest.Load(), c.findings.Load()
	if w == nil {
		c.findings.Store(nil)
		return
	}
	if w.catalog.Latest.Point == 0 || was != nil && was.series == w.series && ctx.Mono() < c.nextAt {
		return
	}
	c.busy = true
	p := &sweep{Series: Open(c.root, w.series), latest: w.catalog, now: ctx.Now().UnixMilli()}
	p.findings = findings{series: w.series}
	p.encrypts = c.config.encrypts
	p.run(c.config.retention(), func(err error) {
		if err != nil {
			p.err = fmt.Errorf("cannot expire restore points: %w", err)
			if was == nil || was.err == nil {
				ctx.Logger().Error("the backup has a problem", "error", p.err)
			}
		}
		if len(p.exposed) > 0 && (was == nil || len(was.exposed) < len(p.exposed)) {
			ctx.Logger().Warn(p.warning())
		}
		c.findings.Store(new(p.findings))
		c.busy = false
		c.nextAt = ctx.Mono() + c.passEvery(err != nil)
	})
}

// passEvery is the pause of the collector and the auditor.
func (s *Service) passEvery(problem bool) time.Duration {
	every := max(s.config.Interval, min(s.config.retention()/10, passEveryMax))
	if problem {
		return min(every, 5*s.config.Interval)
	}
	return every
}

// sweep is one pass.
type sweep struct {
	Series
	findings
	encrypts func(topic string) bool
	now      int64
	// What first does not reach is garbage, if its ticket is below the floor.
	// Invariant: first is nil, or no later than the oldest restore point and every pinned one.
	latest, first *points.Catalog
	listedPins    []points.Pin // also the expired ones
}

// run leaves damage to the auditor. No garbage is found while the first catalog is damaged.
func (s *sweep) run(retention time.Duration, then func(error)) {
	bucket.Steps(then,
		func(done func(error)) {
			s.Search(s.latest.Header, s.now-retention.Milliseconds(), func(oldest points.Ref, err error) {
				s.oldest = oldest
				done(exceptDamage(err))
			})
		},
		s.loadFirst, s.sweepShared, s.sweepPartitions, s.sweepMetadata, s.findExposed, s.sweepReceipts, s.sweepEntries)
}

// loadFirst loads the oldest catalog that must stay. A restore creates its pin and then checks that its point has not
// expired. The expiry is written before this listing, so one of the two sees the other.
func (s *sweep) loadFirst(done func(error)) {
	s.Pins(func(pins []points.Pin, err error) {
		if err != nil {
			done(err)
			return
		}
		s.listedPins = pins
		first := s.latest.Oldest.Point
		var expired []string
		for _, pin := range pins {
			if pin.Expires < s.now {
				expired = append(expired, pin.Key())
			} else {
				first = min(first, pin.Point)
				s.pins = append(s.pins, pin)
			}
		}
		s.Load(nil, first, func(c *points.Catalog, err error) {
			s.first = c
			s.remove(expired, nil, func(failure error) { done(cmp.Or(failure, exceptDamage(err))) })
		})
	})
}

func (s *sweep) settled(ticket int64) bool { return s.first != nil && ticket < s.first.Floor }

// sweepShared needs only the roots, because pages never refer to shared objects.
func (s *sweep) sweepShared(done func(error)) {
	kept := map[string]bool{}
	if s.first != nil {
		for _, l := range s.first.Logs() {
			for _, e := range l.Extents {
				kept[e.Object] = true
			}
		}
	}
	s.Each(tiering.SharedPrefix, "", func(objects []env.Object, next func(error)) {
		var garbage []string
		for _, o := range objects {
			if stored, ok := tiering.ParseKey(o.Key); ok && s.settled(stored.Ticket.Number) && !kept[stored.Object] {
				garbage = append(garbage, o.Key)
			}
		}
		s.remove(garbage, nil, next)
	}, done)
}

func (s *sweep) sweepPartitions(done func(error)) { s.EachPartition(s.collect, done) }

func (s *sweep) collect(p Listed, done func(error)) {
	garbage := slices.DeleteFunc(p.Keys, func(key string) bool {
		stored, _ := tiering.ParseKey(key)
		return !s.settled(stored.Ticket.Number)
	})
	if len(garbage) == 0 {
		done(nil)
		return
	}
	l, reached := cmp.Or(s.first.Log(p.Partition), &points.Log{}), map[string]bool{}
	walked := walks{}
	s.Walk(l, func(e tiering.Extent, failure error, next func(error)) {
		reached[e.Key(p.Partition)] = true
		walked[p.Partition] = append(walked[p.Partition], e)
		next(failure)
	}, func(err error) {
		switch {
		case IsDamage(err): // nobody knows what the page lists, until its restore points have expired
			done(nil)
		case err != nil:
			done(err)
		default:
			s.remove(slices.DeleteFunc(garbage, func(key string) bool { return reached[key] }), walked, done)
		}
	})
}

// walks is points.Evidence.Walked.
type walks = map[protocol.TopicPartition][]tiering.Extent

// remove deletes objects. walked is needed for those that belong to one partition.
func (s *sweep) remove(keys []string, walked walks, done func(error)) {
	evidence := points.Evidence{First: s.first, Oldest: s.latest.Oldest, Pins: s.listedPins, Now: s.now, Walked: walked}
	proof := points.ProveGarbage(evidence, keys)
	invariant.Check(proof == nil, "deleting objects of the series %s: %v", s.Name, proof)
	bucket.Each((len(keys)+keysListed-1)/keysListed, 1, func(i int, next func(error)) {
		s.Store.Delete(keys[i*keysListed:min(len(keys), (i+1)*keysListed)], next)
	}, done)
}

func (s *sweep) sweepMetadata(done func(error)) {
	s.Each(points.MetadataPrefix, "", func(objects []env.Object, next func(error)) {
		var garbage []string
		for _, o := range objects {
			if ticket, ok := points.MetadataTicket(o.Key); ok && s.settled(ticket) && o.Key != s.first.Settings.Object {
				garbage = append(garbage, o.Key)
			}
		}
		s.remove(garbage, nil, next)
	}, done)
}

// sweepReceipts keeps the last one.
func (s *sweep) sweepReceipts(done func(error)) {
	s.receipts(func(all []int64, err error) {
		var keys []string
		for _, sequence := range all[:max(len(all)-1, 0)] {
			keys = append(keys, points.ReceiptKey(sequence))
		}
		s.remove(keys, nil, func(failure error) { done(cmp.Or(err, failure)) })
	})
}

// sweepEntries is the last to delete, so that an interrupted pass can load its first catalog again.
func (s *sweep) sweepEntries(done func(error)) {
	if s.first == nil {
		done(nil)
		return
	}
	s.Sequences(0, func(all []int64, err error) {
		var keys []string
		for _, sequence := range all {
			if sequence < s.first.Snapshot {
				keys = append(keys, tiering.EntryKey(sequence))
			}
		}
		s.remove(keys, nil, func(failure error) { done(cmp.Or(err, failure)) })
	})
}
