package sql

import (
	"slices"
	"strconv"
	"strings"
)

// placeholder is what an event of Debezium has for a large value that an update did not touch: the log of PostgreSQL does not have it then.
const placeholder = "__debezium_unavailable_value"

func unavailable(value any) bool {
	switch v := value.(type) {
	case string:
		return v == placeholder
	case []byte:
		return string(v) == placeholder
	}
	return false
}

// keep gives a row a layout of its own, in which columns stay as they are whose values are unavailable. A row that is not there yet gets the placeholder.
func (r *row) keep() {
	was := r.layout
	l := &layout{table: was.table, keys: was.keys}
	var values, kept []any
	var names []string
	for i, v := range r.values {
		if i < l.keys || !unavailable(v) {
			l.columns, values = append(l.columns, was.columns[i]), append(values, v)
			continue
		}
		if kindOf(was.fields[i].schema) == documents {
			v = strconv.Quote(placeholder) // it has to be JSON even where it is not stored
		}
		names, kept = append(names, was.columns[i]), append(kept, v)
	}
	l.columns, l.kept, l.shape = append(l.columns, names...), len(names), was.shape+" but "+strings.Join(names, " ")
	r.layout, r.values = l, slices.Concat(values, kept)
}

// replaced are the columns that get new values in a row that is there.
func (l *layout) replaced() []string { return l.columns[l.keys : len(l.columns)-l.kept] }
