package scenarios

import "testing"

func TestSeedsOfCICoverEveryScenarioAndAreMostlyMultiNode(t *testing.T) {
	const seeds = 200 // TESTSEEDS in the Makefile
	runs := map[string]int{}
	for seed := uint64(1); seed <= seeds; seed++ {
		runs[scenarioOfSeed(seed).Name]++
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
