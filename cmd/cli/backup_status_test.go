package cli

import (
	"encoding/json"
	"fmt"
	"io"
	"io/fs"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/actors/testkit"
	"github.com/troupe-broker/troupe/cmd/internal/shell"
	"github.com/troupe-broker/troupe/transport/admin"
)

// backupFlags turn on backups into a directory.
func backupFlags(store string) []string {
	return []string{
		"--set", "remote.storage.url=file://" + store, "--set", "backup.enable=true", "--set", "backup.interval.ms=100",
		"--set", "backup.encryption.key=" + strings.Repeat("k", 32), "--set", "group.initial.rebalance.delay.ms=0",
		"--set", "remote.log.manager.task.interval.ms=100",
	}
}

// startAlone starts one broker, and returns a function that runs a command once and checks its outcome.
func startAlone(t *testing.T, addr string, flags ...string) func(line string, exit int, texts ...string) string {
	s, _ := startServer(t, append([]string{
		"start", "--set", "listeners=PLAINTEXT://" + addr, "--set", "log.dirs=" + t.TempDir(),
		"--set", "http.listener=",
	}, flags...)...)
	s.waitFor(t, `"ready"`)
	return expectOnce(t, addr)
}

func expectOnce(t *testing.T, addr string) func(line string, exit int, texts ...string) string {
	return func(line string, exit int, texts ...string) string {
		t.Helper()
		out, errs, code := execute(t, addr, line)
		t.Logf("troupe %s\n%s%s", line, out, errs)
		for _, text := range texts {
			if !strings.Contains(strings.Join(strings.Fields(out+errs), " "), text) {
				t.Fatalf("%s: the output lacks %q", line, text)
			}
		}
		if code != exit {
			t.Fatalf("%s: exit %d, want %d", line, code, exit)
		}
		return out
	}
}

func produceLines(t *testing.T, addr, topic, lines string) {
	t.Helper()
	if _, errs, code := (&session{addr: addr}).run(lines, []string{"produce", topic}); code != 0 {
		t.Fatalf("exit %d: %s", code, errs)
	}
}

func pageOf(t *testing.T, url string) string {
	t.Helper()
	resp, err := http.Get(url)
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = resp.Body.Close() }()
	body, _ := io.ReadAll(resp.Body)
	return string(body)
}

func TestATopicIsRestoredInARunningCluster(t *testing.T) {
	t.Parallel()
	addr, web := testkit.Address(t), testkit.Address(t)
	expect := startAlone(t, addr, append(backupFlags(t.TempDir()), "--set", "http.listener="+web)...)
	expect("topic create t -p 1", 0)
	produceLines(t, addr, "t", "a\nb\n")
	expect("group seek g --to 1 -t t", 0)
	var r admin.BackupReport
	if err := json.Unmarshal([]byte(expect("backup status --wait 1m -o json", 0)), &r); err != nil {
		t.Fatal(err)
	}
	point, _ := json.Marshal(r.Latest.Point)
	produceLines(t, addr, "t", "mistake\n")
	expect("backup status --wait 1m", 0, "backup on", "url file://", "latest point", "retention 168h")
	expect("cluster health", 0, "ok backup restore point")

	expect("topic restore t", shell.ExitFailed, "topic t exists", "--as NEW", "troupe topic delete t")
	expect("topic restore nothing", shell.ExitNotFound, "has no topic nothing")
	expect("topic restore t --as bad/name", shell.ExitUsage)
	expect("topic restore t --point 1 --at 1m", shell.ExitUsage)
	expect("topic restore t --as old --dry-run --point "+string(point), 0, "t 1 more offsets", "its history",
		"live topic")
	expect("topic describe old", shell.ExitNotFound)
	expect("topic restore t --as old --wait 1m --point "+string(point), 0, "deleting topic old cancels it",
		"no longer needs the backup")
	if got := expect("consume old -e", 0); got != "a\nb\n" {
		t.Errorf("the restored topic has %q", got)
	}

	expect("topic delete t --yes", 0)
	member, err := kgo.NewClient(kgo.SeedBrokers(addr), kgo.ConsumerGroup("g"), kgo.ConsumeTopics("old"))
	if err != nil {
		t.Fatal(err)
	}
	defer member.Close()
	awaitOutput(t, addr, "group list", 0, "Stable")
	expect("topic restore t --groups --point "+string(point), shell.ExitFailed, `groups that have members: "g"`)
	member.Close()
	awaitOutput(t, addr, "group list", 0, "Empty")
	expect("topic restore t --groups -o json --point "+string(point), 0, `"groups": [ "g" ]`, `"phase"`)
	expect("group export g", 0, `"topic": "t", "partition": 0, "offset": 1`)
	expect("backup status --wait 1m", 0, "of topic old", "of topic t", "independent yes")

	metrics := pageOf(t, "http://"+web+"/metrics")
	for _, want := range []string{"troupe_backup_point_age_seconds ", "troupe_restore_remaining_bytes 0"} {
		if !strings.Contains(metrics, "\n"+want) {
			t.Errorf("the metrics lack %q", want)
		}
	}
	if ready := pageOf(t, "http://"+web+"/readyz?verbose"); !strings.Contains(ready, "backup") {
		t.Errorf("/readyz lacks the backup: %s", ready)
	}
}

func TestTopicRestoreNamesAMissingObject(t *testing.T) {
	t.Parallel()
	addr := testkit.Address(t)
	store := t.TempDir()
	expect := startAlone(t, addr, backupFlags(store)...)
	expect("topic create t -p 1", 0)
	produceLines(t, addr, "t", "a\n")
	expect("backup status --wait 1m", 0)
	expect("topic delete t --yes", 0)
	var objects []string
	_ = filepath.WalkDir(filepath.Join(store, "backups"), func(path string, d fs.DirEntry, err error) error {
		if err == nil && !d.IsDir() && (strings.Contains(path, "/topics/") || strings.Contains(path, "/shared/")) {
			objects, err = append(objects, d.Name()), os.Remove(path)
		}
		return err
	})
	// A later point may have uploaded further objects, to which the topic's last point does not refer.
	_, errs, _ := execute(t, addr, "topic restore t")
	named := slices.IndexFunc(objects, func(name string) bool { return strings.Contains(errs, name) })
	if named < 0 {
		t.Fatalf("none of %q is named by: %s", objects, errs)
	}
	removed := objects[named]
	expect("topic restore t", shell.ExitFailed, "the restore point is corrupt or incomplete", removed, "--allow-damage")
	expect("topic restore t --allow-damage --dry-run", 0, "unreadable: offsets 0 to 0")
	// The problem must last for --timeout, so the command as a whole takes longer than that.
	expect("topic restore t --allow-damage --wait 1m --timeout 2s", shell.ExitFailed, "is held up", removed)
	awaitOutput(t, addr, "backup status", shell.ExitUnhealthy, "independent no", removed)
	awaitOutput(t, addr, "cluster health", shell.ExitUnhealthy, "the restore of topic t is held up")
	expect("topic trim t --to 1 --yes", 0)
	awaitOutput(t, addr, "backup status", shell.ExitUnhealthy, "damaged points", "backup.damage")
	expect("config alter cluster --unset backup.damage", 0)
	expect("backup status --wait 1m", 0, "independent yes")
}

func TestBackupCommandsHonourACLs(t *testing.T) {
	t.Parallel()
	addr := testkit.Address(t)
	store, trail := t.TempDir(), t.TempDir()
	expect := startAlone(t, addr, append(backupFlags(store), "--set", "allow.everyone.if.no.acl.found=true",
		"--set", "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer",
		"--set", "audit.dir="+trail)...)
	expect("topic create vault -p 1", 0)
	expect("backup status --wait 1m", 0, store)
	expect("topic restore vault --as vault2", 0)
	expect("acl allow other alter cluster", 0)
	awaitOutput(t, addr, "backup status", 0, "need DESCRIBE on the cluster")
	out := expect("backup status -o json", 0, "[hidden]")
	if strings.Contains(out, "vault") || strings.Contains(out, store) {
		t.Errorf("the status shows names: %s", out)
	}
	for _, line := range []string{"topic restore vault --as x", "topic restore vault --as x --dry-run"} {
		if out := expect(line, shell.ExitAuth, "ALTER on the cluster"); out != "" {
			t.Errorf("%s prints %q", line, out)
		}
	}
	testkit.Eventually(t, func() error {
		entries := fmt.Sprint(testkit.ReadFiles(trail))
		ok := strings.Contains(entries, "restore began") && strings.Contains(entries, "CLUSTER_AUTHORIZATION_FAILED")
		return testkit.Expect(ok, "the audit trail lacks the restore or its denial: %s", entries)
	})
}

func TestBackupStatusAndRestoreSurviveTheLossOfANode(t *testing.T) {
	t.Parallel()
	store := t.TempDir()
	addrs, stops := threeNodes(t, func() []string { return backupFlags(store) })
	expect := expectOnce(t, addrs[2])
	expect("topic create t -p 3 --replication 3", 0)
	produceLines(t, addrs[2], "t", "a\n")
	expect("backup status --wait 1m", 0)
	stops[0]() // the coordinator
	expect("backup status --wait 1m", 0, "node 1 unknown")
	expect("topic restore t --as u --wait 1m", 0)
	if got := expect("consume u -e", 0); got != "a\n" {
		t.Errorf("the restored topic has %q", got)
	}
}

func TestBackupCommandsExplainAClusterWithoutBackups(t *testing.T) {
	expect := startAlone(t, testkit.Address(t))
	expect("backup status --wait 1h", shell.ExitUnhealthy, "backups are off", "backup.enable=true")
	expect("topic restore t", shell.ExitFailed, "has no backup", "backup.enable=true")

	kafka, err := kfake.NewCluster(kfake.Ports(testkit.Port(t)))
	if err != nil {
		t.Fatal(err)
	}
	defer kafka.Close()
	for _, line := range []string{"backup status --wait 1h", "topic restore t"} {
		expectOnce(t, kafka.ListenAddrs()[0])(line, shell.ExitFailed, "does not support backups", "Apache Kafka")
	}
}
