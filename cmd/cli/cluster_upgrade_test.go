package cli

import (
	"strings"
	"testing"

	"github.com/troupe-broker/troupe/actors/testkit"
	"github.com/troupe-broker/troupe/cmd/internal/shell"
	"github.com/troupe-broker/troupe/transport/admin"
)

func TestALevelIsFinalisedOnce(t *testing.T) {
	t.Parallel()
	addr := testkit.Address(t)
	dir := t.TempDir()
	begin := func(unstable string) (*screen, func() int) {
		return startServer(t, "start", "--set", "listeners=PLAINTEXT://"+addr, "--set", "log.dirs="+dir, "--set", "http.listener=", "--set", "unstable.feature.versions.enable="+unstable)
	}
	upgraded := func(flags string, level int16, result string) {
		t.Helper()
		var u admin.Upgrade
		if errs, code := runJSON(t, addr, "cluster upgrade"+flags, &u); code != 0 || u.Level != level || u.Result != result || len(u.Nodes) != 1 || u.Nodes[0].Build != shell.Version {
			t.Fatalf("exit %d: %s%+v", code, errs, u)
		}
	}
	s, stop := begin("false")
	s.waitFor(t, "ready")
	upgraded("", 5, admin.LevelIsNewest)
	stop()
	s, stop = begin("true")
	s.waitFor(t, "ready")
	upgraded(" --dry-run", 5, admin.LevelWouldBe)
	upgraded("", 6, admin.LevelFinalised)
	upgraded("", 6, admin.LevelIsNewest)
	if out, errs, code := execute(t, addr, "cluster upgrade"); code != 0 || !strings.Contains(out, "up to 6") {
		t.Errorf("exit %d: %s%s", code, out, errs)
	}
	stop()
	s, stop = begin("false")
	s.waitFor(t, "the cluster has finalised troupe.version 6")
	if code := stop(); code == 0 {
		t.Error("a build that does not know the cluster's level ended as if all were well")
	}
}
