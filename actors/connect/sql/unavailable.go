package sql

import (
	"slices"
	"strings"

	"github.com/troupe-broker/troupe/actors/connect"
	"github.com/troupe-broker/troupe/actors/connect/internal/placeholder"
)

// unavailable reports whether a field of a row has no value but something in its place, by its form or by a header.
func unavailable(r *connect.Record, row *connect.Struct, index int) bool {
	return placeholder.Is(row.Values[index]) || slices.ContainsFunc(r.Headers, func(h connect.Header) bool {
		return h.Key == connect.UnavailableHeader && connect.TextOf(h.Value.Value) == row.Schema.Fields[index].Name
	})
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
