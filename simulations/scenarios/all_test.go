package scenarios

import "testing"

func TestSeedsOfTheReleaseCheckCoverEveryScenarioAndAreMostlyMultiNode(t *testing.T) {
	const seeds = 200 // TESTSEEDS in the Makefile
	runs := map[string]int{}
	for seed := uint64(1); seed <= seeds; seed++ {
		s, _ := scenarioOfSeed(seed)
		runs[s.Name]++
	}
	for _, s := range All() {
		if runs[s.Name] == 0 {
			t.Errorf("no seed runs %s", s.Name)
		}
	}
	clusters := 0
	for _, name := range multiNode {
		clusters += runs[name]
	}
	for _, d := range replicated {
		clusters += runs[d.name]
	}
	if clusters <= seeds/2 {
		t.Errorf("only %d of %d seeds always have several nodes", clusters, seeds)
	}
}

func TestAllReachesEveryOperatorFault(t *testing.T) {
	faults := map[uint64]bool{}
	for seed := range uint64(2 * len(All()) * len(operatorFaults)) {
		if s, own := scenarioOfSeed(seed); s.Name == "operator" {
			faults[own%uint64(len(operatorFaults))] = true
		}
	}
	if len(faults) != len(operatorFaults) {
		t.Errorf("%d of %d faults", len(faults), len(operatorFaults))
	}
}
