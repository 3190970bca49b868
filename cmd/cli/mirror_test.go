package cli

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/troupe-broker/troupe/actors/testkit"
	"github.com/troupe-broker/troupe/cmd/internal/shell"
)

func TestMirrorsThatMakeNoSenseAreRefused(t *testing.T) {
	file := filepath.Join(t.TempDir(), "mm2.properties")
	if err := os.WriteFile(file, []byte("clusters=a,b,c\na.bootstrap.servers=127.0.0.1:1\nb.bootstrap.servers=127.0.0.1:1\nc.bootstrap.servers=127.0.0.1:1\na->b.enabled=true\na->c.enabled=true\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	for line, want := range map[string]string{
		"mirror /not/there":                      "no such file",
		"mirror --from x:1":                      "needs a source and a target cluster",
		"mirror " + file + " --from x:1":         "a file cannot be combined",
		"mirror pause --topics a " + file:        "a file cannot be combined",
		"mirror --to-config x " + file:           "a file cannot be combined",
		"mirror --mirrormaker-compatible":        "including retention",
		"mirror --adopt-existing-topics " + file: "a file cannot be combined",
		"mirror --from a:1 --to a:1":             "the same cluster",
		"mirror --keep-offsets":                  "needs a source and a target cluster",
		"mirror promote --keep-offsets " + file:  "a file cannot be combined",
		"mirror status":                          "needs a source and a target cluster",
		"mirror promote " + file:                 "--cluster b|c",
		"mirror --from a:1 --to b:1 --topics (":  "invalid or unsupported regular expression",
	} {
		if _, stderr, code := runToEnd(t, "", line); code != shell.ExitUsage || !strings.Contains(stderr, want) {
			t.Errorf("%s: exit %d, %q", line, code, stderr)
		}
	}
}

// patient has promote wait for a mirror that has only just started: "ready" comes before its tasks run.
var patient = " --wait " + testkit.Timeout.String()

// mirrored are two clusters, the flags that name them for a mirror, and how to run a command that ends so and says that.
func mirrored(t *testing.T) (from, to liveNode, clusters string, run func(line string, exit int, says ...string)) {
	from, _ = newLiveNode(t)
	to, _ = newLiveNode(t)
	return from, to, fmt.Sprintf(" --from %s --to %s", from.open, to.open), func(line string, exit int, says ...string) {
		t.Helper()
		stdout, stderr, code := runToEnd(t, strings.Repeat("x\n", 50), line)
		for _, one := range says {
			if !strings.Contains(stdout+stderr, one) {
				t.Errorf("%s does not say %q: %q %q", line, one, stdout, stderr)
			}
		}
		if code != exit {
			t.Errorf("%s: exit %d, %q %q", line, code, stdout, stderr)
		}
	}
}

// TestAMirrorIsPromoted copies from one cluster to another, and then says what is missing: nothing, and later what was written meanwhile.
func TestAMirrorIsPromoted(t *testing.T) {
	t.Parallel()
	from, to, clusters, run := mirrored(t)
	run("topic create orders -p 1 -b "+from.open, 0)
	run("produce orders -b "+from.open, 0)
	run("consume orders -g shop -e -b "+from.open, 0)
	run("mirror status"+clusters, 0, "it has never run", "orders", "50")
	mirror := func(flags, says string) func() int {
		s, stop := startServer(t, append([]string{"mirror"}, strings.Fields(clusters+flags)...)...)
		s.waitFor(t, says)
		return stop
	}
	stop := mirror("", "ready")
	run("mirror promote"+patient+clusters, 0, "target no longer mirrors source, and lacks nothing")
	run("consume orders -g shop -e -b "+to.open, 0)
	run("produce orders -b "+from.open, 0)
	run("mirror promote --wait 0s"+clusters, shell.ExitUnhealthy, "and lacks this", "50", "--resume")
	stop()
	mirror("", "use --resume to restart it")()
	stop = mirror(" --resume", "ready")
	run("mirror promote"+patient+clusters, 0, "lacks nothing")
	stop()
}

// Promotion ends no process, so that the one which is to resume does not lead.
func TestAMirrorIsResumedBesideItsLeader(t *testing.T) {
	t.Parallel()
	from, _, clusters, run := mirrored(t)
	run("topic create orders -p 1 -b "+from.open, 0)
	first, stop := startServer(t, strings.Fields("mirror"+clusters)...)
	defer stop()
	first.waitFor(t, `"msg":"ready"`)
	run("mirror promote"+clusters, 0)
	second, stopSecond := startServer(t, strings.Fields("mirror --resume"+clusters)...)
	defer stopSecond()
	second.waitFor(t, `"msg":"ready"`)
	run("mirror pause"+clusters, 0, "paused") // which one that is stopped refuses
}

// TestACopyWithTheSameOffsetsIsPromoted: nobody can write to it before, and everybody after.
func TestACopyWithTheSameOffsetsIsPromoted(t *testing.T) {
	t.Parallel()
	from, to, clusters, run := mirrored(t)
	run("topic create orders -p 1 -b "+from.open, 0)
	run("produce orders --transaction -b "+from.open, 0)
	s, stop := startServer(t, append([]string{"mirror", "--keep-offsets"}, strings.Fields(clusters)...)...)
	defer stop()
	s.waitFor(t, "ready")
	testkit.Eventually(t, func() error {
		out, _, _ := runToEnd(t, "", "topic offsets orders -b "+to.open)
		return testkit.Expect(strings.Contains(out, "51"), "want 50 records and a transaction marker: %s", out)
	})
	run("produce orders -b "+to.open, shell.ExitFailed, "POLICY_VIOLATION", "read-only mirror")
	run("mirror promote --keep-offsets"+clusters, 0, "lacks nothing")
	run("produce orders -b "+to.open, 0)
}
