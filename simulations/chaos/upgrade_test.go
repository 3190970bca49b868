package chaos

import (
	"context"
	"fmt"
	"os/exec"
	"strings"
	"testing"
	"time"

	"github.com/troupe-broker/troupe/actors/testkit"
	"github.com/troupe-broker/troupe/simulations/internal/need"
	"github.com/troupe-broker/troupe/simulations/process"
)

// TestARollingUpgradeLosesNothing restarts three nodes one after the other with a newer release, and finalises its level. OLDER is the binary they begin with.
func TestARollingUpgradeLosesNothing(t *testing.T) { need.EachRelease(t, rollingUpgradeFrom) }

func rollingUpgradeFrom(t *testing.T, older string) {
	dir := t.TempDir()
	newer, err := process.Build(dir)
	if err != nil {
		t.Fatal(err)
	}
	port := testkit.Ports(t, 9)
	c, err := process.StartCluster(older, dir, 3, port, map[string]string{"min.insync.replicas": "2"})
	if err != nil {
		t.Fatal(err)
	}
	defer c.Stop()
	ctx, cancel := context.WithTimeout(t.Context(), 5*time.Minute)
	defer cancel()
	troupe := func(in string, args ...string) string {
		t.Helper()
		cmd := exec.CommandContext(ctx, newer, append(args, "-b", strings.Join(c.Addrs(), ","))...)
		cmd.Stdin = strings.NewReader(in)
		out, err := cmd.CombinedOutput()
		if err != nil {
			t.Fatalf("%v: %v\n%s", args, err, out)
		}
		return string(out)
	}
	troupe("", "cluster", "health", "--wait", "1m")
	troupe("", "topic", "create", "t", "--partitions", "3", "--replication", "3")
	for i, s := range process.Members(newer, 3, port) {
		troupe(fmt.Sprintf("before-%d\n", i), "produce", "t")
		c.StopOne(i)
		troupe(fmt.Sprintf("without-%d\n", i), "produce", "t")
		c.Replace(i, s)
		if err := c.Start(i); err != nil {
			t.Fatal(err)
		}
		troupe("", "cluster", "health", "--wait", "1m")
	}
	troupe("", "cluster", "upgrade") // the latest release may have the newest level already
	if out := troupe("", "cluster", "upgrade", "--dry-run"); !strings.Contains(out, "nothing to finalise") {
		t.Error(out)
	}
	if out := troupe("", "consume", "t", "-e"); strings.Count(out, "before-") != 3 || strings.Count(out, "without-") != 3 {
		t.Errorf("of six records there are\n%s", out)
	}
}

// TestClientsDoNotNoticeAnUpgrade has each node go from OLDER to this build, back, which it may as long as nothing is finalised, and forth again, while clients
// of every kind work. None is shown an error; how long they wait is shown.
func TestClientsDoNotNoticeAnUpgrade(t *testing.T) { need.EachRelease(t, upgradeAndRollBack) }

func upgradeAndRollBack(t *testing.T, older string) {
	starts := 0
	dir, port := t.TempDir(), testkit.Ports(t, 9)
	newer, err := process.Build(dir)
	if err != nil {
		t.Fatal(err)
	}
	replaced := Strike{"upgrade", Stopped.Strike, func(c *process.Cluster, node int) error {
		next := process.Members(newer, 3, port)[node]
		if starts/3 == 1 {
			next = process.Members(older, 3, port)[node]
		}
		starts++
		c.Replace(node, next)
		return c.Start(node)
	}}
	ctx, cancel := context.WithTimeout(t.Context(), 6*time.Minute)
	defer cancel()
	got, err := FailOver(ctx, FailOverConfig{
		Subjects: process.Members(older, 3, port), Dir: dir, Settings: map[string]string{"min.insync.replicas": "2"}, Strike: replaced, Times: 9, InTurn: true,
	})
	if t.Logf("\n%s", Table(replaced.Name, got)); err != nil {
		t.Fatal(err)
	}
	for _, w := range got {
		for _, e := range w.Errors {
			t.Error(w.Who, e)
		}
	}
}
