package cli

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe-broker/troupe/actors/testkit"
	"github.com/troupe-broker/troupe/cmd/internal/shell"
)

// A move waits for its throttle, where it can be seen and taken back; without one it ends with all records in the other directory and nothing in the first.
func TestLogsMoveBetweenDirectories(t *testing.T) {
	t.Parallel()
	const rate = "replica.alter.log.dirs.io.max.bytes.per.second"
	addr := testkit.Address(t)
	one, two := t.TempDir(), t.TempDir()
	s, _ := startServer(t, "start", "--set", "listeners=PLAINTEXT://"+addr, "--set", "http.listener=", "--set", "log.dirs="+one+","+two)
	s.waitFor(t, "ready")
	run := func(stdin, line string, exit int, says string) string {
		t.Helper()
		out, errs, code := (&session{addr: addr}).run(stdin, splitWords(line))
		if code != exit || !strings.Contains(out+errs, says) {
			t.Fatalf("%s: exit %d: %s%s", line, code, out, errs)
		}
		return out
	}
	records := strings.Repeat("a record of some length\n", 5000)
	run("", "topic create t -p 1", 0, "")
	run(records, "produce t -q -z none", 0, "")
	admin, set := kadm.NewClient(kafkaAt(t, addr)), kadm.TopicsSet{"t": {0: {}}}
	throttle := func(op kadm.IncrementalOp) {
		if r, err := admin.AlterBrokerConfigs(t.Context(), []kadm.AlterConfig{{Op: op, Name: rate, Value: new("0")}}, 1); err != nil || r[0].Err != nil {
			t.Fatal(err, r)
		}
	}
	alter := func(dir string, set kadm.TopicsSet) error {
		r, err := admin.AlterBrokerReplicaLogDirs(t.Context(), 1, kadm.AlterReplicaLogDirsReq{dir: set})
		if err != nil {
			t.Fatal(err)
		}
		return r.Sorted()[0].Err
	}
	if err := alter("/nowhere", set); !errors.Is(err, kerr.LogDirNotFound) {
		t.Error(err)
	}
	if err := alter(two, kadm.TopicsSet{"t": {7: {}}}); !errors.Is(err, kerr.ReplicaNotAvailable) {
		t.Error(err)
	}
	throttle(kadm.SetConfig)
	if err := alter(two, set); err != nil {
		t.Fatal(err)
	}
	run("", "cluster logdirs t --by partition", 0, "5000 (moving here)")
	if err := alter(one, set); err != nil || strings.Contains(run("", "cluster logdirs t --by partition", 0, one), "moving") {
		t.Errorf("it is not taken back: %v", err)
	}
	throttle(kadm.DeleteConfig)

	run("", "cluster move-logs t --broker 1 --to /nowhere", shell.ExitNotFound, "has no log directory /nowhere")
	run("", "cluster move-logs --broker 1 --to "+two, shell.ExitUsage, "topics or --from")
	run("", "cluster move-logs --broker 1 --from "+one+" --to "+two+" --dry-run", 0, "would be moved")
	run("", "cluster move-logs t --broker 1 --to "+two+" --dry-run -o jsonl", 0, `"done":"would be moved"`)
	run("", "cluster move-logs t --broker 1 --to "+two, 0, "moved")
	run("", "cluster move-logs t --broker 1 --to "+two, 0, "nothing has to move")
	run("one more\n", "produce t -q", 0, "")
	if out := run("", "consume t --offset start --exit-at-end", 0, ""); out != records+"one more\n" {
		t.Errorf("%d bytes are read", len(out))
	}
	testkit.Eventually(t, func() error {
		left, _ := filepath.Glob(filepath.Join(one, "*-0-*"))
		logs, _ := filepath.Glob(filepath.Join(two, "*-0", "*.log"))
		_, err := os.Stat(strings.Replace(filepath.Dir(logs[0]), two, one, 1))
		return testkit.Expect(err != nil && len(left) == 0, "something is left: %v", left)
	})
}
