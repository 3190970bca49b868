package scenarios

import (
	"fmt"
	"os"
	"os/exec"
	"strings"
	"testing"

	"github.com/troupe-broker/troupe/actors/mutation"
)

// unitKills are the mutations that no known seed kills, with the reason and the unit test that does.
var unitKills = map[mutation.Mutation]struct{ pkg, test string }{
	// A segment remembers its failed sync and fails the next drain, which keeps the journal too.
	mutation.JournalGoesOn: {"partition/internal/flushing", "TestTranscripts"},
	// Needs a failed sync or a power loss between a drain and a concurrent sync.
	mutation.DrainAlone: {"partition/internal/flushing", "TestTranscripts"},
	// Needs an election that loses acknowledged records, and no other rule that reports the loss.
	mutation.ElectionUnrecorded: {"cluster/controller", "TestElectionsThatMayLoseRecordsAreRecorded"},
	// Needs restored voters, and a broker with later metadata whose records no other rule protects.
	mutation.RollbackUnnoticed: {"cluster/controller", "TestRollbackIsDetectedEvenAfterASnapshot"},
	// Needs two leaders with different records at the same offsets, and the older one elected again.
	mutation.StrangeEpochAgrees: {"partition/internal/replication", "TestFollowerWithAnEpochThatTheLeaderLacks"},
	// Needs a follower's progress in flight while its leader is replaced, truncated and elected again.
	mutation.ProgressOfAnyEpoch: {"partition/internal/replica", "TestProgressOfAnEarlierEpochCommitsNothing"},
	// Needs a refused ISR change that arrives after another decision and the next request.
	mutation.AnswerOfAnyQuestion: {"partition/internal/replica", "TestAnAnswerIsNotThatToTheNextQuestion"},
	// The feeder repeats the followers' progress after every ISR change, which advances the high watermark too.
	mutation.WatermarkAfterShrink: {"partition/internal/replica", "TestShrinkingTheISRAdvancesTheHighWatermark"},
}

// TestMutationsAreKilled replays the recorded seed of each mutation with and without it. A change to the broker can
// give a seed another schedule, so the test searches for a new one if the recorded seed no longer kills.
func TestMutationsAreKilled(t *testing.T) {
	if !mutation.Enabled {
		t.Skip("needs the build tag mutate: run make mutations")
	}
	kills := readKills(t)
	passesUnmutated := map[killingSeed]bool{}
	for _, e := range mutation.Table {
		t.Run(e.Name, func(t *testing.T) {
			if unit, ok := unitKills[e.Mutation]; ok {
				requireUnitKill(t, e.Name, unit.pkg, unit.test)
				return
			}
			k, recorded := kills[e.Name]
			if !recorded || len(k.violations(t, e.Mutation)) == 0 {
				kills[e.Name] = searchKill(t, e.Mutation, k)
				if os.Getenv("TROUPE_RECORD") != "" {
					writeKills(t, kills)
				}
				return
			}
			if passesUnmutated[k] {
				return
			}
			if violations := k.violations(t, mutation.None); len(violations) > 0 {
				t.Fatalf("%s seed %d also fails without the mutation: %s", k.scenario, k.seed, violations[0])
			}
			passesUnmutated[k] = true
		})
	}
}

// searchKill begins with the scenario that killed the mutation before, if any. A high seed means that kills are rare.
func searchKill(t *testing.T, m mutation.Mutation, former killingSeed) (k killingSeed) {
	k = killingSeed{scenario: former.scenario}
	for k.seed = 1; k.scenario != "" && k.seed <= 60+3*former.seed; k.seed++ {
		if len(k.violations(t, m)) > 0 && len(k.violations(t, mutation.None)) == 0 {
			t.Logf("no recorded seed kills it; %s seed %d does", k.scenario, k.seed)
			return k
		}
	}
	found := Kill(m, 30)
	if found.By == "" {
		t.Fatalf("survived %d runs: %s", found.Seeds, mutation.Table[m-1].Bug)
	}
	t.Logf("no recorded seed kills it; after %d runs, %s", found.Seeds, found.By)
	if _, err := fmt.Sscanf(found.By, "%s seed %d:", &k.scenario, &k.seed); err != nil {
		t.Fatal(err)
	}
	return k
}

// requireUnitKill runs a test without the mutation and with it.
func requireUnitKill(t *testing.T, name, pkg, test string) {
	for enabled, verdict := range map[string]string{"": "--- PASS: ", name: "--- FAIL: "} {
		cmd := exec.Command("go", "test", "-v", "-vet=off", "-count=1", "-tags=mutate,invariants", "-run", test)
		cmd.Dir = "../../" + pkg
		cmd.Env = append(cmd.Environ(), "TEST_MUTATION="+enabled)
		output, _ := cmd.CombinedOutput()
		if !strings.Contains(string(output), verdict+test) {
			t.Errorf("with TEST_MUTATION=%s, want %s%s:\n%s", enabled, verdict, test, output)
		}
	}
}
