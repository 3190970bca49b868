package differential_test

import (
	"slices"
	"strings"
)

// outerJoin accepts that a record is emitted unmatched at another moment, and that Kafka Streams has a pair with a
// record that troupe has emitted unmatched.
type outerJoin struct {
	step    step
	results results         // troupe's
	now     int64           // the highest timestamp that has reached the join
	ahead   map[record]int  // unmatched results that Kafka Streams has emitted more often than troupe, or less often
	alone   map[member]bool // the records that troupe has emitted unmatched
}

// member is a record of one side of a join.
type member struct {
	key, value string
	side       int
}

const missing = "~"

func members(r record) (left, right member) {
	a, b, _ := strings.Cut(strings.Trim(r.value, `"`), "&")
	return member{r.key, a, 0}, member{r.key, b, 1}
}

func unmatched(r record) bool {
	left, right := members(r)
	return left.value == missing || right.value == missing
}

func (j *outerJoin) accepts(d difference) bool {
	for _, parent := range j.step.parents {
		for _, r := range j.results.records[position{d.input, parent}] {
			j.now = max(j.now, r.timestamp)
		}
	}
	for _, r := range d.got {
		if left, right := members(r); unmatched(r) {
			j.alone[left], j.alone[right] = true, true
		}
	}
	if slices.Equal(d.got, d.want) {
		return true
	}
	ok, explained := true, false
	for _, r := range without(d.want, d.got) {
		left, right := members(r)
		explained = true
		if unmatched(r) {
			ok = ok && (j.ahead[r] < 0 || j.step.args["grace"] > 0 && j.arrived(d.input, r))
			j.ahead[r]++
		} else {
			ok = ok && (j.alone[left] || j.alone[right])
		}
	}
	for _, r := range without(d.got, d.want) {
		ok, explained = ok && unmatched(r) && j.due(r), true
		j.ahead[r]--
	}
	if !explained { // Kafka Streams has delayed a result to another record of the same input
		ok = changesOf(j.step, d.input, j.results) > 1 && slices.Equal(pairs(d.got), pairs(d.want))
	}
	return ok
}

func pairs(records []record) []record { return slices.DeleteFunc(slices.Clone(records), unmatched) }

// due reports whether the window and the grace period of an unmatched result are over.
func (j *outerJoin) due(r record) bool {
	reach := j.step.args["after"]
	if left, _ := members(r); left.value == missing {
		reach = j.step.args["before"]
	}
	return r.timestamp+int64(reach+j.step.args["grace"]) < j.now
}

// arrived reports whether the record of an unmatched result reached the join during this input.
func (j *outerJoin) arrived(input int, result record) bool {
	side := 0
	if left, _ := members(result); left.value == missing {
		side = 1
	}
	return slices.ContainsFunc(j.results.records[position{input, j.step.parents[side]}], func(r record) bool {
		return r.key == result.key && r.timestamp == result.timestamp
	})
}

// without is the difference of two multisets.
func without(all, others []record) []record {
	all = slices.Clone(all)
	for _, r := range others {
		if i := slices.Index(all, r); i >= 0 {
			all = slices.Delete(all, i, i+1)
		}
	}
	return all
}
