package streams

import (
	"bytes"
	"encoding/binary"
	"slices"

	"github.com/troupe-broker/troupe/actors/streams/state"
)

// bufferSuffix ends the name of a joinBuffer's store. That of Kafka Streams has another format, and ends with -Buffer.
const bufferSuffix = "-buffer"

// joinBuffer delays the records of a stream for the grace period of its join with a table. Its store has these rows:
//
//	'c'                                    the number of the next record (8 bytes); the row's timestamp is stream time
//	'r', timestamp, number (8 bytes each)  the key, the value, and the key and value of each header
//
// Each field of a record is preceded by its length plus one as a varint, or is a zero byte for null.
// Source: RocksDBTimeOrderedKeyValueBuffer.
type joinBuffer[K, V any] struct {
	rows   *rows[K, V]
	grace  int64
	join   receiver[K, V]
	number uint64
	first  int64 // no record is older; 0 until the store was scanned
}

const bufferClock, bufferRecord = 'c', 'r'

func newJoinBuffer[K, V any](rows *rows[K, V], grace int64, join receiver[K, V]) *joinBuffer[K, V] {
	b := &joinBuffer[K, V]{rows: rows, grace: grace, join: join}
	if clock, ok := rows.Get([]byte{bufferClock}); ok && len(clock.Value) == 8 {
		b.number = binary.BigEndian.Uint64(clock.Value)
	}
	return b
}

// advance moves stream time, which is the store's Latest, and takes a number for the current record.
func (b *joinBuffer[K, V]) advance(timestamp int64) {
	b.number++
	b.rows.Set([]byte{bufferClock}, binary.BigEndian.AppendUint64(nil, b.number), max(b.rows.Latest(), timestamp))
}

// put joins a record at once if its grace period is over. Otherwise it stores it, and joins those whose period is.
func (b *joinBuffer[K, V]) put(r Record[K, V]) {
	b.advance(r.Timestamp)
	due := b.rows.Latest() - b.grace
	if r.Timestamp < due {
		b.join(r)
		return
	}
	row := appendField(appendField(nil, b.keyOf(r)), bytesOf(b.rows.t, b.rows.value, r.Value))
	for _, h := range r.Headers {
		row = appendField(appendField(row, []byte(h.Key)), h.Value)
	}
	b.rows.Set(binary.BigEndian.AppendUint64(bufferKey(r.Timestamp), b.number), row, r.Timestamp)
	b.first = min(b.first, r.Timestamp)
	if b.first > due {
		return
	}
	var batch []Record[K, V] // of one timestamp
	for e := range selected(b.rows.Store, state.Selection{From: bufferKey(b.first), To: bufferKey(due + 1)}) {
		if len(batch) > 0 && batch[0].Timestamp != e.Row.Timestamp {
			b.joinByKey(batch)
			batch = batch[:0]
		}
		b.rows.Delete(e.Key, e.Row.Timestamp)
		batch = append(batch, b.record(e.Row))
	}
	b.joinByKey(batch)
	b.first = due + 1
}

// joinByKey joins records of one timestamp in the order of their serialized keys, as Kafka Streams does.
func (b *joinBuffer[K, V]) joinByKey(batch []Record[K, V]) {
	slices.SortStableFunc(batch, func(x, y Record[K, V]) int { return bytes.Compare(b.keyOf(x), b.keyOf(y)) })
	for _, r := range batch {
		b.rows.t.release(b.rows.Name, func() Input {
			value := bytesOf(b.rows.t, b.rows.value, r.Value)
			return Input{Key: b.keyOf(r), Value: value, Timestamp: r.Timestamp, Headers: r.Headers}
		}, func() { b.join(r) })
	}
}

func (b *joinBuffer[K, V]) keyOf(r Record[K, V]) []byte {
	if r.NoKey {
		return nil
	}
	return bytesOf(b.rows.t, b.rows.key, r.Key)
}

func bufferKey(timestamp int64) []byte {
	return binary.BigEndian.AppendUint64([]byte{bufferRecord}, uint64(timestamp))
}

func appendField(b, field []byte) []byte {
	if field == nil {
		return append(b, 0)
	}
	return append(binary.AppendUvarint(b, uint64(len(field))+1), field...)
}

func (b *joinBuffer[K, V]) record(row state.Row) Record[K, V] {
	t, store := b.rows.t, b.rows.Store
	var fields [][]byte
	for rest := row.Value; len(rest) > 0; {
		n, size := binary.Uvarint(rest)
		t.check(store, size > 0 && n <= uint64(len(rest)-size)+1)
		var field []byte
		rest = rest[size:]
		if n > 0 {
			field, rest = bytes.Clone(rest[:n-1]), rest[n-1:]
		}
		fields = append(fields, field)
	}
	t.check(store, len(fields) >= 2 && len(fields)%2 == 0)
	r := Record[K, V]{Value: recall(t, store, &b.rows.value, fields[1]), Timestamp: row.Timestamp}
	r.NoKey = fields[0] == nil
	if !r.NoKey {
		r.Key = recall(t, store, &b.rows.key, fields[0])
	}
	for i := 2; i < len(fields); i += 2 {
		r.Headers = append(r.Headers, Header{Key: string(fields[i]), Value: fields[i+1]})
	}
	return r
}
