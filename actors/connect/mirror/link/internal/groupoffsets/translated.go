package groupoffsets

import (
	"fmt"
	"maps"

	"github.com/troupe-broker/troupe/actors/connect/mirror/link/internal/clusterapi"
	"github.com/troupe-broker/troupe/actors/connect/mirror/link/internal/collect"
	"github.com/troupe-broker/troupe/actors/connect/mirror/link/internal/itemstate"
	"github.com/troupe-broker/troupe/actors/connect/mirror/link/internal/logpair"
)

// TranslatedFacts is one group in one topic of a Translated link.
type TranslatedFacts struct {
	Facts
	Translated  clusterapi.Positions // of the source's positions, as far as they are known
	MirrorMaker bool
}

// ours reports whether the link wrote the target's positions.
func (f TranslatedFacts) ours() bool {
	onTarget := f.Facts
	onTarget.Source, onTarget.Partitions = f.Translated, nil
	for _, n := range f.Partitions {
		onTarget.Partitions = append(onTarget.Partitions, &logpair.Logs{Source: n.Target, Target: n.Target})
	}
	return onTarget.Owned()
}

// Decide sets want, and follow if the link owns the result.
func (f TranslatedFacts) Decide() Decision {
	if !f.ours() {
		return f.inUse()
	}
	d := Decision{State: itemstate.Copied, Follow: true, Want: clusterapi.Positions{}}
	for _, p := range collect.SortedKeys(f.Source) {
		if !f.hasPartition(p) {
			continue // left from a deleted topic
		}
		has, exists := f.Target[p]
		at, known := f.Translated[p]
		rewound := f.Source[p].Offset < f.Record.Source[p].Offset
		switch n := f.Partitions[p]; {
		case rewound && n.Err != nil: // the record stays, so that the rewind is seen again
			return Decision{State: itemstate.Pending, Reason: n.Err.Error(), Want: f.Target}
		case rewound && !known:
			at = clusterapi.Position{Offset: n.Target.Start, Metadata: f.Source[p].Metadata}
		case !known && exists && f.Source[p] == f.Record.Source[p]:
			at = has
		case !known:
			d.State = itemstate.Pending
			d.Reason = fmt.Sprintf("partition %d: no offset sync covers offset %d", p, f.Source[p].Offset)
			at = has
			if !exists {
				continue
			}
		case exists && !rewound: // the same offset is translated less precisely as it ages
			at.Offset = max(at.Offset, has.Offset)
		}
		d.Want[p] = at
	}
	return d
}

// inUse decides for a group that has members or its own commits on the target.
func (f TranslatedFacts) inUse() Decision {
	d := Decision{State: itemstate.Changed, Reason: "it is in use on the target, which keeps its offsets"}
	d.Want = clusterapi.Positions{}
	maps.Copy(d.Want, f.Target)
	for _, p := range collect.SortedKeys(f.Translated) {
		has, exists := f.Target[p]
		switch seen, handed := f.Record.Source[p]; {
		case exists && has.Offset >= f.Translated[p].Offset:
		case f.MirrorMaker && !f.Active:
			d.Want[p] = f.Translated[p]
		case !handed || seen.Offset != f.Source[p].Offset:
			d.State = itemstate.Pending
			d.Reason = fmt.Sprintf("it is in use on the target, but further on the source in partition %d; "+
				"stop and delete the group on the target to copy it again", p)
		}
	}
	if len(f.Source) == 0 {
		d.State = itemstate.Copied
	}
	return d
}
