package ensemble

import (
	"bytes"
	"encoding/binary"
	"hash/maphash"
	"slices"

	"github.com/troupe-broker/troupe/actors/streams/state"
)

// bucketBytes is the average size at which the buckets of a packed store double, unless each row has its own.
const bucketBytes = 256

// packed is the state.Backend of a Keyed application: one key-value store in memory, without timestamps. A row costs
// about ten bytes beside its key and value, where state.Memory needs over a hundred and three pointers.
//
//	bucket = { uvarint(len(key)) key uvarint(len(value)) value }
type packed struct {
	seed        maphash.Seed // no result depends on it
	buckets     [][]byte
	rows, bytes int
	offset      int64 // -1 until the first Apply
}

func newPacked() *packed {
	return &packed{seed: maphash.MakeSeed(), buckets: make([][]byte, 1), offset: -1}
}

// Open implements state.Backend.
func (p *packed) Open(state.Spec) (state.Base, int64, error) { return p, state.None, nil }

// Offset implements state.Backend.
func (p *packed) Offset(string) (int64, bool) { return p.offset, p.offset >= 0 }

// Close implements state.Backend.
func (p *packed) Close() error { return nil }

// Apply implements state.Backend.
func (p *packed) Apply(all []state.Committed) error {
	for _, c := range all {
		for key, change := range c.Changes() {
			p.set([]byte(key), change.Value)
		}
		p.offset = c.Offset
	}
	return nil
}

// Get implements state.Base.
func (p *packed) Get(key []byte) (state.Row, bool) {
	value, from, to := findRow(*p.bucket(key), key)
	return state.Row{Value: value}, from < to
}

// Scan implements state.Base. It sorts the keys each time.
func (p *packed) Scan(from, to []byte, show func([]byte, state.Row) bool) bool {
	var keys [][]byte
	for _, rest := range p.buckets {
		for len(rest) > 0 {
			var key []byte
			key, _, rest = nextRow(rest)
			if bytes.Compare(key, from) >= 0 && (to == nil || bytes.Compare(key, to) < 0) {
				keys = append(keys, key)
			}
		}
	}
	slices.SortFunc(keys, bytes.Compare)
	for _, key := range keys {
		if row, _ := p.Get(key); !show(key, row) {
			return false
		}
	}
	return true
}

func (p *packed) bucket(key []byte) *[]byte {
	return &p.buckets[maphash.Bytes(p.seed, key)%uint64(len(p.buckets))]
}

// set deletes the key if value is nil.
func (p *packed) set(key, value []byte) {
	bucket := p.bucket(key)
	old, from, to := findRow(*bucket, key)
	if from < to && value != nil && len(old) == len(value) {
		copy(old, value)
		return
	}
	row := make([]byte, 0, 128) // on the stack
	if value != nil {
		row = appendField(appendField(row, key), value)
		p.rows++
	}
	if from < to {
		p.rows--
	}
	p.bytes += len(row) - (to - from)
	*bucket = slices.Concat((*bucket)[:from], row, (*bucket)[to:])
	if p.bytes > bucketBytes*len(p.buckets) && p.rows > len(p.buckets) {
		p.grow()
	}
}

// grow splits each bucket in two.
func (p *packed) grow() {
	n := len(p.buckets)
	p.buckets = slices.Concat(p.buckets, make([][]byte, n))
	var low, high []byte
	for i := range n {
		low, high = low[:0], high[:0]
		for rows := p.buckets[i]; len(rows) > 0; {
			key, _, rest := nextRow(rows)
			if row := rows[:len(rows)-len(rest)]; p.bucket(key) == &p.buckets[i] {
				low = append(low, row...)
			} else {
				high = append(high, row...)
			}
			rows = rest
		}
		p.buckets[i], p.buckets[n+i] = slices.Concat(low), slices.Concat(high)
	}
}

// findRow returns the value of a key and the range of its row, which is empty if there is none.
func findRow(bucket, key []byte) (value []byte, from, to int) {
	for from < len(bucket) {
		its, value, rest := nextRow(bucket[from:])
		to = len(bucket) - len(rest)
		if bytes.Equal(its, key) {
			return value, from, to
		}
		from = to
	}
	return nil, from, from
}

func nextRow(rows []byte) (key, value, rest []byte) {
	key, rest = cutField(rows)
	value, rest = cutField(rest)
	return key, value, rest
}

func cutField(b []byte) (field, rest []byte) {
	length, size := binary.Uvarint(b)
	b = b[size:]
	return b[:length:length], b[length:]
}

func appendField(b, field []byte) []byte {
	return append(binary.AppendUvarint(b, uint64(len(field))), field...)
}
