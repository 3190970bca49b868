package format

import (
	"cmp"
	"encoding/binary"
	"maps"
	"slices"
	"strconv"
	"unicode/utf8"

	"github.com/troupe-broker/troupe/actors/connect"
)

// Content is what a file has.
type Content int32

// The contents of files. A manifest has data files or delete files.
const (
	Data Content = iota
	PositionDeletes
	EqualityDeletes
)

// The field IDs of a position delete file.
const (
	DeletePathID     = 2147483546
	DeletePositionID = 2147483545
)

// File is a data file or a delete file.
type File struct {
	Content   Content
	Path      string
	Format    string
	SpecID    int
	Partition []any
	Records   int64
	Size      int64
	// Target is the only data file that a position delete file refers to, or empty if there may be several.
	Target string
	// Sequence is the data sequence number. It is set when the file is read from a manifest.
	Sequence int64
	// Metrics has the optional fields of the manifest entry in their Avro form.
	Metrics map[string]any
}

// PartitionKey is equal for the files of one partition.
func (f *File) PartitionKey() string {
	return string(AppendPartitionKey([]byte(strconv.Itoa(f.SpecID)+"/"), f.Partition))
}

// ColumnStats describes one column of a file. Min and Max are nil if they are not known.
type ColumnStats struct {
	Bytes, Values, Nulls int64
	Min, Max             any
}

const (
	boundRunes = 16  // of a string's bounds
	metricsMax = 200 // columns; the last ones are kept too, since they have the offset and the timestamp
)

// Metrics returns File.Metrics. order has the field IDs of stats in the order of the schema.
func Metrics(stats map[int]ColumnStats, order []int) map[string]any {
	if len(order) > metricsMax {
		order = slices.Concat(order[:metricsMax-10], order[len(order)-10:])
	}
	var sizes, values, nulls []columnMetric[int64]
	var lowers, uppers []columnMetric[[]byte]
	for _, id := range order {
		s, key := stats[id], int32(id)
		sizes = append(sizes, columnMetric[int64]{key, s.Bytes})
		values = append(values, columnMetric[int64]{key, s.Values})
		nulls = append(nulls, columnMetric[int64]{key, s.Nulls})
		if lower, upper := bounds(id, s.Min, s.Max); lower != nil && upper != nil {
			lowers = append(lowers, columnMetric[[]byte]{key, lower})
			uppers = append(uppers, columnMetric[[]byte]{key, upper})
		}
	}
	metrics := map[string]any{"column_sizes": sizes, "value_counts": values, "null_value_counts": nulls}
	if lowers != nil {
		metrics["lower_bounds"], metrics["upper_bounds"] = lowers, uppers
	}
	return metrics
}

// columnMetric takes a twentieth of the memory of the Avro library's map for a record.
type columnMetric[T any] struct {
	Key   int32 `avro:"key"`
	Value T     `avro:"value"`
}

// compactMetric converts a decoded list of columnMetric. It returns anything else as it is.
func compactMetric[T any](decoded any) any {
	list, ok := decoded.([]any)
	if !ok || len(list) == 0 {
		return decoded
	}
	metrics := make([]columnMetric[T], len(list))
	for i := range list {
		pair, _ := list[i].(object)
		value, ok := pair["value"].(T)
		if !ok {
			return decoded
		}
		metrics[i] = columnMetric[T]{get(pair, "key", int32(0)), value}
	}
	return metrics
}

// WithoutValues returns the metrics of a file without anything that is taken from the table's rows.
func WithoutValues(f File) map[string]any {
	metrics := maps.Clone(f.Metrics)
	if f.Content != PositionDeletes {
		delete(metrics, "lower_bounds")
		delete(metrics, "upper_bounds")
	}
	return metrics
}

// bounds shortens strings. The path in a delete file stays whole, because it tells readers which data file it is for.
func bounds(id int, least, greatest any) (lower, upper []byte) {
	if s, ok := least.(string); ok && id != DeletePathID {
		return bound(prefix(s, boundRunes)), upperBound(greatest.(string))
	}
	return bound(least), bound(greatest)
}

// upperBound returns a short string that is not less than s, or nil.
func upperBound(s string) []byte {
	short := prefix(s, boundRunes)
	if short == s {
		return bound(s)
	}
	runes := []rune(short)
	for i, r := range slices.Backward(runes) {
		if utf8.ValidRune(r + 1) {
			return []byte(string(append(runes[:i], r+1)))
		}
	}
	return nil
}

// bound is the binary form of a single value. Floats and bytes have none here.
func bound(v any) []byte {
	switch v := v.(type) {
	case bool:
		if v {
			return []byte{1}
		}
		return []byte{0}
	case int32:
		return binary.LittleEndian.AppendUint32(nil, uint32(v))
	case int64:
		return binary.LittleEndian.AppendUint64(nil, uint64(v))
	case string:
		return append([]byte{}, v...)
	case connect.Decimal:
		return connect.TwosComplement(v.Unscaled)
	}
	return nil
}

// compare orders two partition values of one type.
func compare(a, b any) int {
	switch a := a.(type) {
	case int32:
		return cmp.Compare(a, b.(int32))
	case int64:
		return cmp.Compare(a, b.(int64))
	case string:
		return cmp.Compare(a, b.(string))
	}
	return slices.Compare(bound(a), bound(b))
}
