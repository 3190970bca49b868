package cli

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/troupe-broker/troupe/cmd/internal/shell"
	"github.com/troupe-broker/troupe/transport/admin"
	"github.com/troupe-broker/troupe/transport/admin/diagnose"
	"github.com/troupe-broker/troupe/transport/admin/display"
)

// holds counts the replicas and leaderships of a node as the others tell them.
func holds(t *testing.T, addr string, id int32) (replicas, leads int) {
	t.Helper()
	var nodes admin.Nodes
	if errs, code := runJSON(t, addr, "cluster nodes", &nodes); code != 0 {
		t.Fatal(errs)
	}
	for _, n := range nodes {
		if n.ID == id {
			return n.Replicas, n.Leads
		}
	}
	t.Fatalf("no node %d in %+v", id, nodes)
	return 0, 0
}

// A cluster loses and gets back a node without losing a record: what a dry run says is what is done.
func TestANodeIsDrainedAndRebalanced(t *testing.T) {
	t.Parallel()
	addrs, stops := threeNodes(t)
	addr := addrs[0]
	if _, errs, code := execute(t, addr, "topic create t -p 6 --replication 2"); code != 0 {
		t.Fatal(errs)
	}
	fill(t, addr, 200, 0, 1, 2, 3, 4, 5)
	var well diagnose.Findings
	if errs, code := runJSON(t, addr, "cluster health --wait 1m", &well); code != 0 || len(well) < 5 {
		t.Fatalf("exit %d: %s%+v", code, errs, well)
	}

	var plan, done admin.DrainResult
	if errs, code := runJSON(t, addr, "cluster drain 3 --dry-run", &plan); code != 0 || !plan.DryRun || len(plan.Moves) != 4 || plan.Moves.Bytes() < 4*1000 || plan.Moves.Count(admin.MovePlanned) != 4 {
		t.Fatalf("exit %d: %s%+v", code, errs, plan)
	}
	if replicas, _ := holds(t, addr, 3); replicas != 4 {
		t.Errorf("a dry run leaves node 3 with %d replicas", replicas)
	}
	if errs, code := runJSON(t, addr, "cluster drain 3 --at-once 3", &done); code != 0 || len(done.Moves) != 4 || done.Moves.Count(admin.MoveDone) != 4 {
		t.Fatalf("exit %d: %s%+v", code, errs, done)
	}
	for i, m := range done.Moves {
		if !slices.Equal(m.Target, plan.Moves[i].Target) || slices.Contains(m.Target, 3) {
			t.Errorf("%+v was planned, %+v was done", plan.Moves[i], m)
		}
	}
	if replicas, leads := holds(t, addr, 3); replicas+leads != 0 {
		t.Errorf("node 3 has %d replicas and leads %d", replicas, leads)
	}

	if out, errs, code := execute(t, addr, "topic create later -p 6 --replication 2"); code != 0 {
		t.Errorf("exit %d: %s%s", code, out, errs)
	}
	if replicas, _ := holds(t, addr, 3); replicas != 0 {
		t.Errorf("drained, node 3 gets %d replicas of a new topic", replicas)
	}
	if out, errs, code := execute(t, addr, "cluster nodes"); code != 0 || !strings.Contains(out, "cordoned") {
		t.Errorf("exit %d: %s%s", code, out, errs)
	}
	if out, errs, code := execute(t, addr, "topic delete later --yes"); code != 0 {
		t.Errorf("exit %d: %s%s", code, out, errs)
	}
	if out, errs, code := execute(t, addr, "cluster drain 3 --undo"); code != 0 || !strings.Contains(out, "open") {
		t.Errorf("exit %d: %s%s", code, out, errs)
	}
	if out, errs, code := execute(t, addr, "cluster rebalance --throttle 100000"); code != 0 || !strings.Contains(out, "4 partitions") {
		t.Errorf("exit %d: %s%s", code, out, errs)
	}
	for _, of := range []string{"topic/t", "broker/1", "broker/3"} {
		if out, errs, code := execute(t, addr, "config describe "+of); code != 0 || strings.Contains(out, "throttled") {
			t.Errorf("a throttle stays on %s: exit %d: %s%s", of, code, out, errs)
		}
	}
	for id := range int32(3) {
		if replicas, leads := holds(t, addr, id+1); replicas != 4 || leads != 2 {
			t.Errorf("node %d has %d replicas and leads %d", id+1, replicas, leads)
		}
	}
	if out, errs, code := execute(t, addr, "cluster rebalance"); code != 0 || !strings.Contains(out, "nothing to move") {
		t.Errorf("exit %d: %s%s", code, out, errs)
	}

	if out, errs, code := execute(t, addr, "cluster decommission 3"); code != 0 || !strings.Contains(out, "stop it, then: troupe cluster decommission 3") {
		t.Errorf("exit %d: %s%s", code, out, errs)
	}
	stops[2]()
	for range 100 { // until the controller knows
		if out, errs, code := execute(t, addr, "cluster decommission 3 --timeout 30s"); code != 0 {
			t.Fatalf("exit %d: %s%s", code, out, errs)
		} else if strings.Contains(out, "removed") {
			break
		}
	}
	if out, errs, code := execute(t, addr, "cluster decommission 3"); code != shell.ExitNotFound {
		t.Errorf("exit %d: %s%s", code, out, errs)
	}
	if _, errs, code := execute(t, addr, "cluster drain 1 2"); code != shell.ExitFailed || !strings.Contains(errs, "cannot drain node 1,2") {
		t.Errorf("all nodes: exit %d: %s", code, errs)
	}
	if _, errs, code := execute(t, addr, "cluster drain 2"); code != shell.ExitFailed || !strings.Contains(errs, "--replication") {
		t.Errorf("two replicas on one node: exit %d: %s", code, errs)
	}
	if out, errs, code := execute(t, addr, "consume t --exit-at-end -q"); code != 0 || strings.Count(out, "\n") != 1200 {
		t.Errorf("exit %d: %d records are left of 1200: %s", code, strings.Count(out, "\n"), errs)
	}
}

func TestReplicasGoWhereTheyAreWanted(t *testing.T) {
	t.Parallel()
	addrs, stops := threeNodes(t)
	addr := addrs[1]
	if _, errs, code := execute(t, addr, "topic create t -p 3 --replication 1"); code != 0 {
		t.Fatal(errs)
	}
	fill(t, addr, 10, 0, 1, 2)
	for _, step := range []struct {
		args string
		exit int
		says string
		want [3]string // replicas afterwards, if the order is the command's
	}{
		{args: "t --replicas 3,1 -p 1", want: [3]string{"", "3,1", ""}},
		{args: "t --replicas 2 -p 1 --dry-run", want: [3]string{"", "3,1", ""}},
		{args: "t --replicas 2,3,1", want: [3]string{"2,3,1", "2,3,1", "2,3,1"}},
		{args: "t --replication 1", want: [3]string{"2", "2", "2"}},
		{args: "t --nodes 3", want: [3]string{"3", "3", "3"}},
		{args: "t --nodes 1,2 --replication 3", exit: shell.ExitUsage, says: "replication factor 3 needs as many nodes"},
		{args: "t --replicas 9", exit: shell.ExitFailed, says: "9"},
		{args: "t --nodes 9", exit: shell.ExitNotFound, says: "troupe cluster nodes"},
		{args: "t --replicas 1 -p 7", exit: shell.ExitNotFound, says: "no partition 7"},
		{args: "--replicas 1", exit: shell.ExitUsage, says: "at least one topic"},
		{args: "t", says: "nothing to move"},
		{args: "t --cancel", says: "nothing to move", want: [3]string{"3", "3", "3"}},
	} {
		out, errs, code := execute(t, addr, "topic reassign "+step.args)
		if code != step.exit || !strings.Contains(out+errs, step.says) {
			t.Fatalf("%s: exit %d\n%s%s", step.args, code, out, errs)
		}
		var views admin.TopicDescriptions
		if errs, code := runJSON(t, addr, "topic describe t", &views); code != 0 {
			t.Fatal(errs)
		}
		for i, p := range views[0].Parts {
			if want := step.want[i]; want != "" && (display.List(p.Replicas) != want || fmt.Sprint(p.Leader) != want[:1]) {
				t.Errorf("after %q partition %d is on %v and led by %d, want %s", step.args, i, p.Replicas, p.Leader, want)
			}
		}
	}

	// Who moves to a node that is not there moves until that is taken back; who is only there is read again by an unclean election, or by coming back.
	if _, errs, code := execute(t, addr, "topic reassign t -p 0,1 --replicas 1,2"); code != 0 {
		t.Fatal(errs)
	}
	stops[2]()
	if _, errs, code := execute(t, addr, "cluster health"); code != shell.ExitUnhealthy {
		t.Errorf("a cluster without a node: exit %d: %s", code, errs)
	}
	if out, errs, code := execute(t, addr, "topic elect t --unclean --dry-run"); code != 0 {
		t.Errorf("exit %d: %s%s", code, out, errs)
	}
	if out, errs, code := execute(t, addr, "topic elect"); code != 0 {
		t.Errorf("exit %d: %s%s", code, out, errs)
	}
}
