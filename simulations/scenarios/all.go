package scenarios

import (
	"io"
	"slices"
)

// scenarioOfSeed gives even seeds to all scenarios in turn, and odd seeds to the general ones with several nodes.
func scenarioOfSeed(seed uint64) Scenario {
	all := All()
	if seed%2 == 1 {
		all = slices.DeleteFunc(all, func(s Scenario) bool { return !slices.Contains(multiNode, s.Name) })
	}
	return all[seed/2%uint64(len(all))]
}

var multiNode = []string{"cluster", "failover", "applications", "streams", "replicated"}

func inTurn(seed uint64, trace io.Writer) *Result {
	s := scenarioOfSeed(seed)
	r := s.Run(seed, trace)
	r.Drawn = s.Name + ": " + r.Drawn
	for i, violation := range r.Violations {
		r.Violations[i] = s.Name + ": " + violation
	}
	return r
}
