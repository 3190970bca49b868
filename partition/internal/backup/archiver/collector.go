package archiver

import (
	"cmp"
	"errors"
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
	// These say what the latest catalog lacks: objects of logs (see request.Redo), its metadata object, or entries.
	redo     map[string]int64
	settings string
	entries  bool
	err      error
	// exposed are the secret topics that a restore point has in clear.
	exposed []string
}

// collector makes passes over all objects of the series.
type collector struct {
	task
	scrubber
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
	if c.suspects == nil {
		c.suspects = map[protocol.TopicPartition]bool{}
	}
	if c.noteRestores(c.config.Metadata().Restores, w.catalog) {
		c.nextAt = 0
	}
	if w.catalog.Latest.Point == 0 || was != nil && was.series == w.series && ctx.Mono() < c.nextAt {
		return
	}
	c.busy = true
	p := &sweep{Series: Open(c.root, w.series), keys: c.keys, latest: w.catalog, now: ctx.Now().UnixMilli()}
	p.findings = findings{series: w.series, redo: map[string]int64{}}
	p.encrypts = c.config.encrypts
	every := max(c.config.Interval, min(c.config.Retention/10, passEveryMax))
	scrub := func(done func(error)) { c.scrub(p, every, ctx.Rand(), done) }
	p.run(c.config.Retention, scrub, func(err error) {
		if err != nil {
			err = fmt.Errorf("cannot check or expire restore points: %w", err)
		}
		p.err = cmp.Or(p.damage, err)
		if p.err != nil {
			every = min(every, 5*c.config.Interval)
			if was == nil || was.err == nil {
				ctx.Logger().Error("the backup has a problem", "error", p.err)
			}
		}
		if len(p.exposed) > 0 && (was == nil || len(was.exposed) < len(p.exposed)) {
			ctx.Logger().Warn(p.warning())
		}
		c.findings.Store(new(p.findings))
		c.busy = false
		c.nextAt = ctx.Mono() + every
	})
}

// sweep is one pass.
type sweep struct {
	Series
	findings
	keys     points.Keys
	encrypts func(topic string) bool
	now      int64
	// latest is checked for missing objects. What first does not reach is garbage, if its ticket is below the floor.
	// Invariant: first is nil, or no later than the oldest restore point and every pinned one.
	latest, first *points.Catalog
	listedPins    []points.Pin // also the expired ones
	damage        error
}

func (s *sweep) run(retention time.Duration, scrub func(func(error)), then func(error)) {
	var blocked error // keeps garbage from being found, but not missing objects
	bucket.Steps(func(err error) { then(cmp.Or(err, blocked)) },
		func(done func(error)) {
			s.Load(nil, s.latest.Sequence, func(_ *points.Catalog, err error) {
				s.entries = IsDamage(err)
				if s.entries {
					s.noteDamage(err)
				}
				done(err)
			})
		},
		func(done func(error)) {
			s.Search(s.latest.Header, s.now-retention.Milliseconds(), func(oldest points.Ref, err error) {
				s.oldest = oldest
				if IsDamage(err) {
					err = nil
				}
				done(err)
			})
		},
		func(done func(error)) {
			s.loadFirst(func(err error) {
				if IsDamage(err) {
					blocked, err = err, nil
				}
				done(err)
			})
		},
		s.sweepShared, s.sweepPartitions, s.sweepMetadata, s.checkKeys, s.findExposed, s.sweepEntries, scrub)
}

func (s *sweep) noteDamage(err error) {
	s.damage = cmp.Or(s.damage,
		fmt.Errorf("restore points are corrupt or incomplete; the next one will be intact: %w", err))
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
			s.remove(expired, nil, func(failure error) { done(cmp.Or(failure, err)) })
		})
	})
}

func (s *sweep) settled(ticket int64) bool { return s.first != nil && ticket < s.first.Floor }

// sweepShared needs only the roots, because pages never refer to shared objects.
func (s *sweep) sweepShared(done func(error)) {
	kept, sizes := map[string]bool{}, map[string]int64{}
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
			} else {
				sizes[o.Key] = o.Size
			}
		}
		s.remove(garbage, nil, next)
	}, func(err error) {
		for _, l := range s.latest.Logs() {
			for _, e := range l.Extents {
				if e.Shared && err == nil {
					s.checkSize(l, e, sizes)
				}
			}
		}
		done(err)
	})
}

func (s *sweep) checkSize(l *points.Log, e tiering.Extent, sizes map[string]int64) {
	if err := s.CheckSize(l, e, sizes); err != nil {
		s.redo[l.Partition.String()] = s.latest.Sequence
		s.noteDamage(err)
	}
}

// CheckSize fails unless the object of an extent is among some that were listed, and is long enough.
func (s Series) CheckSize(l *points.Log, e tiering.Extent, sizes map[string]int64) error {
	key := e.Key(l.Partition)
	switch size, ok := sizes[key]; {
	case !ok:
		return s.Named(key, ErrMissing)
	case size < int64(e.Position)+int64(e.Size):
		return s.Named(key, fmt.Errorf("%w: it has only %d bytes", tiering.ErrCorrupt, size))
	}
	return nil
}

func (s *sweep) sweepPartitions(done func(error)) {
	s.EachPartition(s.latest.Logs(), func(p Listed, next func(error)) {
		bucket.Steps(next,
			func(done func(error)) { s.audit(s.latest.Log(p.Partition), p.Sizes, done) },
			func(done func(error)) { s.collect(p, done) })
	}, done)
}

func (s *sweep) audit(l *points.Log, sizes map[string]int64, done func(error)) {
	if l == nil {
		done(nil)
		return
	}
	s.Walk(l, func(e tiering.Extent, failure error, next func(error)) {
		if IsDamage(failure) {
			s.redo[l.Partition.String()] = s.latest.Sequence
			s.noteDamage(failure)
			failure = nil
		} else if !e.Shared {
			s.checkSize(l, e, sizes)
		}
		next(failure)
	}, done)
}

func (s *sweep) collect(p Listed, done func(error)) {
	garbage := slices.DeleteFunc(p.Keys(), func(key string) bool {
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
	}, func(err error) {
		if err != nil {
			done(err)
			return
		}
		s.Settings(s.latest.Settings, s.keys, func(_ []byte, err error) {
			if IsDamage(err) {
				s.settings = s.latest.Settings.Object
				s.noteDamage(err)
			}
			done(nil) // after a change of the key, the next point has another object
		})
	})
}

// checkKeys reports a key that was removed before its restore points have expired.
func (s *sweep) checkKeys(done func(error)) {
	if s.first == nil {
		done(nil)
		return
	}
	s.Settings(s.first.Settings, s.keys, func(_ []byte, err error) {
		if errors.Is(err, points.ErrKey) {
			s.damage = cmp.Or(s.damage, fmt.Errorf(
				"the oldest restore points cannot be restored; add their key after a comma until they expire: %w", err))
		}
		done(nil)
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
