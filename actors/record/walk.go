package record

import (
	"encoding/binary"
	"fmt"
)

// walker checks the records of one batch as they pass.
type walker struct {
	base        int64 // timestamp
	window      Window
	keyRequired bool
	inspector   Inspector

	index   int32
	max     int64 // timestamp
	faults  []Fault
	faulted int
	late    bool // a fault is about a timestamp
}

// walk checks every record of b and corrects its maxTimestamp.
func (b Batch) walk(lim *Limits) *Invalid {
	w := walker{base: b.BaseTimestamp(), window: lim.Window, keyRequired: lim.KeyRequired, max: NoTimestamp}
	w.inspector = lim.Inspector
	if w.window == (Window{}) {
		w.window = Window{minTimestamp, maxTimestamp}
	}
	var err *Invalid
	if b.Codec() == None {
		err = w.plain(b.Payload(), b.NumRecords())
	} else {
		err = w.compressed(b, lim)
	}
	if err == nil {
		err = w.verdict()
	}
	if err == nil {
		b.patchMaxTimestamp(w.max)
	}
	return err
}

const (
	minTimestamp = -1 << 63
	maxTimestamp = 1<<63 - 1
)

// plain walks uncompressed records: the hot path.
func (w *walker) plain(p []byte, count int32) *Invalid {
	var f fields
	for {
		if p = w.usual(p, count); w.index == count {
			break
		}
		body, rest, reason := nextRecord(p)
		if reason == "" {
			reason = f.read(body)
		}
		if reason == "" {
			reason = w.record(&f, body)
		}
		if reason != "" {
			return w.refuse(reason)
		}
		p = rest
		w.index++
	}
	if len(p) != 0 {
		return invalid(InvalidRecord, "Incorrect declared batch size, records still remaining: %d bytes after %d records", len(p), count)
	}
	return nil
}

// usual passes records as long as they are of the usual kind: no headers, numbers of at most two bytes, nothing to
// object to. It stops at the first that is not (or at the last few bytes), which plain then looks at closely; so it may give up
// whenever it likes, but what it passes must be right.
func (w *walker) usual(p []byte, count int32) (rest []byte) {
	if w.inspector != nil {
		return p
	}
	// A two-byte varint holds a delta below 2^13, so these bounds leave no room for an overflow.
	if w.base < 0 || w.base > maxTimestamp-usualMax || w.base < w.window.Earliest || w.window.Latest < w.base {
		return p
	}
	deltaMax := 2 * uint32(min(w.window.Latest-w.base, usualMax))
	passed, n, latest := passUsual(p, 2*uint32(w.index), 2*uint32(count), deltaMax, w.keyRequired)
	if n > 0 {
		w.index, w.max = w.index+n, max(w.max, w.base+int64(latest/2))
	}
	return p[passed:]
}

// passUsual is the loop of usual. It works on zigzag values, in which a number that is not negative is doubled. It
// returns the bytes and records passed, and their largest timestamp delta.
func passUsual(p []byte, index, count, deltaMax uint32, keyRequired bool) (i int, records int32, latest uint32) {
	first := index
	for ; index < count && i+usualHead <= len(p); index += 2 {
		x := binary.LittleEndian.Uint64(p[i:])
		at := i + 1
		size := uint32(x) & 0x7f
		if x&0x80 != 0 {
			x >>= 8
			size, at = size|uint32(x&0xff)<<7, at+1
		}
		end := at + int(size/2)
		x >>= 16 // the attributes too
		delta := uint32(x) & 0x7f
		if at += 3; x&0x80 != 0 {
			x >>= 8
			delta, at = delta|uint32(x&0xff)<<7, at+1
		}
		x >>= 8
		offset := uint32(x) & 0x7f
		if x&0x80 != 0 {
			x >>= 8
			offset, at = offset|uint32(x&0xff)<<7, at+1
		}
		if (size|delta|offset)&notUsual != 0 || offset != index || delta > deltaMax || end > len(p) {
			break
		}
		if byte(x>>8) != zigzagNull {
			at = skipUsual(p, at, end)
		} else if at++; keyRequired {
			break
		}
		if at = skipUsual(p, at, end); at != end-1 || p[at] != 0 {
			break
		}
		i, latest = end, max(latest, delta)
	}
	return i, int32(index-first) / 2, latest
}

const (
	usualHead  = 8         // bytes that hold all before the key
	notUsual   = 1<<14 | 1 // bits of a zigzag value: it has a third byte, or is negative
	zigzagNull = 1         // the length -1
)

// skipUsual returns where the key or value ends whose length is at p[at], or at least end if it is not a usual one.
func skipUsual(p []byte, at, end int) int {
	if at+2 > end {
		return end
	}
	size := int(p[at])
	if size >= 0x80 {
		at++
		size = size&0x7f | int(p[at])<<7
	}
	if size&notUsual != 0 && size != zigzagNull {
		return end
	}
	return at + 1 + size>>1
}

// usualMax is what no record that usual passes is larger than, in bytes.
const usualMax = 1 << 13

const badDelta = "offset delta does not match the position in the batch"

// record checks one record whose framing is right. A reason ends the walk; faults of single records are collected.
func (w *walker) record(f *fields, body []byte) (reason string) {
	if f.offsetDelta != w.index {
		return badDelta
	}
	ts := w.base + f.timestampDelta
	if ts > w.max {
		w.max = ts
	}
	if w.keyRequired && f.keyLen < 0 {
		w.fault("Compacted topic cannot accept message without key")
	} else if (ts < w.window.Earliest || ts > w.window.Latest) && ts != NoTimestamp {
		w.late = true
		w.fault(fmt.Sprintf("Timestamp %d of message with offset %d is out of range. The timestamp should be within [%d, %d]",
			ts, w.index, w.window.Earliest, w.window.Latest))
	} else if w.inspector != nil {
		w.inspect(f, body)
	}
	return ""
}

func (w *walker) fault(reason string) {
	w.faulted++
	if len(w.faults) < FaultsMax {
		w.faults = append(w.faults, Fault{w.index, reason})
	}
}

func (w *walker) refuse(reason string) *Invalid {
	return &Invalid{
		Kind:    InvalidRecord,
		Reason:  fmt.Sprintf("Found invalid record structure in record %d: %s", w.index, reason),
		Records: []Fault{{w.index, reason}},
	}
}

// verdict is about the faults of single records. Source: LogValidator.processRecordErrors.
func (w *walker) verdict() *Invalid {
	if w.faulted == 0 {
		return nil
	}
	e := invalid(InvalidRecord, "One or more records have been rejected due to %d record errors in total", w.faulted)
	if w.late {
		e.Kind, e.Reason = InvalidTimestamp, fmt.Sprintf("One or more records have been rejected due to invalid timestamp (%d in total)", w.faulted)
	}
	e.Records = w.faults
	return e
}
