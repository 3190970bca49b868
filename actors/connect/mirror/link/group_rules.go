package link

import (
	"fmt"
	"maps"
	"slices"
)

// positionRecord is what the link knows of one group in one topic.
type positionRecord struct {
	TopicID string      `json:"topic_id"` // of the copy; the record is void for another
	Share   bool        `json:"share,omitempty"`
	Source  positions   `json:"source,omitempty"`  // as last seen, for a failover
	Written []positions `json:"written,omitempty"` // the target's positions, then those of an unconfirmed write
	InUse   bool        `json:"in_use,omitempty"`  // the group was seen with members on the target
}

// positionFacts is one group in one topic, on both clusters.
type positionFacts struct {
	source, target positions
	record         positionRecord
	lanes          []*logPair // by partition
	active         bool       // the group has members on the target
	moved          bool       // the group or the topic was cut over
}

// owned reports whether the link wrote the target's positions. Without a record, it adopts those that are not ahead
// of the source, because older mirrors recorded nothing.
func (f positionFacts) owned() bool {
	for p, at := range f.target {
		wrote := func(w positions) bool {
			one, ok := w[p]
			return ok && f.effective(p, one.Offset) == f.effective(p, at.Offset)
		}
		source, known := f.source[p]
		adopted := f.record.Written == nil && known && at.Offset <= source.Offset
		if !adopted && !slices.ContainsFunc(f.record.Written, wrote) {
			return false
		}
	}
	return !f.active && (!f.record.InUse || len(f.target) == 0)
}

// effective accounts for retention, which advances the start offset of a share-partition.
func (f positionFacts) effective(p int32, offset int64) int64 {
	if f.record.Share && int(p) < len(f.lanes) {
		return max(offset, f.lanes[p].source.start, f.lanes[p].target.start)
	}
	return offset
}

// wanted returns the source's positions, limited to the end of the copy, where a consumer would otherwise be reset.
// short says why they are not final.
func (f positionFacts) wanted() (out positions, short string) {
	out = positions{}
	for _, p := range sortedKeys(f.source) {
		at := f.source[p]
		if int(p) >= len(f.lanes) {
			continue // left from a deleted topic
		}
		n := f.lanes[p]
		has, exists := f.target[p]
		switch {
		case n.err != nil || n.to.topic == nil:
			short = fmt.Sprintf("partition %d is not available on both clusters", p)
			if exists {
				out[p] = has
			}
			continue
		case n.target.end < min(at.Offset, n.source.end):
			short = fmt.Sprintf("partition %d is at offset %d, but the copy ends at %d", p, at.Offset, n.target.end)
		case exists && f.effective(p, has.Offset) == f.effective(p, at.Offset):
			at.Offset = has.Offset
		}
		out[p] = position{min(at.Offset, n.target.end), at.Metadata}
	}
	return out, short
}

// advanced returns a partition in which the source's position is not the one that was handed over.
func (f positionFacts) advanced() (partition int32, ok bool) {
	for _, p := range sortedKeys(f.source) {
		same := func(other positions) bool {
			at, ok := other[p]
			return ok && f.effective(p, at.Offset) == f.effective(p, f.source[p].Offset)
		}
		handed := f.moved && same(f.record.Source) || len(f.record.Written) > 0 && same(f.record.Written[0])
		if !handed && (f.moved || !same(f.target)) {
			return p, true
		}
	}
	return 0, false
}

// positionDecision is the state after a write, if there is one.
type positionDecision struct {
	state  State
	reason string
	// follow means that the target takes want. Invariant: the link owns the positions, and they have not moved.
	follow bool
	want   positions
}

func (f positionFacts) decide() positionDecision {
	if f.moved || !f.owned() {
		switch p, advanced := f.advanced(); {
		case advanced && f.moved:
			return positionDecision{state: Failed,
				reason: "it committed on the source after the cutover: " + f.compare(p)}
		case advanced:
			return positionDecision{state: Failed, reason: "it is in use on both clusters: " + f.compare(p) +
				"; stop and delete the group on the target to copy it again"}
		case !f.moved && len(f.source) > 0:
			return positionDecision{state: Changed, reason: "it is in use on the target, which keeps its offsets"}
		}
		return positionDecision{state: Copied}
	}
	d := positionDecision{state: Copied, follow: true}
	d.want, d.reason = f.wanted()
	if d.reason != "" {
		d.state = Pending
	}
	for _, p := range sortedKeys(d.want) {
		if n := f.lanes[p]; n.err == nil && d.state == Copied && f.source[p].Offset > n.source.end {
			d.state, d.reason = Changed, fmt.Sprintf("partition %d is at offset %d, beyond the end of the log; "+
				"it resumes at %d", p, f.source[p].Offset, d.want[p].Offset)
		}
		if n := f.lanes[p]; n.err == nil && max(f.source[p].Offset, n.source.start) < n.target.start {
			d.state, d.reason = Failed, fmt.Sprintf("partition %d is at offset %d, but the copy starts at %d; "+
				"raise the source's retention and delete the copy", p, f.source[p].Offset, n.target.start)
		}
	}
	return d
}

// furthest returns want with the target's positions where those are further, or are the only ones.
func (f positionFacts) furthest(want positions) positions {
	out := positions{}
	maps.Copy(out, want)
	for p, has := range f.target {
		if at, ok := want[p]; !ok || at.Offset < has.Offset {
			out[p] = has
		}
	}
	return out
}

func (f positionFacts) compare(p int32) string {
	show := func(all positions) string {
		if at, ok := all[p]; ok {
			return fmt.Sprint("offset ", at.Offset)
		}
		return "no offset"
	}
	return fmt.Sprintf("partition %d has %s on the source, %s on the target", p, show(f.source), show(f.target))
}

// difference describes the first partition in which the target lacks the wanted position.
func (f positionFacts) difference(want positions) string {
	for _, p := range union(sortedKeys(want), sortedKeys(f.target)) {
		has, exists := f.target[p]
		if at, wanted := want[p]; at.Offset != has.Offset || exists != wanted {
			return f.compare(p)
		}
	}
	if !maps.Equal(want, f.target) {
		return "the metadata of its offsets differs"
	}
	return ""
}
