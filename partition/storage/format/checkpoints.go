package format

import (
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"strconv"
	"strings"

	"github.com/troupe-broker/troupe/actors/protocol"
)

// Position is a place in the log below which everything is durable: recovery scans from here on.
type Position struct {
	// Offset is the first offset that is not covered.
	Offset int64
	// Start is the log start. What may still be there below it was dropped, and need not be whole.
	Start int64
	// Segment is the base offset of the segment that Offset is in or would be appended to, and Bytes its position in that file.
	Segment int64
	Bytes   int64
	// MaxTimestamp is the largest timestamp in that segment below Bytes (-1: none), and MaxOffset the last offset of the batch.
	MaxTimestamp int64
	MaxOffset    int64
	// Epoch is the newest leader epoch below Offset (-1: none); the epoch checkpoint knows at least this one.
	Epoch int32
	// Indexes and Times count the entries of the segment's two index files; those of a clean shutdown are complete.
	Indexes, Times int32
	// Aborted counts the entries of its .txnindex.
	Aborted int32
	// Lowered counts how often the log was truncated below a position it had given out. A position with a smaller count than the
	// log's own lowered-position file is superseded by that file.
	Lowered uint32
}

// PartitionOffset is a line of a Kafka offset checkpoint.
type PartitionOffset struct {
	Partition protocol.TopicPartition
	Offset    int64
}

// EncodeOffsets is an offset checkpoint of a log directory in Kafka's format: version 0, the number of entries, then topic (its
// id in text here), partition and offset a line. Source: CheckpointFile, OffsetCheckpointFile.
func EncodeOffsets(entries []PartitionOffset) []byte {
	b := append(make([]byte, 0, 16+48*len(entries)), "0\n"...)
	b = strconv.AppendInt(b, int64(len(entries)), 10)
	b = append(b, '\n')
	for _, e := range entries {
		b = append(b, e.Partition.Topic.String()...)
		b = append(b, ' ')
		b = strconv.AppendInt(b, int64(e.Partition.Partition), 10)
		b = append(b, ' ')
		b = strconv.AppendInt(b, e.Offset, 10)
		b = append(b, '\n')
	}
	return b
}

// ParseOffsets reads what EncodeOffsets wrote.
func ParseOffsets(text string) (out []PartitionOffset, err error) {
	return out, eachOffset(text, func(log string, offset int64) bool {
		tp, ok := protocol.ParseTopicPartition(log)
		out = append(out, PartitionOffset{tp, offset})
		return ok
	})
}

// ParseNamedOffsets reads an offset checkpoint of Apache Kafka, where topics have their names: offsets by the directory of the log, NAME-PARTITION.
func ParseNamedOffsets(text string) (map[string]int64, error) {
	out := map[string]int64{}
	return out, eachOffset(text, func(log string, offset int64) bool {
		out[log] = offset
		return true
	})
}

// eachOffset calls f for every entry of a checkpoint, with topic-partition and the offset. An error if the text does not hold together or f says no.
func eachOffset(text string, f func(log string, offset int64) bool) error {
	lines := strings.Split(strings.TrimSuffix(text, "\n"), "\n")
	if len(lines) < 2 || lines[0] != "0" {
		return errors.New("version is not 0")
	}
	if n, err := strconv.Atoi(lines[1]); err != nil || n != len(lines)-2 {
		return fmt.Errorf("found %d entries, but the header says %q", len(lines)-2, lines[1])
	}
	for _, line := range lines[2:] {
		log, text, ok := cutLast(line, " ")
		topic, partition, ok2 := cutLast(log, " ")
		offset, err := strconv.ParseInt(text, 10, 64)
		if !ok || !ok2 || err != nil || offset < 0 || !f(topic+"-"+partition, offset) {
			return fmt.Errorf("entry %q", line)
		}
	}
	return nil
}

func cutLast(s, sep string) (before, after string, found bool) {
	i := strings.LastIndex(s, sep)
	if i < 0 {
		return s, "", false
	}
	return s[:i], s[i+len(sep):], true
}

// PartitionPosition is an entry of the positions checkpoint.
type PartitionPosition struct {
	Partition protocol.TopicPartition
	Position  Position
}

const (
	positionsMagic     = "troupe positions\x00\x01" // the last byte is the version
	positionSize       = 16 + 4 + 6*8 + 5*4
	positionsHeadSize  = len(positionsMagic) + 4
	positionsTrailSize = 4
)

// EncodePositions is the positions checkpoint of a log directory.
func EncodePositions(entries []PartitionPosition) []byte {
	b := make([]byte, 0, positionsHeadSize+len(entries)*positionSize+positionsTrailSize)
	b = append(b, positionsMagic...)
	b = binary.BigEndian.AppendUint32(b, uint32(len(entries)))
	for i := range entries {
		b = entries[i].appendTo(b)
	}
	return binary.BigEndian.AppendUint32(b, crc32.Checksum(b, castagnoli))
}

func (e *PartitionPosition) appendTo(b []byte) []byte {
	p := &e.Position
	b = append(b, e.Partition.Topic[:]...)
	b = binary.BigEndian.AppendUint32(b, uint32(e.Partition.Partition))
	for _, v := range [...]int64{p.Offset, p.Start, p.Segment, p.Bytes, p.MaxTimestamp, p.MaxOffset} {
		b = binary.BigEndian.AppendUint64(b, uint64(v))
	}
	for _, v := range [...]uint32{uint32(p.Epoch), uint32(p.Indexes), uint32(p.Times), uint32(p.Aborted), p.Lowered} {
		b = binary.BigEndian.AppendUint32(b, v)
	}
	return b
}

// ParsePositions reads what EncodePositions wrote.
func ParsePositions(b []byte) (entries []PartitionPosition, reason string) {
	if len(b) < positionsHeadSize+positionsTrailSize || string(b[:len(positionsMagic)]) != positionsMagic {
		return nil, "not a positions checkpoint of version 1"
	}
	body := b[:len(b)-positionsTrailSize]
	if crc32.Checksum(body, castagnoli) != binary.BigEndian.Uint32(b[len(body):]) {
		return nil, "CRC does not match"
	}
	count := binary.BigEndian.Uint32(body[len(positionsMagic):])
	body = body[positionsHeadSize:]
	if int64(len(body)) != int64(count)*positionSize {
		return nil, fmt.Sprintf("%d bytes for %d entries", len(body), count)
	}
	entries = make([]PartitionPosition, count)
	for i := range entries {
		entries[i].parse(body[i*positionSize:])
	}
	return entries, ""
}

func (e *PartitionPosition) parse(b []byte) {
	p := &e.Position
	copy(e.Partition.Topic[:], b)
	e.Partition.Partition = int32(binary.BigEndian.Uint32(b[16:]))
	b = b[20:]
	for _, v := range [...]*int64{&p.Offset, &p.Start, &p.Segment, &p.Bytes, &p.MaxTimestamp, &p.MaxOffset} {
		*v, b = int64(binary.BigEndian.Uint64(b)), b[8:]
	}
	for _, v := range [...]*int32{&p.Epoch, &p.Indexes, &p.Times, &p.Aborted} {
		*v, b = int32(binary.BigEndian.Uint32(b)), b[4:]
	}
	p.Lowered = binary.BigEndian.Uint32(b)
}

// EncodeLowered is the lowered-position file of a log: version, the position with its count, whether the log is to be emptied, and a
// CRC of the lines before it.
func EncodeLowered(p Position, reset bool) []byte {
	text := fmt.Sprintf("0\n%d %d %d %d %d %d %t\n", p.Lowered, p.Offset, p.Start, p.Segment, p.Bytes, p.Aborted, reset)
	return fmt.Appendf(nil, "%s%08x\n", text, crc32.Checksum([]byte(text), castagnoli))
}

// ParseLowered reads what EncodeLowered wrote.
func ParseLowered(b []byte) (p Position, reset bool, err error) {
	var crc uint32
	p = Position{MaxTimestamp: UnknownTimestamp, Epoch: NoEpoch}
	_, err = fmt.Sscanf(string(b), "0\n%d %d %d %d %d %d %t\n%x\n", &p.Lowered, &p.Offset, &p.Start, &p.Segment, &p.Bytes, &p.Aborted, &reset, &crc)
	if err == nil && string(EncodeLowered(p, reset)) != string(b) {
		err = errors.New("CRC does not match")
	}
	if err == nil && (p.Offset < p.Segment || p.Segment < 0 || p.Bytes < 0 || p.Start < 0 || p.Start > p.Offset) {
		err = errors.New("invalid position")
	}
	return p, reset, err
}
