package sql

import (
	"crypto/md5"
	"slices"
	"strings"

	"github.com/google/uuid"

	"github.com/troupe-broker/troupe/actors/connect"
)

// placeholder is what an event of Debezium has for a large value that an update did not touch: the log of PostgreSQL does not have it then.
const placeholder = "__debezium_unavailable_value"

// placeholderUUID is the same in an array of UUIDs: that of version 3 for this name.
var placeholderUUID = func() string {
	sum := md5.Sum([]byte(placeholder))
	sum[6], sum[8] = sum[6]&0x0f|0x30, sum[8]&0x3f|0x80
	return uuid.UUID(sum).String()
}()

// unavailable reports whether a field of a row has no value but something in its place, by its form or by a header.
func unavailable(r *connect.Record, row *connect.Struct, index int) bool {
	return isPlaceholder(row.Values[index]) || slices.ContainsFunc(r.Headers, func(h connect.Header) bool {
		return h.Key == connect.UnavailableHeader && connect.TextOf(h.Value.Value) == row.Schema.Fields[index].Name
	})
}

func isPlaceholder(value any) bool {
	switch v := value.(type) {
	case string:
		return v == placeholder
	case []byte:
		return string(v) == placeholder
	case map[string]any:
		return len(v) == 1 && v[placeholder] == placeholder
	case []any:
		return len(v) == 1 && (isPlaceholder(v[0]) || v[0] == placeholderUUID) ||
			slices.EqualFunc(v, []byte(placeholder), func(n any, letter byte) bool { return n == int16(letter) || n == int32(letter) || n == int64(letter) })
	}
	return false
}

// keep gives a row a layout of its own, in which the columns at these places stay as they are.
func (r *row) keep(places []int) {
	was := r.layout
	l := &layout{table: was.table, keys: was.keys, loose: was.loose}
	var values, kept []any
	var names []string
	for i, v := range r.values {
		if !slices.Contains(places, i) {
			l.columns, values = append(l.columns, was.columns[i]), append(values, v)
			l.stored = append(l.stored, was.stored[i])
			continue
		}
		names, kept = append(names, was.columns[i]), append(kept, v)
	}
	l.columns, l.kept, l.shape = append(l.columns, names...), len(names), was.shape+" but "+strings.Join(names, " ")
	r.layout, r.values = l, slices.Concat(values, kept)
}

// replaced are the columns that get new values in a row that is there.
func (l *layout) replaced() []string { return l.columns[l.keys : len(l.columns)-l.kept] }
