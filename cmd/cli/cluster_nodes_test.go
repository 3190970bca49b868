package cli

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/troupe-broker/troupe/actors/testkit"
	"github.com/troupe-broker/troupe/cmd/internal/shell"
	"github.com/troupe-broker/troupe/transport/admin"
)

// threeNodes are nodes that founded a cluster by the flags of start; stops[i-1] ends node i.
func threeNodes(t *testing.T, more ...func() []string) (addrs []string, stops []func() int) {
	t.Helper()
	var join []string
	for range 3 {
		join = append(join, testkit.Address(t))
	}
	var servers []*screen
	for i := range 3 {
		addrs = append(addrs, testkit.Address(t))
		args := []string{"start", "--set", fmt.Sprintf("node.id=%d", i+1), "--set", "listeners=PLAINTEXT://" + addrs[i], "--set", "peer.listeners=" + join[i],
			"--set", "log.dirs=" + t.TempDir(), "--set", "http.listener=", "--join", strings.Join(join, ","), "--bootstrap-expect", "3"}
		for _, own := range more {
			args = append(args, own()...)
		}
		s, stop := startServer(t, args...)
		servers, stops = append(servers, s), append(stops, stop)
	}
	for _, s := range servers {
		s.waitFor(t, `"ready"`)
	}
	return addrs, stops
}

// Every node tells the same of the cluster; one that stops is fenced, leads nobody and can be forgotten, and one that runs cannot.
func TestANodeIsSeenFencedAndForgotten(t *testing.T) {
	t.Parallel()
	addrs, stops := threeNodes(t)
	if _, errs, code := execute(t, addrs[0], "topic create t -p 6 --replication 1"); code != 0 {
		t.Fatal(errs)
	}
	var first admin.ClusterInfo
	for i, addr := range addrs {
		var info admin.ClusterInfo
		if errs, code := runJSON(t, addr, "cluster info", &info); code != 0 || info.Nodes != 3 || info.Partitions != 6 || info.Controller < 1 || info.ClusterID == "" {
			t.Errorf("node %d: exit %d: %s%+v", i+1, code, errs, info)
		}
		if first = info; i > 0 && first != info {
			t.Errorf("one node says %+v, another %+v", first, info)
		}
		var q admin.Quorum
		if errs, code := runJSON(t, addr, "cluster quorum", &q); code != 0 || len(q.Members) != 3 || q.Leader != info.Controller ||
			slices.ContainsFunc(q.Members, func(m admin.QuorumMember) bool { return m.Behind == nil || m.Heard == nil }) {
			t.Errorf("node %d: exit %d: %s%+v", i+1, code, errs, q)
		}
	}
	if _, errs, code := execute(t, addrs[0], "cluster remove-node 3 --yes"); code != shell.ExitFailed || !strings.Contains(errs, "alive") {
		t.Errorf("a node that runs: exit %d: %s", code, errs)
	}
	stops[2]()
	var nodes admin.Nodes
	testkit.Eventually(t, func() error {
		if errs, code := runJSON(t, addrs[0], "cluster nodes", &nodes); code != 0 {
			t.Fatalf("exit %d: %s", code, errs)
		}
		return testkit.Expect(len(nodes) == 3 && nodes[2].State == admin.NodeFenced, "%+v", nodes)
	})
	if nodes[0].State != admin.NodeReady || nodes[2].Leads != 0 || nodes[2].Replicas == 0 {
		t.Errorf("%+v", nodes)
	}
	if out, _, code := execute(t, addrs[0], "doctor"); code != shell.ExitUnhealthy || !strings.Contains(out, "node 3") || !strings.Contains(out, "fenced") {
		t.Errorf("doctor: exit %d\n%s", code, out)
	}
	for _, step := range []struct {
		args string
		exit int
		says string
	}{
		{"3", shell.ExitUsage, "data loss: it has the only complete replica of"}, {"3 --dry-run", 0, "would be removed"}, {"3 --yes", 0, "removed"}, {"3 --yes", shell.ExitNotFound, "no node 3"},
	} {
		if out, errs, code := execute(t, addrs[1], "cluster remove-node "+step.args); code != step.exit || !strings.Contains(out+errs, step.says) {
			t.Errorf("remove-node %s: exit %d\n%s%s", step.args, code, out, errs)
		}
	}
}
