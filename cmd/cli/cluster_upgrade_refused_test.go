package cli

import (
	"strings"
	"testing"

	"github.com/troupe-broker/troupe/actors/testkit"
	"github.com/troupe-broker/troupe/cluster/config"
	"github.com/troupe-broker/troupe/cmd/internal/shell"
	"github.com/troupe-broker/troupe/transport/admin"
)

func TestAnUpgradeThatIsRefusedHasNoResult(t *testing.T) {
	t.Parallel()
	addr := testkit.Address(t)
	dir := t.TempDir()
	begin := func(more ...string) (stop func() int) {
		s, stop := startServer(t, append([]string{"start", "--set", "listeners=PLAINTEXT://" + addr, "--set", "log.dirs=" + dir, "--set", "http.listener=",
			"--set", "authorizer.class.name=" + config.StandardAuthorizer, "--set", "allow.everyone.if.no.acl.found=true"}, more...)...)
		s.waitFor(t, `"msg":"ready"`)
		return stop
	}
	begin()()
	begin("--set", "unstable.feature.versions.enable=true")
	if _, errs, code := execute(t, addr, "acl allow * describe cluster"); code != 0 { // and nothing else
		t.Fatal(errs)
	}
	if out, errs, code := execute(t, addr, "cluster upgrade"); code != shell.ExitAuth || strings.Contains(out, admin.LevelIsNewest) {
		t.Errorf("exit %d\n%s%s", code, out, errs)
	}
}
