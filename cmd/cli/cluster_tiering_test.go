package cli

import (
	"os"
	"path/filepath"
	"regexp"
	"testing"

	"github.com/troupe-broker/troupe/actors/testkit"
	"github.com/troupe-broker/troupe/cmd/internal/shell"
)

// tieredDev returns an address, and functions that start 'troupe dev' there and await the output of a command.
func tieredDev(t *testing.T, dir string) (string, func(...string) func() int, func(string, int, ...string)) {
	port := testkit.PortText(t)
	addr := "localhost:" + port
	start := func(flags ...string) func() int {
		s, stop := startServer(t, append([]string{
			"dev", "--data", dir, "--port", port, "--http-port", testkit.PortText(t),
			"--registry-port", testkit.PortText(t), "--console-port", testkit.PortText(t),
		}, flags...)...)
		s.waitFor(t, "Stop:")
		return stop
	}
	expect := func(line string, exit int, texts ...string) {
		t.Helper()
		awaitOutput(t, addr, line, exit, texts...)
	}
	return addr, start, expect
}

func TestALostPartitionDirectoryIsRestoredFromTheStore(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	addr, start, expect := tieredDev(t, dir)
	stop := start("--tiered")
	expect("topic create t -p 1 -c remote.storage.enable=true", 0)
	if _, errs, code := (&session{addr: addr}).run("alpha\nbeta\n", []string{"produce", "t"}); code != 0 {
		t.Fatalf("exit %d: %s", code, errs)
	}
	expect("topic describe t -o json", 0, `"last_tiered_offset": 1`)
	described, _, _ := execute(t, addr, "topic describe t")
	id := regexp.MustCompile(`(?m)^id +(\S+)`).FindStringSubmatch(described)[1]
	stop()

	found, _ := filepath.Glob(filepath.Join(dir, id+"-0"))
	if len(found) != 1 || os.RemoveAll(found[0]) != nil {
		t.Fatalf("cannot remove the directory of the partition among %q", found)
	}
	stop = start("--tiered")
	expect("cluster verify t --remote", shell.ExitUnhealthy, "unreadable the partition has no leader")
	expect("topic elect t --unclean --dry-run -o json", 0, `"tiered": true`)
	expect("topic elect t --unclean --yes", shell.ExitFailed, "no replica is available")
	stop()
	expect("debug log repair --yes "+filepath.Join(filepath.Dir(found[0]), id+"-1"), shell.ExitNotFound)
	expect("debug log repair --yes "+found[0], 0, "lost offsets: 0-1")
	start("--tiered", "--set", "remote.storage.upload.interval.ms=10")
	testkit.Until(t, "the shared chunk is rewritten while the local log has the gap", func() bool {
		return len(testkit.ReadFiles(filepath.Join(dir, "remote", "topics"))) > 0
	})
	expect("topic alter t -c local.retention.ms=1", 0)
	expect("topic describe t -o json", 0, `"local_log_start_offset": 2`)
	expect("consume t -e", 0, "alpha beta")
}

func TestTieringCommandsFollowTheLossOfTheStore(t *testing.T) {
	t.Parallel()
	dir := filepath.Join(t.TempDir(), "my data #1")
	addr, start, expect := tieredDev(t, dir)
	stop := start()
	expect("cluster tiering", 0, "no store")
	expect("cluster tiering claim --yes", shell.ExitNotFound, "no broker has an object store")
	expect("cluster tiering clam", shell.ExitUsage, "tiering claim")
	stop()

	stop = start("--tiered")
	expect("topic create t -c remote.storage.enable=true", 0)
	if _, errs, code := (&session{addr: addr}).run("a\nb\nc\n", []string{"produce", "t"}); code != 0 {
		t.Fatalf("exit %d: %s", code, errs)
	}
	expect("topic describe t -o json", 0, `"local_log_start_offset": 0`, `"last_tiered_offset": 2`)
	expect("topic describe t", 0, "local size", "remote size", "LOCAL START LAST TIERED REMOTE SIZE")
	described, _, _ := execute(t, addr, "topic describe t -o json")
	if n := len(regexp.MustCompile(`"remote_bytes": [1-9]`).FindAllString(described, -1)); n != 2 {
		t.Errorf("the topic or its partition has no remote size: %s", described)
	}
	expect("cluster tiering", 0, "writable 1", "/remote")
	expect("cluster health", 0, "tiered storage no problems")
	expect("cluster verify", 0, "only the local tier of 1 tiered topic")
	expect("cluster tiering discard t --yes", shell.ExitNotFound)
	stop()

	if err := os.RemoveAll(filepath.Join(dir, "remote")); err != nil {
		t.Fatal(err)
	}
	start("--tiered")
	for _, line := range []string{"cluster tiering", "cluster health", "cluster verify t"} {
		expect(line, shell.ExitUnhealthy, "mismatch", "the store has no catalog", "troupe cluster tiering claim")
	}
	expect("why t", 0, "fail is affected", "the store has no catalog", "troupe cluster tiering claim")
	expect("cluster tiering claim", shell.ExitUsage, "becomes read-only", "no longer names are lost")
	expect("cluster tiering claim --dry-run", 0, "would be claimed", "no longer names are lost")
	expect("cluster tiering -o json", shell.ExitUnhealthy, `"kind": "mismatch"`)
	expect("cluster tiering claim --yes", 0, "claimed")
	expect("cluster tiering", 0, "writable")
}
