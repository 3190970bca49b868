package differential_test

import (
	"fmt"
	"maps"
	"slices"
	"strings"
)

// tolerance is a weaker comparison for one step. accepts sees the results of each input record, equal or not.
type tolerance struct {
	name    string
	accepts func(difference) bool
	// final says that nothing can be said about the step's later results.
	final bool
}

func tolerancesOf(c scenario, s step, got results) (all []tolerance) {
	const order, outer = "foreign-key join: order of updates", "left or outer stream join: unmatched records"
	if s.operator == "join-streams" && (s.has("left") || s.has("outer")) {
		j := &outerJoin{step: s, results: got, ahead: map[record]int{}, alone: map[member]bool{}}
		all = append(all, tolerance{name: outer, accepts: j.accepts})
	}
	if s.has("adjust-tombstones") && (s.has("left") || s.has("adjust-inner")) {
		j := &foreignJoin{results: got, got: map[string]string{}, want: map[string]string{}}
		all = append(all, tolerance{name: order, accepts: j.accepts})
	}
	when := func(name string, condition func(scenario, difference, results) bool) tolerance {
		return tolerance{name, func(d difference) bool {
			return !slices.Equal(d.got, d.want) && condition(c, d, got)
		}, true}
	}
	return append(all, when(order, afterForeignJoin), when(outer, afterOuterJoin), when("self-join", selfJoin),
		when("versioned table: deletion with the row's timestamp", deletionForgotten),
		when("expired sliding window in a join", slidingWindowExpired))
}

// foreignJoin compares the contents of the result table after each input record. The updates themselves may differ only
// if several changes of the joined tables were in flight.
type foreignJoin struct {
	results   results // troupe's
	got, want map[string]string
}

func (j *foreignJoin) accepts(d difference) bool {
	apply(j.got, d.got)
	apply(j.want, d.want)
	return changesOf(d.step, d.input, j.results) > 1 && maps.Equal(j.got, j.want)
}

func changesOf(join step, input int, got results) int {
	return len(got.records[position{input, join.parents[0]}]) + len(got.records[position{input, join.parents[1]}])
}

func apply(rows map[string]string, updates []record) {
	for _, r := range updates {
		rows[r.key] = r.value
		if r.value == null {
			delete(rows, r.key)
		}
	}
}

// reordered reports whether a step with two inputs may have got the records of a join upstream in another order. A
// merge must still have the same records.
func reordered(c scenario, d difference, join func(step) bool) bool {
	if len(d.step.parents) < 2 || d.step.operator == "merge" && len(without(d.got, d.want)) > 0 {
		return false
	}
	return slices.ContainsFunc(c.lineage(d.step.id), func(s step) bool { return s.id != d.step.id && join(s) })
}

// afterForeignJoin is about results that troupe may emit earlier than Kafka Streams: with several changes in flight, or
// for a row that needs no foreign row.
func afterForeignJoin(c scenario, d difference, got results) bool {
	return reordered(c, d, func(s step) bool {
		return s.operator == "join-foreign" &&
			slices.ContainsFunc(got.records[position{d.input, s.id}], func(r record) bool {
				return changesOf(s, d.input, got) > 1 || r.value == null || unmatched(r)
			})
	})
}

// afterOuterJoin is about unmatched results that Kafka Streams may delay to another record of the same input.
func afterOuterJoin(c scenario, d difference, got results) bool {
	return reordered(c, d, func(s step) bool {
		return s.operator == "join-streams" && changesOf(s, d.input, got) > 1 &&
			slices.ContainsFunc(got.records[position{d.input, s.id}], unmatched)
	})
}

// selfJoin reports whether a suppression that has just emitted a row feeds both sides of a join, or whether the left
// table of a foreign-key join comes from a self-join.
func selfJoin(c scenario, d difference, got results) bool {
	if d.step.has("adjust-tombstones") {
		tables := c.tablesBefore(step{parents: d.step.parents[:1]})
		return slices.ContainsFunc(tables, func(join step) bool {
			return join.operator == "join-tables" &&
				slices.ContainsFunc(tables, func(from step) bool { return c.feedsBothSides(from, join) })
		})
	}
	return (d.step.operator == "join-tables" || d.step.operator == "join-table") &&
		slices.ContainsFunc(c.tablesBefore(d.step), func(s step) bool {
			emitted := len(got.records[position{d.input, s.id}]) > 0
			return s.operator == "suppress" && emitted && c.feedsBothSides(s, d.step)
		})
}

func (c scenario) feedsBothSides(from, join step) bool {
	is := func(s step) bool { return s.id == from.id }
	return slices.ContainsFunc(c.lineage(join.parents[0]), is) && slices.ContainsFunc(c.lineage(join.parents[1]), is)
}

// deletionForgotten reports whether the step is or reads a versioned table in which a row was deleted with its own
// timestamp, and has then got an older version.
func deletionForgotten(c scenario, d difference, got results) bool {
	return slices.ContainsFunc(append(c.tablesBefore(d.step), d.step), func(s step) bool {
		written, deletedAt := map[record]bool{}, map[string]int64{}
		for i := 0; s.has("history") && i <= d.input; i++ {
			for _, r := range got.records[position{i, s.id}] {
				version := record{key: r.key, timestamp: r.timestamp}
				switch {
				case r.timestamp < deletedAt[r.key]:
					return true
				case r.value != null:
					written[version] = true
				case written[version]:
					deletedAt[r.key] = r.timestamp
				}
			}
		}
		return false
	})
}

// slidingWindowExpired reports whether a join of tables differs only in sliding windows that troupe no longer retains.
func slidingWindowExpired(c scenario, d difference, got results) bool {
	differing := append(without(d.got, d.want), without(d.want, d.got)...)
	return d.step.operator == "join-tables" && slices.ContainsFunc(c.tablesBefore(d.step), func(s step) bool {
		var now int64
		for i := range d.input + 1 {
			for _, r := range got.records[position{i, s.id}] {
				now = max(now, r.timestamp)
			}
		}
		return s.has("difference") && len(differing) > 0 && !slices.ContainsFunc(differing, func(r record) bool {
			var start int64
			_, err := fmt.Sscanf(r.key[strings.LastIndex(r.key, "["):], "[%d", &start)
			return err != nil || start > now-int64(2*s.args["difference"]+s.args["grace"]+2)
		})
	})
}
