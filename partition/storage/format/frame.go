package format

import (
	"encoding/binary"
	"errors"
	"hash/crc32"

	"github.com/troupe-broker/troupe/actors/protocol"
)

// Frame is one write of the flush journal, which many logs share. Integers are big-endian:
//
//	 0  4  magic
//	 4  4  CRC-32C of everything from byte 8 to the end of the entries
//	 8  8  epoch     of this filling of the file; larger than all before
//	16  4  sequence  from 0
//	20  4  entries
//	24  4  length    of the entries, bytes
//	28  4  zero
//
// and an entry for each log:
//
//	 0 16  topic id
//	16  4  partition
//	20  4  lowered
//	24  8  from
//	32  4  length
//	36     batches
type Frame struct {
	Epoch        uint64
	Seq, Entries uint32
	Body         []byte // the entries
}

// Sizes in bytes.
const (
	FrameHeaderSize = 32
	FrameEntrySize  = 36 // without its batches

	frameMagic = 0x74726a31 // "trj1"
)

// JournalEntry is what one frame holds of one log: the bytes that it appended at the end of a segment.
type JournalEntry struct {
	Partition protocol.TopicPartition
	// From is the end of the log before the bytes; nothing is there to be added if the log ends below it.
	From int64
	// Lowered is that of the log's Position: what was written down before a truncation does not count.
	Lowered uint32
	// Bytes are whole batches.
	Bytes []byte
}

// AppendFrameHeader begins a frame; what follows is its entries, and then SealFrame.
func AppendFrameHeader(b []byte, epoch uint64, seq uint32) []byte {
	b = binary.BigEndian.AppendUint32(b, frameMagic)
	b = binary.BigEndian.AppendUint32(b, 0)
	b = binary.BigEndian.AppendUint64(b, epoch)
	b = binary.BigEndian.AppendUint32(b, seq)
	return append(b, make([]byte, FrameHeaderSize-20)...)
}

// AppendFrameEntry begins an entry; size bytes of batches follow it. Bytes of e do not matter.
func AppendFrameEntry(b []byte, e *JournalEntry, size int) []byte {
	b = append(b, e.Partition.Topic[:]...)
	b = binary.BigEndian.AppendUint32(b, uint32(e.Partition.Partition))
	b = binary.BigEndian.AppendUint32(b, e.Lowered)
	b = binary.BigEndian.AppendUint64(b, uint64(e.From))
	return binary.BigEndian.AppendUint32(b, uint32(size))
}

// SealFrame completes the frame that b is.
func SealFrame(b []byte, entries int) {
	binary.BigEndian.PutUint32(b[20:], uint32(entries))
	binary.BigEndian.PutUint32(b[24:], uint32(len(b)-FrameHeaderSize))
	binary.BigEndian.PutUint32(b[4:], crc32.Checksum(b[8:], castagnoli))
}

// ParseFrame reads the frame at the beginning of b, which is FrameHeaderSize bytes or more; ok is false if none is there that is whole.
func ParseFrame(b []byte) (f Frame, ok bool) {
	if binary.BigEndian.Uint32(b) != frameMagic {
		return f, false
	}
	length := int64(binary.BigEndian.Uint32(b[24:]))
	if FrameHeaderSize+length > int64(len(b)) {
		return f, false
	}
	whole := b[:FrameHeaderSize+length]
	f = Frame{binary.BigEndian.Uint64(b[8:]), binary.BigEndian.Uint32(b[16:]), binary.BigEndian.Uint32(b[20:]), whole[FrameHeaderSize:]}
	return f, crc32.Checksum(whole[8:], castagnoli) == binary.BigEndian.Uint32(b[4:])
}

// HasFrameMagic reports whether b begins like a frame.
func HasFrameMagic(b []byte) bool { return len(b) >= 4 && binary.BigEndian.Uint32(b) == frameMagic }

// LaterFrame reports whether b begins with a frame of a later version than this one reads: the last byte of the magic is the version.
func LaterFrame(b []byte) bool {
	return len(b) >= 4 && binary.BigEndian.Uint32(b)>>8 == frameMagic>>8 && binary.BigEndian.Uint32(b) > frameMagic
}

// RepairFrameMagic restores the magic at the beginning of b if the rest is an intact frame of this version. The
// checksum of a later version must cover its magic, so that it cannot pass for one.
func RepairFrameMagic(b []byte) {
	if len(b) < FrameHeaderSize || !LaterFrame(b) {
		return
	}
	found := binary.BigEndian.Uint32(b)
	binary.BigEndian.PutUint32(b, frameMagic)
	if _, ok := ParseFrame(b); !ok {
		binary.BigEndian.PutUint32(b, found)
	}
}

// FrameEpoch is the epoch that a header names, 0 if it is none. The frame may be torn.
func FrameEpoch(header []byte) uint64 {
	if binary.BigEndian.Uint32(header) != frameMagic {
		return 0
	}
	return binary.BigEndian.Uint64(header[8:])
}

// Each yields the entries, whose bytes are those of the frame. An error if they do not fill it.
func (f *Frame) Each(yield func(JournalEntry)) error {
	b := f.Body
	for range f.Entries {
		if len(b) < FrameEntrySize {
			return errors.New("an entry is truncated")
		}
		var e JournalEntry
		copy(e.Partition.Topic[:], b)
		e.Partition.Partition = int32(binary.BigEndian.Uint32(b[16:]))
		e.Lowered, e.From = binary.BigEndian.Uint32(b[20:]), int64(binary.BigEndian.Uint64(b[24:]))
		size := int64(binary.BigEndian.Uint32(b[32:]))
		if b = b[FrameEntrySize:]; size > int64(len(b)) {
			return errors.New("an entry is longer than its frame")
		}
		e.Bytes, b = b[:size:size], b[size:]
		yield(e)
	}
	return nil
}
