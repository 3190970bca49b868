package tiering

import (
	"cmp"
	"errors"
	"fmt"
	"slices"

	"github.com/troupe-broker/troupe/actors/protocol"
)

// ProveEntry fails unless an entry continues a catalog, gives up only the records that some commits may give up, and
// introduces no object that the sweeper may have deleted.
func ProveEntry(base *Catalog, e *Entry, commits []Commit) error {
	if err := proveHeader(base, e); err != nil {
		return err
	}
	edits := map[protocol.TopicPartition][]Edit{}
	for _, c := range commits {
		for _, edit := range c.Edits {
			edits[edit.Partition] = append(edits[edit.Partition], edit)
		}
	}
	listed := make(map[protocol.TopicPartition]bool, len(e.Heads))
	for _, change := range e.Heads {
		tp, _ := protocol.ParseTopicPartition(change.Partition)
		listed[tp] = true
		before := cmp.Or(base.heads[tp], &Head{})
		after := change.Head
		if change.Keep > 0 {
			after.Extents = slices.Concat(before.Extents[change.Skip:][:change.Keep], change.Extents)
		}
		if err := proveHead(before, &after, edits[tp]); err != nil {
			return fmt.Errorf("%v: %w", tp, err)
		}
		for _, o := range Introduced(before.Extents, after.Extents) {
			if t := o.Ticket; t.Number <= base.Tickets[t.Writer] || t.Number > e.Tickets[t.Writer] {
				return fmt.Errorf("%v: the ticket of the new object %s is not one of this entry", tp, o.Object)
			}
		}
	}
	for _, name := range e.Removed {
		tp, _ := protocol.ParseTopicPartition(name)
		if h := base.heads[tp]; h != nil && !h.Deleted {
			return fmt.Errorf("%v is removed before it was dropped", tp)
		}
	}
	if !e.Snapshot {
		return nil
	}
	for tp, h := range base.heads {
		if !listed[tp] && !h.Deleted {
			return fmt.Errorf("the snapshot lacks %v", tp)
		}
	}
	return nil
}

func proveHeader(base *Catalog, e *Entry) error {
	claims := e.Claim == base.Claim+1
	moves := e.Moves == base.Moves+1
	mayLeaveGap := (claims || moves) && e.Snapshot
	newEra := e.Era != base.Era && !moves
	switch {
	case e.Store != base.Store || e.Previous != base.ID || e.Sequence != base.Sequence+1 && !mayLeaveGap:
		return fmt.Errorf("it does not follow entry %d", base.Sequence)
	case !claims && base.Sequence >= 0 && (e.Cluster != base.Cluster || e.Claim != base.Claim || newEra):
		return errors.New("the owner changes without a claim")
	}
	for writer, number := range base.Tickets {
		if e.Tickets[writer] < number {
			return fmt.Errorf("ticket %d of %s is no longer settled", number, writer)
		}
	}
	return nil
}

// proveHead fails unless some of the edits justify each difference between two heads.
func proveHead(before, after *Head, edits []Edit) error {
	if before.Version == 0 || slices.ContainsFunc(edits, func(e Edit) bool { return mayReset(before, e) }) {
		return nil
	}
	var byLeader, discards bool
	startMax := before.Start
	for _, e := range edits {
		leads := e.By == before.Leadership
		switch change := e.Change.(type) {
		case Discard:
			discards = true
		case Append, Replace:
			byLeader = byLeader || leads
		case Expire:
			if leads {
				byLeader = true
				startMax = max(startMax, change.Start)
			}
		}
	}
	switch {
	case after.Leadership != before.Leadership || after.Deleted != before.Deleted:
		return fmt.Errorf("the head is taken from leader epoch %d", before.LeaderEpoch)
	case after.Start < before.Start || after.Start > startMax || after.End < before.End:
		return fmt.Errorf("the offsets [%d, %d) become [%d, %d)", before.Start, before.End, after.Start, after.End)
	case !byLeader && !slices.Equal(after.Extents, before.Extents):
		return fmt.Errorf("the extents change without an edit of leader epoch %d", before.LeaderEpoch)
	case !discards && len(after.SetAside) < len(before.SetAside):
		return errors.New("set-aside records leave without a discard")
	}
	return nil
}

// mayReset reports whether an edit may change the leader of a head, or shorten it.
func mayReset(h *Head, e Edit) bool {
	switch change := e.Change.(type) {
	case Confirm:
		return e.By.Generation > h.Generation || e.By.LeaderEpoch >= h.LeaderEpoch
	case Reopen:
		return h.Deleted || change.Generation > h.Generation
	case Drop:
		return change.Generation == h.Generation
	case Import:
		return h.End == 0
	}
	return false
}

// Introduced returns the objects of a root that an earlier root cannot have reached. It leaves out borrowed ones, and
// those that one of the earlier pages may list.
func Introduced(before, after []Extent) (objects []Stored) {
	for _, e := range after {
		for len(before) > 0 && before[0].End <= e.Base {
			before = before[1:]
		}
		known := len(before) > 0 && (before[0].Object == e.Object || before[0].Level > e.Level)
		if !known && !e.IsLost() && !e.IsBorrowed() {
			object, _ := parseName(e.Object) // CheckExtents has accepted it
			objects = append(objects, object)
		}
	}
	return objects
}
