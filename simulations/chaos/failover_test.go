package chaos

import (
	"cmp"
	"context"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/troupe-broker/troupe/actors/testkit"
	"github.com/troupe-broker/troupe/simulations/process"
)

// TestClientsGoOn strikes a node of three FAILOVER_TIMES times (default 3) in each way, FAILOVER_REST (default none) apart, and shows how long clients wait for
// the others.
func TestClientsGoOn(t *testing.T) {
	rest, _ := time.ParseDuration(os.Getenv("FAILOVER_REST"))
	times, dir := intEnv("FAILOVER_TIMES", 3), cmp.Or(os.Getenv("FAILOVER_DIR"), t.TempDir())
	binary, err := process.Build(dir)
	if err != nil {
		t.Fatal(err)
	}
	for _, strike := range []Strike{Killed, Stopped, Halted} {
		t.Run(strike.Name, func(t *testing.T) {
			ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute+time.Duration(times)*(rest+30*time.Second))
			defer cancel()
			got, err := FailOver(ctx, FailOverConfig{
				Subjects: process.Members(binary, 3, testkit.Ports(t, 9)), Dir: filepath.Join(dir, strike.Name),
				Settings: map[string]string{"min.insync.replicas": "2"},
				Strike:   strike, Times: times, Rest: rest, Seed: 1, Progress: t.Logf,
			})
			t.Logf("\n%s", Table(strike.Name, got))
			if err != nil {
				t.Fatal(err)
			}
			for _, w := range got {
				for _, e := range w.Errors {
					t.Log(w.Who, e)
				}
			}
		})
	}
}
