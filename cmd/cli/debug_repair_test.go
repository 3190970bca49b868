package cli

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/troupe-broker/troupe/actors/testkit"
	"github.com/troupe-broker/troupe/cmd/internal/clitest"
	"github.com/troupe-broker/troupe/cmd/internal/shell"
)

func TestLogRepairNamesTheLostOffsetsAndNeedsConfirmation(t *testing.T) {
	const segment = "00000000000000000000.log"
	source, positions := clitest.ALog(t)
	b, err := os.ReadFile(filepath.Join(source, segment))
	if err != nil {
		t.Fatal(err)
	}
	dir := filepath.Join(t.TempDir(), "AAAAAAAAAAAAAAAAAAAAAQ-0")
	if err := os.Mkdir(dir, 0o755); err != nil {
		t.Fatal(err)
	}
	b[positions[1]-1]++
	clitest.Write(t, dir, segment, b)
	for _, step := range []struct {
		args, want string
		code       int
	}{
		{source, "not the directory of a partition", shell.ExitUsage},
		{dir + " --dry-run", "lost offsets: 0-1", 0},
		{dir + " --dry-run", "lower local.retention.ms", 0},
		{dir, "--yes", shell.ExitUsage},
		{dir + " --yes", "lost offsets: 0-1", 0},
		{dir + " --dry-run", "lost offsets: none", 0},
	} {
		out, errs, code := execute(t, testkit.Address(t), "debug log repair "+step.args)
		if code != step.code || !strings.Contains(out+errs, step.want) {
			t.Fatalf("%s: exit code %d\n%s%s", step.args, code, out, errs)
		}
	}
}
