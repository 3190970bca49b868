package differential_test

import (
	"strconv"

	"github.com/troupe-broker/troupe/actors/streams"
)

// aggregate builds an aggregate or cogroup step.
func (b *builder[T]) aggregate(s step, f functions[T]) any {
	var groups []streams.Grouped[T, T, T]
	for parent := range s.parents {
		from := b.stream(s, parent)
		if s.has("by") {
			from = streams.With(streams.SelectKey(from, func(k, v T) T { return f.key(0, k, v) }), b.serde, b.serde)
		}
		g := streams.GroupByKey(from)
		if s.has("history") {
			g = g.Versioned(s.millis("history"))
		}
		groups = append(groups, g)
	}
	if !s.has("windowed") {
		return aggregateGroups(b, s, f, groups)
	}
	windows := streams.Hopping(s.millis("size"), s.millis("advance"))
	if s.has("difference") {
		windows = streams.Sliding(s.millis("difference"))
	} else if s.has("gap") {
		windows = streams.Session(s.millis("gap"))
	}
	var windowed []streams.Grouped[T, T, streams.Windowed[T]]
	for _, g := range groups {
		windowed = append(windowed, streams.In(g, windows.Grace(s.millis("grace"))))
	}
	return aggregateGroups(b, s, f, windowed)
}

func aggregateGroups[T, R any](b *builder[T], s step, f functions[T], groups []streams.Grouped[T, T, R]) any {
	merge := func(_, x, y T) T { return f.fold(x, "/", y) }
	switch {
	case s.operator == "cogroup":
		return streams.Cogroup(s.name(), streams.CogroupConfig[T, T]{Init: initial[T], Merge: merge, Serde: b.serde},
			streams.Adding(groups[0], adder(s, f, "+")), streams.Adding(groups[1], adder(s, f, "*")))
	case s.has("count"):
		return streams.MapTable(streams.Count(groups[0], s.name()), decimal[T])
	case s.has("reduce"):
		return streams.Reduce(groups[0], s.name(), func(sum, v T) T { return f.fold(sum, "+", v) })
	}
	return streams.AggregateWith(groups[0], s.name(),
		streams.Aggregator[T, T, T]{Init: initial[T], Add: adder(s, f, "+"), Merge: merge, Serde: b.serde})
}

func groupTable[K, T any](b *builder[T], s step, f functions[T], from *streams.Table[K, T]) any {
	g := streams.GroupTable(from, func(k K, v T) (T, T) { return f.key(0, k, v), f.value(0, k, v) })
	g = g.With(b.serde, b.serde)
	if s.has("history") {
		g = g.Versioned(s.millis("history"))
	}
	if s.has("count") {
		return streams.MapTable(streams.CountTable(g, s.name()), decimal[T])
	}
	return streams.AggregateTableWith(g, s.name(), streams.Aggregator[T, T, T]{
		Init: initial[T], Add: adder(s, f, "+"), Subtract: adder(s, f, "-"), Serde: b.serde,
	})
}

func initial[T any]() T        { return of[T]("i") }
func decimal[T any](n int64) T { return of[T](strconv.FormatInt(n, 10)) }

func adder[T any](s step, f functions[T], sign string) func(key, value, sum T) (T, error) {
	return func(_, value, sum T) (deleted T, _ error) {
		if !s.has("deletes") || !f.deletes(sum, value) {
			return f.fold(sum, sign, value), nil
		}
		if _, plain := any(sum).(string); plain {
			return sum, streams.ErrDeleteRow
		}
		return deleted, nil
	}
}
