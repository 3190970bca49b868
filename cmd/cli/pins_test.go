package cli

import (
	"fmt"
	"strings"
	"testing"

	"github.com/troupe-broker/troupe/transport/admin"
)

func TestOnlyExplicitReassignmentsPin(t *testing.T) {
	t.Parallel()
	addrs, _ := threeNodes(t)
	for _, step := range []struct{ command, prints, pinned string }{
		{"topic create t -p 3 --replication 1", "", ""},
		{"topic reassign t --nodes 1", "moved", "012"}, // one of them is in place already
		{"topic reassign t --unpin -p 0,2", "unpin", "1"},
		{"cluster rebalance --dry-run", "count: uneven replicas", "1"},
		{"cluster rebalance", "moved", "1"},
		{"topic reassign t --replication 2", "moved", "1"},
		{"topic reassign t --pin -p 2", "pin", "12"},
	} {
		if out, errs, code := execute(t, addrs[0], step.command); code != 0 || !strings.Contains(out, step.prints) {
			t.Fatalf("%s: exit %d: %s%s", step.command, code, out, errs)
		}
		var moves admin.Moves
		errs, code := runJSON(t, addrs[0], "topic reassign --unpin --dry-run", &moves)
		pinned := ""
		for _, m := range moves {
			pinned += fmt.Sprint(m.Partition)
		}
		if code != 0 || pinned != step.pinned {
			t.Errorf("after %s: pinned %q, want %q: %s", step.command, pinned, step.pinned, errs)
		}
	}
}
