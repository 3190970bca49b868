//go:build mutate

package worker

import (
	"fmt"
	"os"
	"os/exec"
	"regexp"
	"testing"

	"github.com/troupe-broker/troupe/actors/mutation"
)

// mutationSeeds is after how many a bug has survived.
const mutationSeeds = 300

// finding is what the swarm says of a seed that it has something against. A panic or a timeout is none.
var finding = regexp.MustCompile(`(?m)^.*(runs on|runs with|comes next|while it is paused).*$`)

// TestMutationsAreKilled plants one bug after the other, each in a process of its own, and has the swarm go through seeds until it sees it:
//
//	go test -tags mutate ./actors/connect/worker -run MutationsAreKilled -v
func TestMutationsAreKilled(t *testing.T) {
	for _, e := range mutation.Connect {
		t.Run(e.Name, func(t *testing.T) {
			swarm := exec.CommandContext(t.Context(), os.Args[0], "-test.run=TestNothingRunsTwiceWhateverHappens", "-test.failfast", "-test.timeout=10m")
			swarm.Env = append(os.Environ(), "TEST_MUTATION="+e.Name, fmt.Sprint("SWARM_SEEDS=", mutationSeeds))
			said, err := swarm.CombinedOutput()
			found := finding.Find(said)
			if err == nil || found == nil {
				t.Fatalf("survived (%v): %s\n%s", err, e.Bug, said[max(0, len(said)-2000):])
			}
			t.Logf("by seed %s: %s", regexp.MustCompile(`Happens/(\d+)`).FindSubmatch(said)[1], found)
		})
	}
}
