package cli

import (
	"strings"
	"testing"

	"github.com/troupe-broker/troupe/actors/testkit"
	"github.com/troupe-broker/troupe/cluster/config"
	"github.com/troupe-broker/troupe/transport/admin"
)

// The broker reads a Boolean in any case, and describes it as it was written.
func TestACheckReadsSettingsAsTheBrokerDoes(t *testing.T) {
	t.Parallel()
	addr := testkit.Address(t)
	s, stop := startServer(t, "start", "--set", "log.dirs="+t.TempDir(), "--set", "listeners=PLAINTEXT://"+addr, "--set", "http.listener=",
		"--set", "authorizer.class.name="+config.StandardAuthorizer, "--set", "allow.everyone.if.no.acl.found=True ")
	defer stop()
	s.waitFor(t, `"msg":"ready"`)
	if out, said, code := runToEnd(t, "", "acl check eve read topic:t -b "+addr); code != 0 ||
		!strings.Contains(out, " yes ") {
		t.Errorf("exit %d, %q, %q", code, out, said)
	}
}

// The rules that were made count, whatever became of the others.
func TestRulesThatWereAddedAreShownBesideOneThatWasNot(t *testing.T) {
	t.Parallel()
	addr := testkit.Address(t)
	s, _ := startServer(t, "start", "--set", "log.dirs="+t.TempDir(), "--set", "listeners=PLAINTEXT://"+addr, "--set", "http.listener=",
		"--set", "authorizer.class.name="+config.StandardAuthorizer, "--set", "allow.everyone.if.no.acl.found=true")
	s.waitFor(t, `"msg":"ready"`)
	var added, there admin.ACLs
	_, code := runJSON(t, addr, "acl allow eve read topic:t group:"+strings.Repeat("g", 5000), &added)
	if runJSON(t, addr, "acl list", &there); code == 0 || len(there) != 1 || len(added) != 1 || added[0] != there[0] {
		t.Errorf("exit %d: %+v is shown, and there is %+v", code, added, there)
	}
}
