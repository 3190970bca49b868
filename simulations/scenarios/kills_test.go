package scenarios

import (
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/troupe-broker/troupe/actors/mutation"
)

const (
	killsFile   = "testdata/kills.txt"
	killsHeader = "# A mutation, and a scenario and seed that kill it. `TROUPE_RECORD=1 make mutations` updates this.\n"
)

// killingSeed is a run that violates a check with a mutation, and none without it.
type killingSeed struct {
	scenario string
	seed     uint64
}

// violations replays the seed with a mutation.
func (k killingSeed) violations(t *testing.T, m mutation.Mutation) []string {
	s, err := Named(k.scenario)
	if err != nil {
		t.Fatal(err)
	}
	return runMutated(s, k.seed, m).Violations
}

// readKills returns the recorded seeds by the name of their mutation.
func readKills(t *testing.T) map[string]killingSeed {
	text, err := os.ReadFile(killsFile)
	if err != nil {
		t.Fatal(err)
	}
	kills := map[string]killingSeed{}
	for line := range strings.Lines(strings.TrimPrefix(string(text), killsHeader)) {
		var name string
		var k killingSeed
		if _, err := fmt.Sscan(line, &name, &k.scenario, &k.seed); err != nil {
			t.Fatalf("%s: %q: %v", killsFile, line, err)
		}
		kills[name] = k
	}
	return kills
}

func writeKills(t *testing.T, kills map[string]killingSeed) {
	text := []byte(killsHeader)
	for _, e := range mutation.Table {
		if k, ok := kills[e.Name]; ok {
			text = fmt.Appendln(text, e.Name, k.scenario, k.seed)
		}
	}
	if err := os.WriteFile(killsFile, text, 0o644); err != nil {
		t.Fatal(err)
	}
}
