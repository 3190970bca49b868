package differential_test

import (
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strings"
)

// verdict is the outcome of one scenario.
type verdict struct {
	problem    string      // empty if the scenario passed
	difference *difference // the first one without an excuse, if that is the problem
	excuses    map[string]bool
	records    int            // that troupe emitted
	equal      map[string]int // how many of them were compared exactly, by operator
}

// difference is what a step emitted for one input record in troupe (got) and in Kafka Streams (want).
type difference struct {
	input     int
	step      step
	got, want []record
}

// judge compares troupe with Kafka Streams. While there is a difference for which an adjustment exists, it runs Kafka
// Streams again with that adjustment. Troupe runs once, unadjusted.
func judge(k *kafka, c scenario) verdict {
	got, want, reference := runTroupe(c), k.run(c), c
	adjusted := map[string]bool{}
	for {
		v := compare(reference, got, want)
		name, next, ok := adjust(reference, v.difference, got, want)
		if !ok {
			maps.Copy(v.excuses, adjusted)
			if v.problem != "" && len(adjusted) > 0 {
				v.problem += "\n  after adjusting for: " + strings.Join(slices.Sorted(maps.Keys(adjusted)), "; ")
			}
			return v
		}
		before := want
		reference, want = next, k.run(next)
		if !reflect.DeepEqual(before, want) {
			adjusted[name] = true
		}
	}
}

// compare goes through the input records, and for each through the steps, parents first. After a step has differed in
// a tolerated way, the steps downstream of it have different input, and are no longer compared.
func compare(c scenario, got, want results) verdict {
	v := verdict{excuses: map[string]bool{}, equal: map[string]int{}}
	for _, records := range got.records {
		v.records += len(records)
	}
	tolerances, diverged, ended := map[int][]tolerance{}, map[int]bool{}, map[int]bool{}
	for _, s := range c.steps {
		tolerances[s.id] = tolerancesOf(c, s, got)
	}
	for i := range min(got.inputs, want.inputs) {
		for _, s := range c.steps {
			if ended[s.id] || slices.ContainsFunc(s.parents, func(id int) bool { return diverged[id] }) {
				diverged[s.id] = true
				continue
			}
			d := difference{i, s, got.records[position{i, s.id}], want.records[position{i, s.id}]}
			t := slices.IndexFunc(tolerances[s.id], func(t tolerance) bool { return t.accepts(d) })
			switch {
			case slices.Equal(d.got, d.want):
				v.equal[s.operator] += len(d.got)
			case t >= 0:
				v.excuses[tolerances[s.id][t].name] = true
				diverged[s.id], ended[s.id] = true, tolerances[s.id][t].final
			default:
				v.difference = &d
				v.problem = fmt.Sprintf("first difference at input %d, %s\n  troupe: %s\n  Kafka:  %s",
					i, s, got.history(d), want.history(d))
				return v
			}
		}
	}
	v.explainFailures(c, got, want)
	return v
}
