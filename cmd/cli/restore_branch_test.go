//go:build !noconnect

package cli

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/troupe-broker/troupe/actors/testkit"
	"github.com/troupe-broker/troupe/cmd/internal/shell"
)

func TestARestoreBesideItsOriginalPausesConnectors(t *testing.T) {
	t.Parallel()
	store, out := t.TempDir(), filepath.Join(t.TempDir(), "out")
	run := func(command string) (addr, worker string) {
		addr, worker = testkit.Address(t), "http://"+testkit.Address(t)
		serveUntil(t, command+nodeFlags("PLAINTEXT", addr, t.TempDir())+" --set connect.enable=true"+
			" --set group.initial.rebalance.delay.ms=0 --set connect.offset.storage.partitions=1"+
			" --set connect.listeners="+worker, `"rest":`)
		return addr, " --worker " + worker
	}
	written := func() error {
		data, _ := os.ReadFile(out)
		return testkit.Expect(len(data) > 0, "the sink has written nothing")
	}
	addr, worker := run("start " + strings.Join(backupFlags(store), " "))
	expect := expectOnce(t, addr)
	expect("topic create orders", 0)
	expect("connect create out connector.class=file-sink topics=orders value.converter=StringConverter file="+out+
		worker, 0)
	expect("backup status --wait 1m", 0)

	addr, worker = run("restore file://" + store + restoreKey)
	expect = expectOnce(t, addr)
	produceLines(t, addr, "orders", "test\n")
	expect("backup status --wait 1m", 0, "paused (out)", "troupe connect resume")
	if written() == nil {
		t.Fatal("the branch has written to the original's file")
	}
	expect("connect resume out"+worker, 0)
	if err := testkit.Poll(testkit.Timeout, written); err != nil {
		t.Fatal(err)
	}
}

func TestADrillFromACopyOfTheBackupAddsNoSeriesToTheOriginal(t *testing.T) {
	t.Parallel()
	addr, store, copied := testkit.Address(t), t.TempDir(), t.TempDir()
	expect, flags := expectOnce(t, addr), " "+strings.Join(backupFlags(store), " ")
	stop := serveUntil(t, "start"+flags+nodeFlags("PLAINTEXT", addr, t.TempDir()), `"ready"`)
	expect("topic create orders", 0)
	expect("backup status --wait 1m", 0)
	stop()
	if err := os.CopyFS(copied, os.DirFS(store)); err != nil {
		t.Fatal(err)
	}

	drill := "restore file://" + copied + " --branch" + flags + nodeFlags("PLAINTEXT", addr, t.TempDir())
	serveUntil(t, drill, "give it its own backup.url")()
	if series, err := os.ReadDir(filepath.Join(store, "backups")); err != nil || len(series) != 1 {
		t.Fatalf("the original's store has the series %v: %v", series, err)
	}
}

func TestABranchWithItsOriginalsSettingsLeavesItAlone(t *testing.T) {
	t.Parallel()
	original, addr, store, lake := testkit.Address(t), testkit.Address(t), t.TempDir(), t.TempDir()
	shared := " " + strings.Join(backupFlags(store), " ") + " --set iceberg.storage.url=file://" + lake
	serveUntil(t, "start"+shared+nodeFlags("PLAINTEXT", original, t.TempDir()), `"ready"`)
	inOriginal := expectOnce(t, original)
	inOriginal("topic create orders", 0)
	inOriginal("backup status --wait 1m", 0)

	branch := "restore file://" + store + " --branch" + shared + nodeFlags("PLAINTEXT", addr, t.TempDir())
	advertising := branch + " --set advertised.listeners=PLAINTEXT://" + original
	inOriginal(advertising, shell.ExitFailed, "another broker responds", "set advertised.listeners")
	inOriginal(advertising+" --dry-run", 0, "another broker responds")

	serveUntil(t, branch+" --set connect.enable=true --set connect.bootstrap.servers="+original+
		" --set connect.listeners=http://"+testkit.Address(t), "leads to another cluster")
	expectOnce(t, addr)("topic alter orders -c iceberg.enable=true", 0)
	testkit.Until(t, "the table is refused", func() bool {
		stdout, _, _ := runToEnd(t, "", "topic describe orders -b "+addr)
		return strings.Contains(stdout, "this cluster is a branch")
	})
	if files := testkit.ReadFiles(lake); len(files) > 0 {
		t.Errorf("the branch has written %d files to the original's location", len(files))
	}
}

func TestOfflineToolsTellARestoredClusterFromItsOriginal(t *testing.T) {
	t.Parallel()
	addr, store := testkit.Address(t), t.TempDir()
	url, expect := "file://"+store, expectOnce(t, addr)
	flags := " " + strings.Join(backupFlags(store), " ")
	stop := serveUntil(t, "start"+flags+nodeFlags("PLAINTEXT", addr, t.TempDir()), `"ready"`)
	expect("topic create orders -c remote.storage.enable=true", 0)
	produceLines(t, addr, "orders", "first\n")
	expect("backup status --wait 1m", 0)
	stop()

	serveUntil(t, "restore "+url+" --no-copy"+flags+nodeFlags("PLAINTEXT", addr, t.TempDir()), "cluster is restored")()
	branches, _ := os.ReadDir(filepath.Join(store, "restored"))
	expect("debug remote verify "+url, 0, "reading original")
	expect("debug remote read "+url+" orders --restore "+branches[0].Name(), 0, "first")

	// This needs no --series, because the branch has written no backups.
	serveUntil(t, "restore "+url+flags+nodeFlags("PLAINTEXT", addr, t.TempDir()), "cluster is restored")()
	clusters, _ := os.ReadDir(filepath.Join(store, "restored"))
	successor := clusters[0].Name()
	if successor == branches[0].Name() {
		successor = clusters[1].Name()
	}
	expect("debug remote verify "+url, 0, "reading "+successor, "--restore")
}

func TestTheAuditTopicIsVerifiedAcrossARestore(t *testing.T) {
	t.Parallel()
	addr, store := testkit.Address(t), t.TempDir()
	run := func(command string) func() int {
		return serveUntil(t, command+" "+strings.Join(backupFlags(store), " ")+
			nodeFlags("PLAINTEXT", addr, t.TempDir())+" --set audit.topic=audit --set audit.dir="+t.TempDir(),
			`"ready"`)
	}
	const verify = "audit verify audit --node 1"
	expect := expectOnce(t, addr)
	verified := func(text string) {
		if err := testkit.Poll(testkit.Timeout, func() error {
			out, errs, code := execute(t, addr, verify)
			return testkit.Expect(code == 0 && strings.Contains(errs, text), "%s%s", out, errs)
		}); err != nil {
			t.Fatal(err)
		}
	}
	stop := run("start")
	verified("")
	expect("backup status --wait 1m", 0)
	stop()
	run("restore file://" + store)
	verified("before a restore")
	expect(verify+" --head 1:"+strings.Repeat("0", 64), shell.ExitUnhealthy)
}

func TestAWorkerKeepsATieredTopicOfItsOwnLocal(t *testing.T) {
	t.Parallel()
	addr := testkit.Address(t)
	start := "start --set remote.storage.new.topics=true --set remote.storage.url=file://" + t.TempDir() +
		" --set group.initial.rebalance.delay.ms=0" + nodeFlags("PLAINTEXT", addr, t.TempDir())
	expect, stop := expectOnce(t, addr), serveUntil(t, start, `"ready"`)
	expect("topic create old -c cleanup.policy=compact", 0)
	stop()
	serveUntil(t, start+" --set connect.enable=true --set connect.offset.storage.topic=old"+
		" --set connect.status.storage.topic=new --set connect.listeners=http://"+testkit.Address(t), `"rest":`)
	expect("topic describe old", 0, "local.retention.ms -1")
	expect("topic describe new", 0, "remote.storage.enable false")
}
