package ensemble

import (
	"fmt"
	"slices"

	"github.com/troupe-broker/troupe/actors"
	"github.com/troupe-broker/troupe/actors/mutation"
	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/actors/streams"
	"github.com/troupe-broker/troupe/actors/streams/state"
)

// caughtUp reports that everything that was committed has been read.
func (l *changelog) caughtUp() bool {
	if mutation.Is(mutation.RestoreWaitsForNobody) && l.Dry {
		return true
	}
	return l.End != protocol.OffsetLatest && l.Next >= max(l.End, l.committed.offset)
}

// restoreFetched takes a read of a changelog.
func (t *task) restoreFetched(ctx *actors.Context, l *changelog, records []protocol.Record) error {
	if l.Truncated > 0 {
		return l.lost(l.Next)
	}
	l.ForgetEpochs(l.Next)
	t.noteOrigin(records)
	l.queued = slices.DeleteFunc(records, func(r protocol.Record) bool { return l.source && r.Offset >= l.End })
	if l.caughtUp() || l.Dry { // a log that stays too short may have been truncated
		l.verify(ctx, &t.reader, l.caughtUp())
	}
	return nil
}

// restore takes the next step towards restored stores.
func (t *task) restore(ctx *actors.Context) error {
	complete, queued := t.consumed.known(), false
	for _, l := range t.logs {
		if len(l.queued) > 0 {
			queued = true
		} else if !l.caughtUp() {
			t.reader.Read(ctx, &l.Cursor, l.Dry)
		}
		complete = complete && l.caughtUp() && l.verified
	}
	if queued {
		t.start(ctx, t.apply)
	}
	if queued || !complete {
		return nil
	}
	for _, c := range t.consumed.committed() {
		if err := t.part.CheckShapes(c.Metadata, t.changelogInfo); err != nil {
			return fatal{err}
		}
	}
	for _, l := range t.logs {
		if l.End == 0 {
			if err := t.consumed.checkEmpty(t.part, l.store.Name, l.Partition.Topic); err != nil {
				return fatal{err}
			}
		}
		if !l.source {
			l.committed = position{l.Next, l.EpochBefore(l.Next)}
		}
	}
	if t.keyed != nil {
		if err := t.checkOrigin(ctx); err != nil {
			return err
		}
	}
	t.restored = true
	return nil
}

// changelogInfo is a streams.ChangelogInfo.
func (t *task) changelogInfo(name string) ([16]byte, int32) {
	topic, _ := t.Routes.Topic(name)
	return topic.ID, topic.Partitions
}

// apply is a run, because SourceAsChangelog calls serdes: it puts the queued records into their stores.
func (t *task) apply(r *run) error {
	for _, l := range t.logs {
		if len(l.queued) > 0 {
			if err := t.applyTo(l, r); err != nil {
				return fmt.Errorf("restoring from %s: %w", l.topic, err)
			}
		}
	}
	return nil
}

func (t *task) applyTo(l *changelog, r *run) error {
	s, err := state.Open(l.store, t.backend)
	if err != nil {
		return err
	}
	var in streams.Input
	for more := true; more; more = len(l.queued) > 0 && !r.yield.Load() {
		in, l.queued = inputOf(l.topic, t.id.partition, &l.queued[0]), l.queued[1:]
		if err := t.part.Restore(s, &in); err != nil {
			return err
		}
	}
	if len(l.queued) == 0 {
		l.queued = nil
	}
	return state.Commit(t.backend, []*state.Store{s}, map[string]int64{s.Name: in.Offset + 1})
}
