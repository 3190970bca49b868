package scenarios

import (
	"io"
	"slices"
)

// scenarioOfSeed gives even seeds to the general scenarios in turn, and odd seeds to the directed ones.
func scenarioOfSeed(seed uint64) Scenario {
	all := All()
	general := len(all) - len(slices.Concat(directed, replicated))
	group := all[:general]
	if seed%2 == 1 {
		group = all[general:]
	}
	return group[seed/2%uint64(len(group))]
}

func inTurn(seed uint64, trace io.Writer) *Result {
	s := scenarioOfSeed(seed)
	r := s.Run(seed, trace)
	r.Drawn = s.Name + ": " + r.Drawn
	for i, violation := range r.Violations {
		r.Violations[i] = s.Name + ": " + violation
	}
	return r
}
