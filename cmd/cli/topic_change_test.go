package cli

import (
	"strings"
	"testing"

	"github.com/troupe-broker/troupe/actors/testkit"
	"github.com/troupe-broker/troupe/cmd/internal/clitest"
)

// What a command prints goes to logs, in which its arguments may be variables.
func TestAnAlteredSecretIsNotPrinted(t *testing.T) {
	addr := testkit.Address(t)
	clitest.FakeCluster(t, addr, "fake")
	out, errs, code := execute(t, addr, "config alter broker/0 --set listener.name.a.ssl.key.password=geheim --set log.retention.ms=5 -y")
	if code != 0 || strings.Contains(out+errs, "geheim") || !strings.Contains(out, "log.retention.ms=5") {
		t.Errorf("exit %d\n%s%s", code, out, errs)
	}
}
