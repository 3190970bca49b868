package points

import (
	"fmt"
	"maps"
	"slices"

	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/partition/internal/remote/tiering"
	"github.com/troupe-broker/troupe/partition/status"
)

// Header is the part of the catalog that every entry repeats. Times are Unix milliseconds.
type Header struct {
	Sequence int64 `json:"sequence"`
	// ID is random. The next entry names it, so that two histories cannot be mixed.
	ID   string `json:"id"`
	Time int64  `json:"time"`
	// Snapshot is the sequence of the last entry that has every log in full.
	Snapshot int64 `json:"snapshot"`
	// Cluster and Metadata say who may continue the series: that cluster, if its metadata includes that position.
	Cluster  string           `json:"cluster"`
	Metadata tiering.Position `json:"metadata"`
	// Floor is the lowest ticket that a later entry can introduce.
	Floor int64 `json:"floor"`
	// Latest is the last restore point so far, and Oldest the first that has not expired. Both are zero without any.
	Latest Ref `json:"latest"`
	Oldest Ref `json:"oldest"`
	// Settings is the metadata object of Latest.
	Settings Sealed `json:"settings"`
	// These describe the logs, for lists. Bytes is the size of their records.
	Topics     int   `json:"topics"`
	Partitions int   `json:"partitions"`
	Bytes      int64 `json:"bytes"`
	// Damage is what the last audit has found, or nil.
	Damage *Damage `json:"damage,omitempty"`
}

// Ref names a restore point by the sequence of its entry, which is never 0. It has nothing from after Time.
type Ref = status.RestorePoint

// Sealed is an encrypted object.
type Sealed struct {
	Object string `json:"object"` // its key
	Digest string `json:"digest"` // see Keys.Digest
}

// Point makes an entry a restore point.
type Point struct {
	// NextProducerID is above every producer ID that the cluster had used.
	NextProducerID int64 `json:"next_producer_id,string"`
	// LeaderEpoch is the highest that it had used.
	LeaderEpoch protocol.LeaderEpoch `json:"leader_epoch"`
	// Cuts has the partitions that do not simply end with their logs.
	Cuts    map[string]Cut   `json:"cuts,omitempty"`
	Omitted status.Omissions `json:"omitted,omitzero"`
}

// Deleted is a topic that has left the catalog, with the last restore point that has it.
type Deleted struct {
	Topic string `json:"topic"`
	ID    string `json:"id"`
	Last  Ref    `json:"last"`
}

// Entry is one object of a series' log.
type Entry struct {
	Format int `json:"format"`
	Header
	// Previous is the ID of the entry before it.
	Previous string   `json:"previous"`
	Logs     []Change `json:"logs"`
	Removed  []string `json:"removed,omitempty"`
	// Deleted has the new ones, or all in a snapshot.
	Deleted []Deleted `json:"deleted,omitempty"`
	Point   *Point    `json:"point,omitempty"`
}

// Change is a new log. Its extents are Keep of the previous log's, after the first Skip, and then its own.
type Change struct {
	Partition string `json:"partition"`
	Log
	Skip int `json:"skip,omitempty"`
	Keep int `json:"keep,omitempty"`
}

// ChangeOf returns a log as the successor of another, which may be nil.
func ChangeOf(before, l *Log) Change {
	c := Change{Partition: l.Partition.String(), Log: *l}
	if before != nil && len(l.Extents) > 0 {
		c.Skip = tiering.Find(before.Extents, l.Extents[0].Base)
		old := before.Extents[c.Skip:]
		for c.Keep < min(len(old), len(l.Extents)) && old[c.Keep] == l.Extents[c.Keep] {
			c.Keep++
		}
		c.Extents = l.Extents[c.Keep:]
	}
	return c
}

// Catalog is the state of a series after one of its entries. It is immutable.
type Catalog struct {
	Header
	// Point is nil unless that entry is a restore point.
	Point   *Point
	Deleted []Deleted
	logs    map[protocol.TopicPartition]*Log
}

// Log returns that of a partition, or nil.
func (c *Catalog) Log(tp protocol.TopicPartition) *Log { return c.logs[tp] }

// Logs returns all of them, ordered by partition.
func (c *Catalog) Logs() []*Log {
	return slices.SortedFunc(maps.Values(c.logs), func(a, b *Log) int {
		return a.Partition.Compare(b.Partition)
	})
}

// Cut returns where a log ends in the catalog's restore point.
func (c *Catalog) Cut(l *Log) Cut {
	if cut, ok := c.Point.Cuts[l.Partition.String()]; ok {
		return cut
	}
	return Cut{End: l.End, Plain: l.End}
}

// Changed returns the log that a change makes of one in the catalog.
func (c *Catalog) Changed(change Change) (*Log, error) {
	tp, ok := protocol.ParseTopicPartition(change.Partition)
	if !ok {
		return nil, fmt.Errorf("invalid partition %q", change.Partition)
	}
	var old []tiering.Extent
	if was := c.logs[tp]; was != nil {
		old = was.Extents
	}
	if change.Skip < 0 || change.Keep < 0 || change.Skip > len(old) || change.Keep > len(old)-change.Skip {
		return nil, fmt.Errorf("%v keeps %d extents after %d of %d", tp, change.Keep, change.Skip, len(old))
	}
	l := change.Log
	l.Partition = tp
	l.Extents = slices.Concat(old[change.Skip:][:change.Keep], change.Extents)
	if err := l.check(); err != nil {
		return nil, fmt.Errorf("%v: %w", tp, err)
	}
	return &l, nil
}

// Next returns the entry after c that has exactly these logs, in order. It completes the header.
func (c *Catalog) Next(header Header, logs []*Log, point *Point, snapshotEvery int64) *Entry {
	e := &Entry{Format: tiering.FormatVersion, Header: header, Previous: c.ID, Point: point}
	snapshot, stays := header.Sequence-c.Snapshot >= snapshotEvery, map[protocol.TopicPartition]bool{}
	e.Snapshot = c.Snapshot
	if snapshot {
		e.Snapshot = header.Sequence
		e.Deleted = slices.DeleteFunc(slices.Clone(c.Deleted), func(d Deleted) bool {
			return d.Last.Point < header.Oldest.Point
		})
	}
	e.Topics = 0
	e.Partitions = len(logs)
	e.Bytes = 0
	for _, l := range logs {
		e.Bytes += l.Bytes()
		if l.Partition.Partition == 0 {
			e.Topics++
		}
		before := c.logs[l.Partition]
		stays[l.Partition] = true
		if snapshot {
			e.Logs = append(e.Logs, ChangeOf(nil, l))
		} else if before == nil || before.Stamp != l.Stamp {
			e.Logs = append(e.Logs, ChangeOf(before, l))
		}
	}
	for _, l := range c.Logs() {
		if stays[l.Partition] {
			continue
		}
		e.Removed = append(e.Removed, l.Partition.String())
		if l.Partition.Partition == 0 && c.Latest.Point > 0 {
			e.Deleted = append(e.Deleted, Deleted{l.Topic, l.Partition.Topic.String(), c.Latest})
		}
	}
	return e
}

// Encode returns the stored form.
func (e *Entry) Encode() []byte { return tiering.EncodeDocument(e) }

// DecodeEntry parses the object of a sequence.
func DecodeEntry(sequence int64, data []byte) (*Entry, error) {
	e := &Entry{}
	if err := tiering.DecodeDocument(data, tiering.DocumentBytesMax, e, &e.Format); err != nil {
		return nil, err
	}
	ordered := 0 <= e.Snapshot && e.Snapshot <= sequence && 0 <= e.Oldest.Point &&
		e.Oldest.Point <= e.Latest.Point && e.Latest.Point <= sequence
	if e.Sequence != sequence || e.ID == "" || !ordered || sequence > 0 &&
		e.Point != nil != (e.Latest.Point == sequence) {
		return nil, fmt.Errorf("%w: it is not entry %d of a backup", tiering.ErrCorrupt, sequence)
	}
	return e, nil
}

// Apply returns the catalog after some entries. c may be nil if the first is a snapshot.
func Apply(c *Catalog, entries ...*Entry) (*Catalog, error) {
	next := &Catalog{logs: map[protocol.TopicPartition]*Log{}}
	if c != nil {
		next.Header, next.Point, next.Deleted = c.Header, c.Point, c.Deleted
		maps.Copy(next.logs, c.logs)
	}
	for i, e := range entries {
		follows := e.Sequence == next.Sequence+1 && e.Previous == next.ID
		if !follows && (c != nil || i > 0 || e.Snapshot != e.Sequence) {
			return nil, fmt.Errorf("%w: entry %d after %d", tiering.ErrBrokenChain, e.Sequence, next.Sequence)
		}
		if err := next.apply(e); err != nil {
			return nil, fmt.Errorf("%w: %s: %w", tiering.ErrCorrupt, tiering.EntryKey(e.Sequence), err)
		}
	}
	return next, nil
}

func (c *Catalog) apply(e *Entry) error {
	c.Header, c.Point = e.Header, e.Point
	if e.Snapshot == e.Sequence {
		c.Deleted = nil
		clear(c.logs)
	}
	c.Deleted = append(slices.Clip(c.Deleted), e.Deleted...)
	for _, change := range e.Logs {
		l, err := c.Changed(change)
		if err != nil {
			return err
		}
		c.logs[l.Partition] = l
	}
	for _, name := range e.Removed {
		tp, _ := protocol.ParseTopicPartition(name)
		delete(c.logs, tp)
	}
	if e.Point == nil {
		return nil
	}
	for _, name := range slices.Sorted(maps.Keys(e.Point.Cuts)) {
		tp, _ := protocol.ParseTopicPartition(name)
		l, cut := c.logs[tp], e.Point.Cuts[name]
		if l == nil || cut.End < l.Start || cut.End > l.End ||
			slices.ContainsFunc(cut.Open, func(t Ending) bool { return t.First < 0 || t.First >= cut.End }) {
			return fmt.Errorf("the restore point is outside the log of %s", name)
		}
	}
	return nil
}
