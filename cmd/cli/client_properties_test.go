package cli

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/troupe-broker/troupe/actors/testkit"
	"github.com/troupe-broker/troupe/cmd/internal/clitest"
)

// -o takes both, and a format says nothing of where to begin.
func TestAFormatLeavesTheResetInForce(t *testing.T) {
	addr := testkit.Address(t)
	clitest.FakeCluster(t, addr, "fake")
	fill(t, addr, 1, 0)
	for flags, want := range map[string]int{"": 0, "-o json": 0, "-o json -o start": 1} {
		if out, errs, code := execute(t, addr, "consume t -e -X auto.offset.reset=latest "+flags); code != 0 || strings.Count(out, "\n") != want {
			t.Errorf("%q: exit %d\n%s%s", flags, code, out, errs)
		}
	}
}

func TestAPasswordFileWinsOverProperties(t *testing.T) {
	n, _ := newLiveNode(t)
	file := filepath.Join(t.TempDir(), "password")
	if err := os.WriteFile(file, []byte("secret\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	for _, old := range []string{"--user alice -X sasl.password=old", `-X 'sasl.jaas.config=org.apache.kafka.common.security.scram.ScramLoginModule required username="alice" password="old";'`} {
		if _, errs, code := execute(t, n.guarded, "topic list --password-file "+file+" "+old); code != 0 {
			t.Errorf("%s: exit %d, %s", old, code, errs)
		}
	}
}
