package cli

import (
	"errors"
	"net"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"sync"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/actors/testkit"
	"github.com/troupe-broker/troupe/cmd/internal/clitest"
	"github.com/troupe-broker/troupe/cmd/internal/server"
	"github.com/troupe-broker/troupe/cmd/internal/shell"
)

var restoreKey = " --set backup.encryption.key=" + strings.Repeat("k", 32)

func nodeFlags(protocol, addr, dir string) string {
	return " --set http.listener= --set listeners=" + protocol + "://" + addr + " --set log.dirs=" + dir
}

// serveUntil runs a broker's command line, and returns when its log has a text.
func serveUntil(t *testing.T, line, text string) (stop func() int) {
	t.Helper()
	s, stop := startServer(t, strings.Fields(line)...)
	s.waitFor(t, text)
	return stop
}

func TestClusterIsRestoredFromTheStoreAlone(t *testing.T) {
	t.Parallel()
	addr := testkit.Address(t)
	store, original, restored := t.TempDir(), t.TempDir(), filepath.Join(t.TempDir(), "new")
	url, expect := " file://"+store, expectOnce(t, addr)
	stop := serveUntil(t, "start "+strings.Join(backupFlags(store), " ")+nodeFlags("PLAINTEXT", addr, original),
		`"ready"`)
	expect("topic create orders", 0)
	produceLines(t, addr, "orders", "first\nsecond\n")
	expect("backup status --wait 1m", 0)
	stop()

	command := "restore" + url + restoreKey + nodeFlags("PLAINTEXT", addr, restored)
	expect("backup list"+url, 0, "SERIES POINT")
	expect("backup list"+url+restoreKey+"x", 0, "needs another key")
	expect("backup list file://"+t.TempDir(), shell.ExitNotFound, "no backup")
	expect("backup verify"+url+restoreKey, 0, "orders 1 3 2", "can be restored")
	expect("backup verify"+url, shell.ExitUsage, "backup.encryption.key")
	expect("backup verify"+url+restoreKey+"x", shell.ExitAuth, "wrong encryption key", "metadata/")
	expect(command+" --at 2999-01-01", shell.ExitUsage, "in the future")
	expect(command+" --at 2001-01-01", shell.ExitNotFound, "no restore point is as early")
	expect(command+" --at=", shell.ExitUsage, "empty")
	expect(command+" --set peer.listeners="+testkit.Address(t), shell.ExitUsage, "remote.storage.url")
	expect(command+" --set log.dirs="+original, shell.ExitUsage, "has the data of a cluster")
	expect(command+" --dry-run", 0, "orders 1 3 2")
	if _, err := os.Stat(restored); err == nil {
		t.Fatal("a dry run or a refused restore has created the data directory")
	}

	busy, err := net.Listen("tcp", addr)
	if err != nil {
		t.Fatal(err)
	}
	expect(command, shell.ExitFailed, "the address is in use")
	_ = busy.Close()
	expect("start"+nodeFlags("PLAINTEXT", addr, restored), shell.ExitUsage, "was interrupted", "troupe restore"+url)

	serveUntil(t, command, "the cluster is restored")()
	expect(command+" --point 1000000", shell.ExitUsage, "restored from another point")
	stop = serveUntil(t, command, "the cluster is restored")
	expect("backup status --wait 1m", 0, "independent yes")
	expect("backup status", shell.ExitUnhealthy, "backups are off")
	stop()

	objects, _ := filepath.Glob(filepath.Join(store, "backups", "*", "shared", "*"))
	if len(objects) == 0 {
		t.Fatal("the backup has no shared object")
	}
	for _, name := range objects {
		if err := os.Remove(name); err != nil {
			t.Fatal(err)
		}
	}
	expect("backup verify"+url+restoreKey, shell.ExitUnhealthy, "partition 0 of topic orders", "/shared/")
	expect(command+" --set log.dirs="+t.TempDir(), shell.ExitUnhealthy, "/shared/", "--allow-damage")
	serveUntil(t, "start"+nodeFlags("PLAINTEXT", addr, restored), `"ready"`)
	expect("consume orders -o :end", 0, "first second")
}

func TestSecureRestoreKeepsPasswordsUnlessAskedTo(t *testing.T) {
	t.Parallel()
	addr := testkit.Address(t)
	store, original, restored, expect := t.TempDir(), t.TempDir(), t.TempDir(), expectOnce(t, addr)
	admin := func(ca, password string) string {
		return " --user admin --tls-ca " + filepath.Join(ca, "secure", server.AuthorityFile) +
			" --password-file " + filepath.Join(password, "secure", server.AdminSecretFile)
	}
	stop := serveUntil(t, "start --secure "+strings.Join(backupFlags(store), " ")+nodeFlags("SASL_SSL", addr, original),
		"secured: clients need")
	expect("acl allow billing read topic:orders"+admin(original, original), 0)
	expect("backup status --wait 1m"+admin(original, original), 0)
	stop()

	command := "restore file://" + store + restoreKey
	expect(command+" --dry-run", 0, "1 user", "every client can do everything")
	command += " --secure" + nodeFlags("SASL_SSL", addr, restored)
	stop = serveUntil(t, command, "--reset-admin")
	expect("acl list"+admin(restored, original), 0, "billing")
	expect("acl list"+admin(restored, restored), shell.ExitAuth)
	stop()
	serveUntil(t, command+" --reset-admin", "password of admin is reset")
	expect("acl list"+admin(restored, restored), 0, "billing")
}

func TestBackupReplacesAnObjectThatIsCorrupt(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct{ flags, trigger string }{
		"found by the periodic check": {flags: " --set backup.retention.ms=10000", trigger: "topic list"},
		"found through a restore":     {trigger: "topic restore orders --as copy"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			addr := testkit.Address(t)
			store, expect := t.TempDir(), expectOnce(t, addr)
			s, _ := startServer(t, strings.Fields("start "+strings.Join(backupFlags(store), " ")+c.flags+
				nodeFlags("PLAINTEXT", addr, t.TempDir()))...)
			s.waitFor(t, `"ready"`)
			expect("topic create orders", 0)
			produceLines(t, addr, "orders", "first\n")
			expect("backup status --wait 1m", 0)
			objects, _ := filepath.Glob(filepath.Join(store, "backups", "*", "*", "*.log"))
			for _, name := range objects {
				if data, err := os.ReadFile(name); err == nil {
					data[len(data)/3] ^= 1
					clitest.AsFile(t, name, data)
				}
			}
			execute(t, addr, c.trigger)
			// The change of backup.damage is logged earlier, but the auditor sets it again until it has seen it.
			s.waitFor(t, `"the backup has a problem","error":"restore points are corrupt or incomplete`)
			execute(t, addr, "topic delete copy --yes")
			expect("config alter cluster --unset backup.damage", 0)
			expect("backup status --wait 1m", 0)
			expect("backup verify file://"+store+restoreKey, 0, "orders 1 3 1")
		})
	}
}

func TestTopicRestoreDoesNotGuessBetweenTopicsOfOneName(t *testing.T) {
	t.Parallel()
	addr := testkit.Address(t)
	expect := startAlone(t, addr, backupFlags(t.TempDir())...)
	for _, lines := range []string{"wanted\n", "unwanted\n"} {
		expect("topic create orders", 0)
		produceLines(t, addr, "orders", lines)
		expect("backup status --wait 1m", 0)
		expect("topic delete orders --yes", 0)
	}
	_, said, code := execute(t, addr, "topic restore orders")
	first := regexp.MustCompile(`last points (\d+) `).FindStringSubmatch(said)
	if code == 0 || first == nil {
		t.Fatalf("exit %d: %s", code, said)
	}
	expect("topic restore orders --point "+first[1], 0)
	if got := expect("consume orders -o :end", 0); got != "wanted\n" {
		t.Errorf("%q", got)
	}
}

func TestBackupKeepsSecretsAndReportsALostKey(t *testing.T) {
	t.Parallel()
	addr := testkit.Address(t)
	store, expect := t.TempDir(), expectOnce(t, addr)
	start := "start --set backup.secret.topics=vault " + strings.Join(backupFlags(store), " ") +
		nodeFlags("PLAINTEXT", addr, t.TempDir())
	stop := serveUntil(t, start, `"ready"`)
	expect("topic create vault", 0)
	produceLines(t, addr, "vault", "the-password\n")
	expect("backup status --wait 1m", 0)
	expect("topic restore vault --as copy", shell.ExitUsage, "vault.restored")
	expect("topic restore vault --as vault.restored-1 --wait 1m", 0)
	expect("consume vault.restored-1 -o :end", 0, "the-password")
	expect("backup status --wait 1m", 0)
	stop()
	objects, _ := filepath.Glob(filepath.Join(store, "backups", "*", "shared", "*"))
	if len(objects) < 2 {
		t.Fatalf("objects: %v", objects)
	}
	for _, name := range objects {
		if data, err := os.ReadFile(name); err != nil || strings.Contains(string(data), "the-password") {
			t.Errorf("%s: %q, %v", name, data, err)
		}
	}

	newKey := " --set backup.encryption.key=" + strings.Repeat("n", 32)
	stop = serveUntil(t, start+newKey, `"ready"`)
	awaitOutput(t, addr, "backup status", shell.ExitUnhealthy, "oldest restore points", "wrong encryption key")
	stop()
	serveUntil(t, start+newKey+","+strings.Repeat("k", 32), `"ready"`)
	expect("backup status --wait 1m", 0)
}

func TestBackupReportsAStoreThatHasLostItsSeries(t *testing.T) {
	t.Parallel()
	addr := testkit.Address(t)
	disk, expect := filepath.Join(t.TempDir(), "disk"), expectOnce(t, addr)
	start := "start " + strings.Join(backupFlags(t.TempDir()), " ") + " --set backup.url=file://" + disk +
		nodeFlags("PLAINTEXT", addr, t.TempDir())
	stop := serveUntil(t, start, `"ready"`)
	awaitOutput(t, addr, "config describe cluster", 0, "backup.series")
	move := func(from, to string) {
		stop()
		if err := errors.Join(os.RemoveAll(to), os.Rename(from, to)); err != nil {
			t.Fatal(err)
		}
		stop = serveUntil(t, start, `"ready"`)
	}
	move(disk, disk+".unmounted")
	awaitOutput(t, addr, "backup status", shell.ExitUnhealthy, "has lost the series")
	move(disk+".unmounted", disk)
	expect("backup status --wait 1m", 0, "_1 latest point")
	move(disk, disk+".lost")
	awaitOutput(t, addr, "cluster health", shell.ExitUnhealthy, "has lost the series")
	expect("config alter cluster --unset backup.series", 0)
	expect("backup status --wait 1m", 0, "_2 latest point")
}

func TestTopicsAreRestoredAtOnceWithAWordOnOpenTransactions(t *testing.T) {
	t.Parallel()
	addr := testkit.Address(t)
	expect := startAlone(t, addr, backupFlags(t.TempDir())...)
	expect("topic create orders", 0)
	client, err := kgo.NewClient(kgo.SeedBrokers(addr), kgo.TransactionalID("open"))
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	if err = client.BeginTransaction(); err == nil {
		err = client.ProduceSync(t.Context(), &kgo.Record{Topic: "orders"}).FirstErr()
	}
	if err != nil {
		t.Fatal(err)
	}
	expect("backup status --wait 1m", 0)
	var restores sync.WaitGroup
	for i := range 12 {
		restores.Go(func() {
			out, said, code := execute(t, addr, "topic restore orders --as copy-"+strconv.Itoa(i))
			if code != 0 || !strings.Contains(out, "transactions were open") {
				t.Errorf("exit %d: %s%s", code, out, said)
			}
		})
	}
	restores.Wait()
}

func TestBackupCommandsAcceptTheFileThatNodesShare(t *testing.T) {
	t.Parallel()
	addr, store := testkit.Address(t), t.TempDir()
	expect := startAlone(t, addr, backupFlags(store)...)
	expect("config alter cluster --set backup.exclude.topics=_schemas", shell.ExitFailed, "no internal topic")
	expect("config alter cluster --set backup.exclude.topics=tmp-*", 0)
	expect("topic create tmp-1", 0)
	expect("backup status --wait 1m", 0, "excluded tmp-1")
	file := filepath.Join(t.TempDir(), "shared.properties")
	shared := "peer.join=" + testkit.Address(t) + "\npeer.bootstrap.expect=3\nbackup.url=file://" + store + "\n"
	clitest.AsFile(t, file, []byte(shared))
	expect("restore --dry-run file://"+store+restoreKey+" --config "+file, 0, "tmp-1")
	clitest.AsFile(t, file, []byte(shared+"node.id=${NODE_ID}\n"))
	expect("backup list --config "+file, 0, "ok, excludes tmp-1")
	expect("backup verify --config "+file+restoreKey, 0)
}
