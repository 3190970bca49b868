package archiver

import (
	"cmp"
	"errors"
	"fmt"
	"time"

	"github.com/troupe-broker/troupe/actors"
	"github.com/troupe-broker/troupe/actors/env"
	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/partition/internal/backup/points"
	"github.com/troupe-broker/troupe/partition/internal/remote/bucket"
)

// Audits download enough to check the whole backup once in scrubCycle, and at least scrubBytesMin per passEveryMax.
const scrubCycle, scrubBytesMin = 7 * 24 * time.Hour, 256 << 20

// hashSpace is the number of positions in a scrub cycle. It is a prime, so all bits of a key's hash count.
const hashSpace = 1<<31 - 1

// audited is the result of an audit. It is immutable.
type audited struct {
	series string
	oldest int64
	// expiry, unless zero, is the oldest point that the retention keeps. Damage before it is not recorded, so the next
	// entry must have no earlier point.
	expiry points.Ref
	damage *points.Damage
	// These say what the latest point lacks: objects of logs (see request.Redo), its metadata object, or entries.
	redo     map[string]int64
	settings string
	entries  bool
	// urgent is redo without the logs that are only archived. Those wait until the alarm has ended: their records still
	// exist, and the rule that has archived them would archive every new upload too.
	urgent map[string]int64
	// err is a problem other than damage. complete is false if it has ended the audit.
	err      error
	complete bool
}

// auditor checks all retained restore points, one audit at a time. It publishes a result only when the cluster metadata
// has the alarm for it. So damage that an entry records has raised the alarm, whichever node fails.
type auditor struct {
	task
	busy   bool
	nextAt time.Duration // monotonic
	// pause is the time between the last audit and the next.
	pause time.Duration
	// unpublished waits for its alarm, or is nil.
	unpublished *audited
	// cursor is where the next audit continues the scrub cycle.
	cursor uint64
	// restores are those that were noted. The next audit downloads all of the suspects.
	restores map[string]protocol.TopicID
	suspects map[protocol.TopicID]bool
}

// Receive implements actors.Actor.
func (a *auditor) Receive(ctx *actors.Context, msg any) {
	if !a.receive(ctx, msg) || a.busy {
		return
	}
	w := a.latest.Load()
	if w == nil {
		a.audited.Store(nil)
		a.unpublished = nil
		return
	}
	a.noteRestores()
	switch {
	case a.unpublished != nil && a.unpublished.series == w.series:
		a.publish(w)
	case w.catalog.Latest.Point == 0:
	case a.auditOf(w.series) == nil:
		a.cursor = ctx.Rand() % hashSpace
		a.pause = a.passEvery(false)
		a.begin(w)
	case ctx.Mono() >= a.nextAt:
		a.begin(w)
	}
}

// auditOf returns the last result for a series, or nil.
func (s *Service) auditOf(series string) *audited {
	if r := s.audited.Load(); r != nil && r.series == series {
		return r
	}
	return nil
}

// knownDamage returns that of the last audit by any node.
func (s *Service) knownDamage(series string, c *points.Catalog) *points.Damage {
	if r := s.auditOf(series); r != nil {
		return r.damage
	}
	return c.Damage
}

// noteRestores suspects the topics that new restores read. A restore that fails on a corrupt object must not leave the
// backup looking healthy.
func (a *auditor) noteRestores() {
	if a.suspects == nil {
		a.suspects = map[protocol.TopicID]bool{}
	}
	restores := a.config.Metadata().Restores
	for id, topic := range restores {
		if _, noted := a.restores[id]; !noted {
			a.suspects[topic] = true
			a.nextAt = 0
		}
	}
	a.restores = restores
}

// share returns the part of hashSpace whose objects an audit downloads.
func (a *auditor) share(bytes int64) uint64 {
	perSecond := max(1/scrubCycle.Seconds(), scrubBytesMin/passEveryMax.Seconds()/float64(bytes+1))
	return uint64(min(perSecond*a.pause.Seconds(), 1) * hashSpace)
}

func (a *auditor) begin(w *written) {
	a.busy = true
	series, began := Open(a.root, w.series), a.ctx.Mono()
	known := a.knownDamage(w.series, w.catalog)
	r := &audited{series: w.series, oldest: w.catalog.Oldest.Point, damage: known}
	audit := &Audit{Inventory: NewInventory(series, known), Keys: a.keys}
	audit.download = func(l *points.Log, key string) bool {
		position := (hashOf(key)%hashSpace + hashSpace - a.cursor) % hashSpace
		return position < a.share(audit.bytes) || a.suspects[l.Partition.Topic]
	}
	bucket.Steps(func(err error) {
		if err == nil {
			r.conclude(audit, w.catalog.Latest.Point)
			a.cursor = (a.cursor + a.share(audit.bytes)) % hashSpace
			a.suspects = nil
		} else {
			r.err = fmt.Errorf("cannot check the restore points: %w", err)
		}
		alarmed := r.damage.Exceeds(known) || r.damage != nil && a.config.Metadata().Alarm != ""
		a.pause = a.passEvery(r.err != nil || alarmed)
		if err == nil { // a long history takes at most a fifth of the time
			a.pause = max(a.pause, 4*(a.ctx.Mono()-began))
		}
		a.nextAt = a.ctx.Mono() + a.pause
		a.busy = false
		a.unpublished = r
		a.publish(w)
	}, func(done func(error)) {
		audit.Run(r.oldest, w.catalog.Latest.Point, done)
	}, func(done func(error)) {
		if len(audit.Failed) == 0 {
			done(nil)
			return
		}
		a.skipExpired(series, r, done)
	})
}

// skipExpired advances r.oldest past the points whose objects may have been collected: by this cluster during the
// audit, or in another store while the series was copied from there, after its catalog.
func (a *auditor) skipExpired(series Series, r *audited, done func(error)) {
	series.Last(func(e *points.Entry, err error) {
		r.entries = IsDamage(err)
		if err != nil || e == nil {
			done(err)
			return
		}
		limit := a.ctx.Now().UnixMilli() - a.config.retention().Milliseconds()
		series.Search(e.Header, limit, func(expiry points.Ref, err error) {
			r.expiry = expiry
			r.oldest = max(r.oldest, e.Oldest.Point, expiry.Point)
			done(exceptDamage(err))
		})
	})
}

func (r *audited) conclude(a *Audit, latest int64) {
	if a.catalog == nil && latest >= r.oldest { // the coordinator leaves the series, and reports that loss
		r.entries = true
		r.err = fmt.Errorf("restore points are corrupt or incomplete: %w", a.broken.err)
		return
	}
	r.complete = true
	r.damage = a.damage(r.oldest)
	if a.locked >= r.oldest {
		r.err = fmt.Errorf("the oldest restore points, up to %d, cannot be restored; "+
			"add their key after a comma until they expire: %w", a.locked, a.lockedErr)
	}
	if latest < r.oldest {
		return
	}
	if IsDamage(a.settings.err) {
		r.settings = a.settings.key
	}
	r.redo = map[string]int64{}
	r.urgent = map[string]int64{}
	for tp, l := range a.logs {
		for _, f := range l.faults {
			r.redo[tp.String()] = l.Began
			if !errors.Is(f.err, env.ErrArchived) {
				r.urgent[tp.String()] = l.Began
			}
		}
	}
}

func (a *auditor) publish(w *written) {
	r, meta := a.unpublished, a.config.Metadata()
	before := a.knownDamage(w.series, w.catalog)
	alarm := points.ParseAlarm(meta.Alarm)
	if !meta.Ready {
		return
	}
	was := cmp.Or(a.auditOf(r.series), &audited{})
	if next := alarm.After(r.series, r.oldest, before, r.damage); next != alarm {
		a.config.SetAlarm(next.Encode())
		return
	}
	if r.damage.Exceeds(before) {
		a.ctx.Logger().Error("the backup has a problem", "error", r.damage.String())
	}
	if r.err != nil && was.err == nil {
		a.ctx.Logger().Error("the backup has a problem", "error", r.err)
	}
	a.audited.Store(r)
	a.unpublished = nil
}

// reportDamage adds the damaged points.
func (c *coordinator) reportDamage(r *report) {
	damage := c.knownDamage(c.series.Name, c.catalog)
	r.Damaged = damage.From(c.catalog.Oldest.Point)
	last := c.auditOf(c.series.Name)
	if last != nil && last.err != nil {
		r.Problem = last.err.Error()
	}
}

// alarmProblem returns that of backup.damage, or nothing.
func alarmProblem(meta Metadata) string {
	if meta.Alarm == "" {
		return ""
	}
	return points.ParseAlarm(meta.Alarm).Text +
		"; put the objects back, or accept the loss with 'troupe config alter cluster --unset backup.damage'"
}
