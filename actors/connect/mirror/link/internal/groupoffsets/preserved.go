// Package groupoffsets decides who owns a group's offsets on the target, and which offsets it gets. It sends no
// requests.
package groupoffsets

import (
	"fmt"
	"maps"
	"slices"

	"github.com/troupe-broker/troupe/actors/connect/mirror/link/internal/clusterapi"
	"github.com/troupe-broker/troupe/actors/connect/mirror/link/internal/collect"
	"github.com/troupe-broker/troupe/actors/connect/mirror/link/internal/itemstate"
	"github.com/troupe-broker/troupe/actors/connect/mirror/link/internal/logpair"
)

// Record is what the link knows of one group in one topic.
type Record struct {
	TopicID string               `json:"topic_id"` // of the copy; the record is void for another
	Share   bool                 `json:"share,omitempty"`
	Source  clusterapi.Positions `json:"source,omitempty"` // as last seen, for a failover
	// Written has the target's positions, then those of an unconfirmed write.
	Written []clusterapi.Positions `json:"written,omitempty"`
	InUse   bool                   `json:"in_use,omitempty"` // the group was seen with members on the target
}

// Facts is one group in one topic, on both clusters.
type Facts struct {
	Source, Target clusterapi.Positions
	Record         Record
	Partitions     []*logpair.Logs // by partition
	Active         bool            // the group has members on the target
	Moved          bool            // the group or the topic was cut over
}

// Owned reports whether the link wrote the target's positions. Without a record, it adopts those that are not ahead
// of the source, because older mirrors recorded nothing.
func (f Facts) Owned() bool {
	for p, at := range f.Target {
		wrote := func(w clusterapi.Positions) bool {
			one, ok := w[p]
			return ok && f.effective(p, one.Offset) == f.effective(p, at.Offset)
		}
		source, known := f.Source[p]
		adopted := f.Record.Written == nil && known && at.Offset <= source.Offset
		if !adopted && !slices.ContainsFunc(f.Record.Written, wrote) {
			return false
		}
	}
	return !f.Active && (!f.Record.InUse || len(f.Target) == 0)
}

// hasPartition reports whether the topic has a partition. A stored record may name any number.
func (f Facts) hasPartition(p int32) bool { return p >= 0 && int(p) < len(f.Partitions) }

// effective accounts for retention, which advances the start offset of a share-partition.
func (f Facts) effective(p int32, offset int64) int64 {
	if f.Record.Share && f.hasPartition(p) {
		return max(offset, f.Partitions[p].Source.Start, f.Partitions[p].Target.Start)
	}
	return offset
}

// wanted returns the source's positions, limited to the end of the copy, where a consumer would otherwise be reset.
// short says why they are not final.
func (f Facts) wanted() (out clusterapi.Positions, short string) {
	out = clusterapi.Positions{}
	for _, p := range collect.SortedKeys(f.Source) {
		at := f.Source[p]
		if !f.hasPartition(p) {
			continue // left from a deleted topic
		}
		n := f.Partitions[p]
		has, exists := f.Target[p]
		switch {
		case n.Err != nil || n.TargetLog.Topic == nil:
			short = fmt.Sprintf("partition %d is not available on both clusters", p)
			if exists {
				out[p] = has
			}
			continue
		case n.Target.End < min(at.Offset, n.Source.End):
			short = fmt.Sprintf("partition %d is at offset %d, but the copy ends at %d", p, at.Offset, n.Target.End)
		case exists && f.effective(p, has.Offset) == f.effective(p, at.Offset):
			at.Offset = has.Offset
		}
		out[p] = clusterapi.Position{Offset: min(at.Offset, n.Target.End), Metadata: at.Metadata}
	}
	return out, short
}

// Advanced returns a partition in which the source's position is not the one that was handed over.
func (f Facts) Advanced() (partition int32, ok bool) {
	for _, p := range collect.SortedKeys(f.Source) {
		same := func(other clusterapi.Positions) bool {
			at, ok := other[p]
			return ok && f.effective(p, at.Offset) == f.effective(p, f.Source[p].Offset)
		}
		handed := f.Moved && same(f.Record.Source) || len(f.Record.Written) > 0 && same(f.Record.Written[0])
		if !handed && (f.Moved || !same(f.Target)) {
			return p, true
		}
	}
	return 0, false
}

// Decision is the state after a write, if there is one.
type Decision struct {
	State  itemstate.State
	Reason string
	// Follow means that the target takes want. Invariant: the link owns the positions, and they have not moved.
	Follow bool
	Want   clusterapi.Positions
}

func (f Facts) Decide() Decision {
	if f.Moved || !f.Owned() {
		switch p, advanced := f.Advanced(); {
		case advanced && f.Moved:
			return Decision{State: itemstate.Failed,
				Reason: "it committed on the source after the cutover: " + f.Compare(p)}
		case advanced:
			return Decision{State: itemstate.Failed, Reason: "it is in use on both clusters: " + f.Compare(p) +
				"; stop and delete the group on the target to copy it again"}
		case !f.Moved && len(f.Source) > 0:
			return Decision{State: itemstate.Changed, Reason: "it is in use on the target, which keeps its offsets"}
		}
		return Decision{State: itemstate.Copied}
	}
	d := Decision{State: itemstate.Copied, Follow: true}
	d.Want, d.Reason = f.wanted()
	if d.Reason != "" {
		d.State = itemstate.Pending
	}
	for _, p := range collect.SortedKeys(d.Want) {
		if n := f.Partitions[p]; n.Err == nil && d.State == itemstate.Copied && f.Source[p].Offset > n.Source.End {
			d.State = itemstate.Changed
			d.Reason = fmt.Sprintf("partition %d is at offset %d, beyond the end of the log; "+
				"it resumes at %d", p, f.Source[p].Offset, d.Want[p].Offset)
		}
		if n := f.Partitions[p]; n.Err == nil && max(f.Source[p].Offset, n.Source.Start) < n.Target.Start {
			d.State = itemstate.Failed
			d.Reason = fmt.Sprintf("partition %d is at offset %d, but the copy starts at %d; "+
				"raise the source's retention and delete the copy", p, f.Source[p].Offset, n.Target.Start)
		}
	}
	return d
}

func (f Facts) Compare(p int32) string {
	show := func(all clusterapi.Positions) string {
		if at, ok := all[p]; ok {
			return fmt.Sprint("offset ", at.Offset)
		}
		return "no offset"
	}
	return fmt.Sprintf("partition %d has %s on the source, %s on the target", p, show(f.Source), show(f.Target))
}

// Difference describes the first partition in which the target lacks the wanted position.
func (f Facts) Difference(want clusterapi.Positions) string {
	for _, p := range collect.Union(collect.SortedKeys(want), collect.SortedKeys(f.Target)) {
		has, exists := f.Target[p]
		if at, wanted := want[p]; at.Offset != has.Offset || exists != wanted {
			return f.Compare(p)
		}
	}
	if !maps.Equal(want, f.Target) {
		return "the metadata of its offsets differs"
	}
	return ""
}
