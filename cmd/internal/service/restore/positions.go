package restore

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/actors/record"
	"github.com/troupe-broker/troupe/group/offsets"
	"github.com/troupe-broker/troupe/group/share"
	"github.com/troupe-broker/troupe/partition/backup"
)

// logsAtOnce bounds the partitions whose records are read into memory at once.
const logsAtOnce = 8

// Reads is backup.Config.Reads.
func Reads(b record.Batch) (reads []backup.Read) {
	_ = b.Each(&record.Decoder{}, func(r record.Record) error { // the coordinator skips what it cannot read, too
		if k, v, err := offsets.Parse(r.Key, r.Value); err == nil {
			reads = append(reads, backup.Read{Topic: strings.Clone(k.Topic), Partition: k.Partition, Offset: v.Offset})
		}
		return nil
	})
	return reads
}

// Group is the positions of one: offsets, or for a share group its states.
type Group struct {
	ID      string
	Offsets []protocol.CommitOffset
	Shares  []protocol.ShareState
}

// Groups returns the positions as they are stored in the restore point, in the order of the groups.
func (s *Source) Groups(then func([]Group, error)) {
	logs, groups := s.Partitions(protocol.OffsetsTopic), map[string]*Group{}
	of := func(id string) *Group {
		if groups[id] == nil {
			groups[id] = &Group{ID: id}
		}
		return groups[id]
	}
	backup.Each(len(logs), logsAtOnce, func(i int, done func(error)) {
		s.read(logs[i], true, func(records []record.Record, err error) {
			for _, r := range records {
				if err == nil && r.Value != nil {
					err = addPosition(r, of)
				}
			}
			done(err)
		})
	}, func(err error) {
		var out []Group
		for _, id := range slices.Sorted(maps.Keys(groups)) {
			out = append(out, *groups[id])
		}
		then(out, err)
	})
}

func addPosition(r record.Record, of func(id string) *Group) error {
	id, state, err := share.ParseState(r.Key, r.Value)
	if state != nil {
		of(id).Shares = append(of(id).Shares, *state)
	} else if offsets.IsKey(r.Key) {
		var k offsets.Key
		var v offsets.Value
		if k, v, err = offsets.Parse(r.Key, r.Value); err == nil {
			of(k.Group).Offsets = append(of(k.Group).Offsets, protocol.CommitOffset{
				Topic: k.Topic, TopicID: v.TopicID, Partition: k.Partition, Offset: v.Offset,
				LeaderEpoch: v.LeaderEpoch, Metadata: v.Metadata,
			})
		}
	}
	if err != nil {
		return permanent{fmt.Errorf("the record at offset %d of %s: %w", r.Offset, protocol.OffsetsTopic, err)}
	}
	return nil
}

// target is a restored topic with its ID in this cluster.
type target struct {
	selection
	id protocol.TopicID
}

// positionsIn returns the positions in some topics, under their new names and IDs. None is beyond its log's end.
func positionsIn(groups []Group, targets []target) (out []Group) {
	byName, byID := map[string]target{}, map[protocol.TopicID]target{}
	for _, t := range targets {
		if !t.renumbered() {
			byName[t.Name] = t
			byID[t.selection.id()] = t
		}
	}
	for _, g := range groups {
		kept := Group{ID: g.ID}
		for _, o := range g.Offsets {
			t, ok := byName[o.Topic]
			if !ok || int(o.Partition) >= len(t.partitions) || !o.TopicID.IsZero() && o.TopicID != t.selection.id() {
				continue
			}
			if end := t.partitions[o.Partition].End; o.Offset > end {
				o.Offset = end
				o.LeaderEpoch = protocol.NoLeaderEpoch
			}
			o.Topic = t.as
			o.TopicID = t.id
			kept.Offsets = append(kept.Offsets, o)
		}
		for _, s := range g.Shares {
			if t, ok := byID[s.Partition.Topic]; ok && int(s.Partition.Partition) < len(t.partitions) {
				s.Partition.Topic = t.id
				kept.Shares = append(kept.Shares, shareBefore(s, t.partitions[s.Partition.Partition].End))
			}
		}
		if len(kept.Offsets)+len(kept.Shares) > 0 {
			out = append(out, kept)
		}
	}
	return out
}

func shareBefore(s protocol.ShareState, end int64) protocol.ShareState {
	s.Start = min(s.Start, end)
	s.Runs = slices.DeleteFunc(slices.Clone(s.Runs), func(r protocol.ShareRun) bool { return r.First >= end })
	if n := len(s.Runs); n > 0 {
		s.Runs[n-1].Last = min(s.Runs[n-1].Last, end-1)
	}
	return s
}
