package differential_test

import (
	"cmp"
	"maps"
	"os"
	"slices"
	"strconv"
	"testing"

	"github.com/troupe-broker/troupe/simulations/internal/need"
)

// failuresMax is the number of failed seeds that ends the test.
const failuresMax = 5

func TestRandomTopologiesGiveTheResultsOfKafkaStreams(t *testing.T) {
	need.Java(t)
	first, seeds := setting(t, "STREAMS_FIRST_SEED", 0), setting(t, "STREAMS_SEEDS", 200)
	k := startKafka(t, seeds)
	excused, operators := map[string]int{}, map[string]int{}
	var failures, identical, records, equal int
	for seed := first; seed < first+seeds; seed++ {
		c := generate(uint64(seed))
		v := judge(k, c)
		if v.problem != "" {
			small := shrink(k, c, v)
			t.Errorf("seed %d: %s\n%s\nreduced: %s\n%s", seed, v.problem, c, judge(k, small).problem, small)
			failures++
			if failures == failuresMax {
				t.FailNow()
			}
			continue
		}
		for name := range v.excuses {
			excused[name]++
		}
		if len(v.excuses) == 0 {
			identical++
		}
		for operator, n := range v.equal {
			operators[operator] += n
			equal += n
		}
		records += v.records
	}
	t.Logf("%d seeds, %d with identical results; %d of %d output records compared exactly: %v",
		seeds, identical, equal, records, operators)
	for _, name := range slices.Sorted(maps.Keys(excused)) {
		t.Logf("%6d seeds excused: %s", excused[name], name)
	}
	if seeds >= 200 && equal < records*85/100 {
		t.Errorf("the excuses are too wide: only %d of %d output records were compared exactly", equal, records)
	}
}

func setting(t *testing.T, variable string, fallback int) int {
	t.Helper()
	n, err := strconv.Atoi(cmp.Or(os.Getenv(variable), strconv.Itoa(fallback)))
	if err != nil {
		t.Fatalf("%s: %v", variable, err)
	}
	return n
}

// shrink removes the steps and input records that a failure does not need.
func shrink(k *kafka, c scenario, v verdict) scenario {
	try := func(smaller scenario) {
		if judge(k, smaller).problem != "" {
			c = smaller
		}
	}
	if v.difference != nil {
		smaller := c
		smaller.steps = c.lineage(v.difference.step.id)
		smaller.inputs = slices.DeleteFunc(slices.Clone(c.inputs[:v.difference.input+1]), func(in input) bool {
			return !slices.ContainsFunc(smaller.steps, func(s step) bool { return s.id == in.source })
		})
		try(smaller)
	}
	for i := len(c.inputs) - 1; i >= 0; i-- {
		smaller := c
		smaller.inputs = slices.Delete(slices.Clone(c.inputs), i, i+1)
		try(smaller)
	}
	return c
}
