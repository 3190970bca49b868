package points

import (
	"fmt"
	"slices"

	"github.com/troupe-broker/troupe/actors/invariant"
	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/partition/internal/remote/tiering"
	"github.com/troupe-broker/troupe/partition/storage/format"
)

// Kind says how a topic is backed up and restored.
type Kind string

// The kinds. All but Data are restored by writing their records again, so they stay on the local disks.
const (
	Data Kind = ""
	// Positions say how far consumers or source connectors are. They must not be ahead of the data.
	Positions Kind = "positions"
	// Secret records may have credentials, and are encrypted.
	Secret Kind = "secret"
	// Schemas are those of the registry.
	Schemas Kind = "schemas"
)

// Log is the uploaded records of one partition. It is immutable. Invariant: the extents cover [Start, End).
type Log struct {
	Partition protocol.TopicPartition `json:"-"`
	Topic     string                  `json:"topic"`
	// Stamp is random, and changes with the log.
	Stamp string `json:"stamp"`
	Kind  Kind   `json:"kind,omitempty"`
	// Key is the ID of the key that encrypts the chunks, if any does.
	Key string `json:"key,omitempty"`
	// Began is the ticket with which the log was last started empty.
	Began int64 `json:"began"`
	// Synced is a time at which the log had all committed records, in Unix milliseconds; 0 if it never had.
	Synced int64 `json:"synced,omitempty"`
	// Paused is tiering.Restored.Paused of a partition that still has restored records. A restore adds its own.
	Paused int64 `json:"paused,omitempty"`

	Start   int64             `json:"start"`
	End     int64             `json:"end"` // exclusive
	Last    tiering.LastBatch `json:"last"`
	Epochs  []tiering.Epoch   `json:"epochs,omitempty"`
	Extents []tiering.Extent  `json:"extents,omitempty"`
	// Open are the transactions without a marker below End, by first offset.
	Open []Open `json:"open,omitempty"`
}

// Open is a transaction in one partition.
type Open struct {
	Producer int64 `json:"producer,string"`
	Epoch    int16 `json:"epoch"`
	// First is the offset of its first record, and Next the offset after its last one so far.
	First int64 `json:"first"`
	Next  int64 `json:"next"`
}

// Head returns the log in the form of tiered storage.
func (l *Log) Head() *tiering.Head {
	return &tiering.Head{
		Partition: l.Partition, Topic: l.Topic, Start: l.Start, End: l.End, Last: l.Last, Epochs: l.Epochs,
		Extents: l.Extents,
	}
}

// Bytes is the size of the record batches. It may include some below Start.
func (l *Log) Bytes() int64 { return l.Head().Bytes() }

// Append returns the log with a chunk, and the transactions that end in it. epochs are those of the partition.
func (l Log) Append(e tiering.Extent, s Summary, epochs format.Epochs) (*Log, []Ended) {
	invariant.Check(e.Base == l.End, "%v: a chunk from offset %d follows %d", l.Partition, e.Base, l.End)
	var ended []Ended
	l.Open = slices.Clone(l.Open)
	for _, part := range s.Transactions {
		i := slices.IndexFunc(l.Open, func(o Open) bool { return o.Producer == part.Producer })
		switch hasRecords := part.First < part.Next; {
		case i < 0 && !hasRecords: // the marker ends nothing
			continue
		case i < 0:
			i = len(l.Open)
			l.Open = append(l.Open, part.Open)
		case hasRecords:
			l.Open[i].Epoch, l.Open[i].Next = part.Epoch, part.Next
		}
		if part.Marker < 0 {
			continue
		}
		part.Open = l.Open[i]
		l.Open = slices.Delete(l.Open, i, i+1)
		ended = append(ended, part)
		if !part.Commit && part.First < e.Base {
			l.Extents = tiering.Abort(l.Extents, part.aborted())
		}
	}
	all := l.Head().Continue(l.End, epochs)
	l.Extents = append(slices.Clip(l.Extents), e)
	l.End = e.End
	l.Last = s.Last
	if l.Last.Epoch == format.NoEpoch {
		l.Last.Epoch = all.At(l.End - 1)
	}
	l.setEpochs(all)
	return &l, ended
}

func (l *Log) setEpochs(all format.Epochs) {
	l.Epochs = nil
	for _, e := range all.From(l.Start).Before(l.End).All() {
		l.Epochs = append(l.Epochs, tiering.Epoch{Epoch: e.Epoch, Offset: e.StartOffset})
	}
}

// From returns the log without the records below an offset, which must be below its end.
func (l Log) From(start int64) *Log {
	invariant.Check(start < l.End, "%v: start offset %d, end %d", l.Partition, start, l.End)
	l.Start = max(l.Start, start)
	l.Extents = l.Extents[tiering.Find(l.Extents, l.Start):]
	l.setEpochs(l.Head().LeaderEpochs())
	return &l
}

// Replace returns the log with other extents for the same offsets as some of its own.
func (l Log) Replace(old, with []tiering.Extent) *Log {
	from := tiering.Find(l.Extents, old[0].Base)
	invariant.Check(slices.Equal(l.Extents[from:from+len(old)], old), "%v: the extents have changed", l.Partition)
	l.Extents = slices.Concat(l.Extents[:from], with, l.Extents[from+len(old):])
	return l.From(l.Start)
}

// Encode returns the stored form of a chunk of the log, and its extent without an object.
func (l *Log) Encode(c tiering.Chunk, keys Keys, now int64) ([]byte, tiering.Extent) {
	data, e := c.Encode(l.Partition, now)
	if l.Key == "" {
		return data, e
	}
	data = keys.Using(l.Key).Seal(data)
	return data, e.Of(data)
}

// Decode checks the bytes of one of the log's chunks, and returns its records.
func (l *Log) Decode(e tiering.Extent, data []byte, keys Keys) (c tiering.Chunk, err error) {
	if l.Key != "" {
		if err = e.Verify(data); err == nil {
			data, err = keys.Open(data)
		}
		if err != nil {
			return c, err
		}
		e = e.Of(data)
	}
	return tiering.DecodeChunk(l.Partition, e, data)
}

func (l *Log) check() error {
	if err := l.Head().Check(); err != nil {
		return err
	}
	if !slices.Contains([]Kind{Data, Positions, Secret, Schemas}, l.Kind) {
		return fmt.Errorf("unknown kind %q", l.Kind)
	}
	for _, o := range l.Open {
		if o.First < 0 || o.First >= o.Next || o.Next > l.End {
			return fmt.Errorf("a transaction has the offsets [%d, %d)", o.First, o.Next)
		}
	}
	return nil
}
