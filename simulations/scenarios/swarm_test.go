package scenarios

import (
	"io"
	"os"
	"regexp"
	"strings"
	"testing"

	"github.com/troupe-broker/troupe/simulations/sim"
)

func TestSwarm(t *testing.T) {
	each(t, "swarm", 20)
}

func TestTransactions(t *testing.T) {
	each(t, "transactions", 10)
}

func TestGroups(t *testing.T) {
	each(t, "groups", 15)
}

func TestCompaction(t *testing.T) {
	each(t, "compaction", 10)
}

func TestCluster(t *testing.T) {
	each(t, "cluster", 10)
}

func TestFailover(t *testing.T) {
	each(t, "failover", 1)
}

func TestApplications(t *testing.T) {
	each(t, "applications", 3)
}

func TestShares(t *testing.T) {
	each(t, "shares", 5)
}

func TestStreams(t *testing.T) {
	each(t, "streams", 5)
}

func TestOperator(t *testing.T) {
	each(t, "operator", 2*uint64(len(operatorFaults)))
	each(t, "drift", 6)
	// A compacted log is fetched again after an unclean election; a corrupt version; the only full log withdraws.
	for _, seed := range []uint64{13938, 7435, 9534} {
		if r := Operator(seed, nil); len(r.Violations) > 0 {
			t.Errorf("seed %d: %v", seed, r.Violations)
		}
	}
}

func TestLogDirs(t *testing.T) {
	incompleteCopy := regexp.MustCompile(`the copy of \S+ has \d+ of \d+ bytes`)
	each(t, "log-dirs", 10)
	moved := 0
	for seed := range uint64(3) {
		var trace strings.Builder // Seen has warnings alone
		LogDirs(seed, &trace)
		moved += strings.Count(trace.String(), "a replica has moved to another log directory")
		if refusal := incompleteCopy.FindString(trace.String()); refusal != "" {
			t.Errorf("seed %d: a move failed: %s", seed, refusal)
		}
	}
	if moved < 10 {
		t.Errorf("only %d replicas moved", moved)
	}
}

func TestDirectedScenarios(t *testing.T) {
	for _, d := range directed {
		t.Run(d.name, func(t *testing.T) { each(t, d.name, 2) })
	}
}

// TestReplicatedScenarios also holds that the moments come which a plot waits for.
func TestReplicatedScenarios(t *testing.T) {
	for _, d := range replicated {
		t.Run(d.name, func(t *testing.T) {
			each(t, d.name, 2)
			var p Plan
			d.shape(&p, sim.NewStream(1, d.name))
			for seed := uint64(1); p.plot != nil && d.run(seed, nil).Seen[plotPlayed] == 0; seed++ {
				if seed == 10 {
					t.Fatal("the plot never comes to its end")
				}
			}
		})
	}
}

// each runs a scenario for seeds 1 to n, or what the flags ask for.
func each(t *testing.T, name string, n uint64) {
	t.Helper()
	s, err := Named(name)
	if err != nil {
		t.Fatal(err)
	}
	first := uint64(1)
	var trace io.Writer
	if *seedsFlag != 0 {
		n = *seedsFlag
	}
	if *seedFlag != 0 {
		first, n, trace = *seedFlag, 1, os.Stdout
	}
	for seed := first; seed < first+n; seed++ {
		r := s.Run(seed, trace)
		for _, v := range r.Violations {
			t.Errorf("%s seed %d: %s", name, seed, v)
		}
	}
}
