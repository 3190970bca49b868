package tiering

import (
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"slices"

	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/actors/record"
	"github.com/troupe-broker/troupe/partition/storage/format"
)

// A chunk is record batches as in a segment file, then aborted transactions as in a .txnindex file, then a footer:
//
//	 0 16  topic ID
//	16  4  partition
//	20  8  base offset
//	28  8  end offset, exclusive
//	36  4  bytes of the batches
//	40  4  number of aborted transactions
//	44  4  "TRC" and the format version
//
// The footer lets a reader without the catalog take an object apart from its end.
const (
	FooterSize = 48
	chunkMagic = "TRC\x01"
	// ObjectBytesMax bounds a chunk and a page.
	ObjectBytesMax = 1 << 30
)

// ErrCorrupt marks an object that is not what the catalog says, or cannot be parsed.
var ErrCorrupt = errors.New("corrupt object")

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// Chunk is the records of one partition in [Base, End).
type Chunk struct {
	Base, End int64
	Batches   []byte
	// Aborted lists every aborted transaction with a record or its marker in Batches, wherever the rest of it is.
	Aborted []format.AbortedTxn
}

// Each yields the batches, which must be whole.
func (c Chunk) Each(yield func(position int, b record.Batch) bool) {
	for at := 0; at < len(c.Batches); {
		b := record.Batch(c.Batches[at:])
		if b = b[:b.Length()]; !yield(at, b) {
			return
		}
		at += len(b)
	}
}

// Between returns the batches with an offset in [from, to), as a view.
func (c Chunk) Between(from, to int64) []byte {
	begin, end := len(c.Batches), len(c.Batches)
	for at, b := range c.Each {
		if b.BaseOffset() >= to {
			end = at
			break
		}
		if b.NextOffset() > from {
			begin = min(begin, at)
		}
	}
	return c.Batches[min(begin, end):end]
}

// Append adds the chunk that follows c.
func (c *Chunk) Append(next Chunk) {
	c.End = next.End
	c.Batches = append(c.Batches, next.Batches...)
	c.AddAborted(next.Aborted)
}

// AddAborted adds transactions that c may already have.
func (c *Chunk) AddAborted(more []format.AbortedTxn) {
	all := slices.Concat(c.Aborted, more)
	slices.SortFunc(all, func(a, b format.AbortedTxn) int {
		return cmp.Or(cmp.Compare(a.LastOffset, b.LastOffset), cmp.Compare(a.FirstOffset, b.FirstOffset))
	})
	c.Aborted = slices.CompactFunc(all, func(a, b format.AbortedTxn) bool { return a.LastOffset == b.LastOffset })
}

// Encode returns the stored form, which continues Batches in place if there is room, and its extent without an object.
func (c Chunk) Encode(tp protocol.TopicPartition, now int64) ([]byte, Extent) {
	bytes := int64(len(c.Batches))
	e := Extent{Base: c.Base, End: c.End, Bytes: bytes, Dirty: bytes, DirtySince: now, MaxTimestamp: -1, Uploaded: now}
	for _, b := range c.Each {
		if b.NumRecords() > 0 {
			e.MaxTimestamp = max(e.MaxTimestamp, b.MaxTimestamp())
		}
	}
	out := c.Batches
	for _, t := range c.Aborted {
		out = t.AppendTo(out)
	}
	be := binary.BigEndian
	out = be.AppendUint32(append(out, tp.Topic[:]...), uint32(tp.Partition))
	out = be.AppendUint64(be.AppendUint64(out, uint64(c.Base)), uint64(c.End))
	out = be.AppendUint32(be.AppendUint32(out, uint32(bytes)), uint32(len(c.Aborted)))
	out = append(out, chunkMagic...)
	return out, e.Of(out)
}

// Of returns the extent with the size and the checksum of some data.
func (e Extent) Of(data []byte) Extent {
	e.Size = int32(len(data))
	e.CRC = crc32.Checksum(data, castagnoli)
	return e
}

// DecodeChunk checks the bytes of an extent and returns its records, as a view of data. Errors wrap ErrCorrupt.
func DecodeChunk(tp protocol.TopicPartition, e Extent, data []byte) (Chunk, error) {
	if err := e.Verify(data); err != nil {
		return Chunk{}, err
	}
	of, c, size, err := LastChunk(data)
	if err != nil {
		return Chunk{}, err
	}
	if _, tp = e.origin(tp); of != tp || c.Base != e.Base || c.End < e.End || size != len(data) {
		return Chunk{}, fmt.Errorf("%w: it has offsets [%d, %d) of %v", ErrCorrupt, c.Base, c.End, of)
	}
	c.End = e.End
	c.amend(e.aborted())
	for at, b := range c.Each {
		if b.BaseOffset() >= e.End {
			c.Batches = c.Batches[:at]
			break
		}
	}
	return c, nil
}

// Verify checks that data has the extent's size and checksum. The error wraps ErrCorrupt.
func (e Extent) Verify(data []byte) error {
	if sum := crc32.Checksum(data, castagnoli); len(data) != int(e.Size) || sum != e.CRC {
		return fmt.Errorf("%w: %d bytes with CRC %08x, expected %d with %08x",
			ErrCorrupt, len(data), sum, e.Size, e.CRC)
	}
	return nil
}

// LastChunk parses the chunk with which data ends, and returns its stored size. It does not check the batches' CRCs.
func LastChunk(data []byte) (tp protocol.TopicPartition, c Chunk, size int, err error) {
	if len(data) < FooterSize || string(data[len(data)-len(chunkMagic):]) != chunkMagic {
		if n := len(data); n >= FooterSize && string(data[n-4:n-1]) == chunkMagic[:3] && data[n-1] > FormatVersion {
			return tp, c, 0, errLaterFormat(int(data[n-1]))
		}
		return tp, c, 0, fmt.Errorf("%w: no chunk footer of format version 1", ErrCorrupt)
	}
	be, footer := binary.BigEndian, data[len(data)-FooterSize:]
	tp = protocol.TopicPartition{Topic: protocol.TopicID(footer), Partition: int32(be.Uint32(footer[16:]))}
	c.Base = int64(be.Uint64(footer[20:]))
	c.End = int64(be.Uint64(footer[28:]))
	bytes, count := int64(be.Uint32(footer[36:])), int64(be.Uint32(footer[40:]))
	total := bytes + count*format.AbortedSize + FooterSize
	if total > int64(len(data)) {
		return tp, c, 0, fmt.Errorf("%w: its footer claims %d of %d bytes", ErrCorrupt, total, len(data))
	}
	data = data[int64(len(data))-total:]
	c.Batches = data[:bytes:bytes]
	for i := range count {
		t, err := format.ParseAborted(data[bytes+i*format.AbortedSize:])
		if err != nil {
			return tp, c, 0, fmt.Errorf("%w: aborted transaction %d: %w", ErrCorrupt, i, err)
		}
		c.Aborted = append(c.Aborted, t)
	}
	return tp, c, int(total), c.checkOrder()
}

func (c Chunk) checkOrder() error {
	next := int64(0)
	for rest := c.Batches; len(rest) > 0; {
		size, err := record.Peek(rest)
		if err != nil {
			return fmt.Errorf("%w: the batch after offset %d: %w", ErrCorrupt, next, err)
		}
		b := record.Batch(rest)
		if b.BaseOffset() < next || b.LastOffsetDelta() < 0 || b.NextOffset() <= c.Base || b.NextOffset() > c.End {
			return fmt.Errorf("%w: a batch begins at offset %d after %d", ErrCorrupt, b.BaseOffset(), next)
		}
		next, rest = b.NextOffset(), rest[size:]
	}
	return nil
}
