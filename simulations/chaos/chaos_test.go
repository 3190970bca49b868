package chaos

import (
	"context"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"testing"
	"time"

	"github.com/troupe-broker/troupe/actors/testkit"
	"github.com/troupe-broker/troupe/simulations/process"
)

// TestKillNineLosesNothingAcknowledged kills the built binary CHAOS_KILLS times (default 5) under idempotent load.
func TestKillNineLosesNothingAcknowledged(t *testing.T) {
	kills := 5
	if n, err := strconv.Atoi(os.Getenv("CHAOS_KILLS")); err == nil {
		kills = n
	}
	dir := t.TempDir()
	binary, err := process.Build(dir)
	if err != nil {
		t.Fatal(err)
	}
	for _, durability := range []string{"disk", "os"} {
		t.Run(durability, func(t *testing.T) {
			ctx, cancel := context.WithTimeout(context.Background(), 2*time.Minute+time.Duration(kills)*5*time.Second)
			defer cancel()
			got, err := Run(ctx, Config{
				Subjects: []process.Subject{process.Troupe(binary, testkit.Address(t), testkit.Address(t))},
				Replicas: 1, Dir: filepath.Join(dir, "data-"+durability),
				Settings: map[string]string{"log.durability": durability, "log.segment.bytes": strconv.Itoa(1 << 20)},
				Kills:    kills, Partitions: 4, Producers: 2, Seed: 1, Progress: t.Logf,
			})
			if err != nil {
				log, _ := os.ReadFile(filepath.Join(dir, "data-"+durability+".log"))
				t.Fatalf("%v\nthe broker's log ends:\n%s", err, log[max(0, len(log)-4000):])
			}
			t.Logf("%d kills, %d acknowledged, %d read back, slowest restart %v", kills, got.Acked, got.Read, got.Slowest)
			if got.Acked == 0 {
				t.Fatal("nothing was acknowledged: the run proves nothing")
			}
			for _, p := range got.Problems {
				t.Error(p)
			}
		})
	}
}

// TestKillNineOfAnyNodeLosesNothing kills one of three nodes CLUSTER_KILLS times (default 3) under idempotent load to partitions with three replicas, of
// which two must have what is acknowledged.
func TestKillNineOfAnyNodeLosesNothing(t *testing.T) {
	kills := 3
	if n, err := strconv.Atoi(os.Getenv("CLUSTER_KILLS")); err == nil {
		kills = n
	}
	dir := t.TempDir()
	binary, err := process.Build(dir)
	if err != nil {
		t.Fatal(err)
	}
	for _, durability := range []string{"disk", "os"} {
		t.Run(durability, func(t *testing.T) {
			ctx, cancel := context.WithTimeout(context.Background(), 2*time.Minute+time.Duration(kills)*20*time.Second)
			defer cancel()
			got, err := Run(ctx, Config{
				Subjects: process.Members(binary, 3, testkit.Ports(t, 9)), Dir: filepath.Join(dir, durability),
				Settings: map[string]string{"log.durability": durability, "log.segment.bytes": strconv.Itoa(16 << 20), "min.insync.replicas": "2"},
				Kills:    kills, Partitions: 6, Replicas: 3, Producers: 2, Seed: 1, Progress: t.Logf,
			})
			if err != nil {
				t.Fatal(err)
			}
			slices.Sort(got.Pauses)
			t.Logf("%d kills, %d acknowledged, %d read back; pauses: %v", kills, got.Acked, got.Read, got.Pauses)
			if got.Acked == 0 {
				t.Fatal("nothing was acknowledged: the run proves nothing")
			}
			for _, p := range got.Problems {
				t.Error(p)
			}
		})
	}
}
