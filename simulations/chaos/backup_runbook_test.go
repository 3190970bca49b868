package chaos

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/troupe-broker/troupe/actors/testkit"
	"github.com/troupe-broker/troupe/simulations/process"
)

var (
	backupRunbookAddr = testkit.ProcessAddress()
	branchAddr        = testkit.ProcessAddress() // in place of the page's
)

// backupScenarios cause what each section of the runbook is about, follow it, and check the outcome. Each begins with a
// backup of the orders a, b and c, of which the group billing has consumed two.
var backupScenarios = map[string]func(r *backupRunbook){
	"Check the backup": func(r *backupRunbook) {
		printed := r.follow()
		r.expect(printed[0], "latest point")
		r.expect(printed[1], "SERIES")
		r.expect(printed[2], "orders")
	},
	"A topic was deleted": func(r *backupRunbook) {
		r.shell("troupe topic delete orders --yes")
		r.follow()
		r.checkOrders(backupRunbookAddr, "orders", "a b c")
		r.checkPosition(backupRunbookAddr)
	},
	"A topic has bad records": func(r *backupRunbook) {
		r.env = append(r.env, "TIME="+time.Now().UTC().Format(time.RFC3339Nano))
		r.shell("echo bad | troupe produce orders; troupe backup status --wait 1m")
		if printed := r.follow(); printed[len(printed)-1] != "a\nb\nc\n" {
			r.Errorf("the consumer prints %q", printed[len(printed)-1])
		}
		r.checkOrders(backupRunbookAddr, "orders-before", "a b c")
		r.checkOrders(backupRunbookAddr, "orders", "a b c bad")
	},
	"The cluster is lost": func(r *backupRunbook) {
		r.broker.Kill()
		r.must(errors.Join(os.RemoveAll(r.path("data")), os.RemoveAll(r.path("tiered"))))
		r.expect(r.follow()[0], "orders")
		r.broker.Stop()
		r.must(os.RemoveAll(r.path("backup"))) // the restore is independent
		r.serve("troupe start --config server.properties", backupRunbookAddr)
		r.checkOrders(backupRunbookAddr, "orders", "a b c")
		r.checkPosition(backupRunbookAddr)
	},
	"Branch production for a test": func(r *backupRunbook) {
		r.env = append(r.env, "TROUPE_BACKUP_ENCRYPTION_KEY="+backupKey)
		r.follow()
		r.checkPosition(branchAddr)
		r.shell("echo test | troupe produce orders -b " + branchAddr + "; echo d | troupe produce orders")
		r.checkOrders(branchAddr, "orders", "a b c test")
		r.checkOrders(backupRunbookAddr, "orders", "a b c d")
		r.shell("troupe backup verify --config server.properties")
	},
	"An object is damaged": func(r *backupRunbook) {
		const restore = `troupe restore "$BACKUP" --config server.properties`
		r.broker.Kill()
		object := r.objectWith("billing")
		r.must(errors.Join(os.RemoveAll(r.path("data")), os.Rename(object, r.path("version"))))
		r.follow()
		for _, command := range []string{"troupe backup verify --config server.properties", restore} {
			r.expect(r.shell(command+" 2>&1 || test $? = 4"), filepath.Base(object))
		}
		r.must(os.Rename(r.path("version"), object))
		r.serve(restore, backupRunbookAddr)
		r.checkPosition(backupRunbookAddr)
		r.checkOrders(backupRunbookAddr, "orders", "a b c")
	},
}

// TestBackupRunbook runs the commands of each section of the runbook in docs/backup.md on a new broker.
func TestBackupRunbook(t *testing.T) {
	binary, err := process.Build(t.TempDir())
	page, unread := os.ReadFile("../../docs/backup.md")
	branches, unreadToo := os.ReadFile("../../docs/branches.md")
	if err = errors.Join(err, unread, unreadToo); err != nil {
		t.Fatal(err)
	}
	_, runbook, _ := strings.Cut(string(page), "\n## Runbook\n")
	runbook, _, _ = strings.Cut(runbook, "\n## ")
	sections := strings.Split(runbook, "\n### ")
	sections = append(sections, strings.Split(string(branches), "\n## ")[1])
	if len(sections)-1 != len(backupScenarios) || strings.Contains(sections[0], "```") {
		t.Errorf("%d sections for %d scenarios, or commands outside a section", len(sections)-1, len(backupScenarios))
	}
	blocks := regexp.MustCompile("(?s)```sh\n(.*?)```")
	for _, section := range sections[1:] {
		title, _, _ := strings.Cut(section, "\n")
		t.Run(title, func(t *testing.T) {
			if backupScenarios[title] == nil {
				t.Fatal("the section has no scenario")
			}
			r := startBackupRunbook(t, binary)
			for _, block := range blocks.FindAllStringSubmatch(section, -1) {
				r.commands = slices.AppendSeq(r.commands, strings.Lines(block[1]))
			}
			backupScenarios[title](r)
			if len(r.commands) > 0 {
				t.Errorf("the scenario has not run %q", r.commands)
			}
		})
	}
}

// backupRunbook is an operator's shell, in a directory with server.properties, a broker's data and its stores.
type backupRunbook struct {
	*testing.T
	ctx      context.Context
	dir      string
	env      []string
	broker   *process.Broker // the last one started
	commands []string        // of the section, until they have run
}

func startBackupRunbook(t *testing.T, binary string) *backupRunbook {
	ctx, cancel := context.WithTimeout(t.Context(), 3*time.Minute)
	t.Cleanup(cancel)
	r := &backupRunbook{T: t, ctx: ctx, dir: t.TempDir()}
	backup := "file://" + r.path("backup")
	r.env = append(os.Environ(), "BACKUP="+backup, "TROUPE_BROKERS="+backupRunbookAddr,
		"PATH="+r.dir+string(os.PathListSeparator)+os.Getenv("PATH"))
	settings := process.Properties(map[string]string{
		"listeners": "PLAINTEXT://" + backupRunbookAddr, "http.listener": "", "log.dirs": r.path("data"),
		"backup.enable": "true", "backup.encryption.key": backupKey, "backup.url": backup, "backup.interval.ms": "200",
		"remote.storage.url": "file://" + r.path("tiered"), "offsets.topic.num.partitions": "1",
		"remote.log.manager.task.interval.ms": "500",
	})
	r.must(os.Symlink(binary, r.path("troupe")))
	r.must(os.WriteFile(r.path("server.properties"), []byte(strings.Join(settings, "\n")), 0o600))
	r.serve("troupe start --config server.properties", backupRunbookAddr)
	r.shell(`troupe topic create orders -p 1; printf 'a\nb\nc\n' | troupe produce orders
		troupe group seek billing --topic orders --to 2; troupe backup status --wait 1m`)
	return r
}

func (r *backupRunbook) must(err error) {
	r.Helper()
	if err != nil {
		r.Fatal(err)
	}
}

func (r *backupRunbook) path(name string) string { return filepath.Join(r.dir, name) }

// follow runs the section's commands, and returns the standard output of those that end.
func (r *backupRunbook) follow() (printed []string) {
	for _, line := range r.commands {
		line = strings.ReplaceAll(line, "127.0.0.1:19092", branchAddr)
		switch {
		case !strings.HasPrefix(line, "troupe restore ") || strings.Contains(line, "--dry-run"):
			printed = append(printed, r.shell(line))
		case strings.Contains(line, branchAddr):
			r.serve(line, branchAddr)
		default:
			r.serve(line, backupRunbookAddr)
		}
	}
	r.commands = nil
	return printed
}

func (r *backupRunbook) command(script string) *exec.Cmd {
	cmd := exec.CommandContext(r.ctx, "sh", "-ec", script)
	cmd.Dir, cmd.Env = r.dir, r.env
	return cmd
}

func (r *backupRunbook) shell(script string) string {
	r.Helper()
	var stderr strings.Builder
	cmd := r.command(script)
	cmd.Stderr = &stderr
	out, err := cmd.Output()
	if err != nil {
		r.Fatalf("%s: %v\n%s%s\nthe broker's log ends:\n%s", script, err, out, &stderr, r.broker.Tail())
	}
	return string(out)
}

// serve runs a command that becomes a broker, until the test ends.
func (r *backupRunbook) serve(line, addr string) {
	r.Helper()
	b, err := process.Start(process.Subject{Name: line, Addr: addr,
		Command: func(string, map[string]string) (*exec.Cmd, error) { return r.command("exec " + line), nil },
	}, r.TempDir(), nil)
	r.must(err)
	r.Cleanup(b.Kill)
	r.broker = b
}

func (r *backupRunbook) expect(printed, text string) {
	r.Helper()
	if !strings.Contains(printed, text) {
		r.Errorf("the output lacks %q:\n%s", text, printed)
	}
}

func (r *backupRunbook) checkOrders(addr, topic, want string) {
	r.Helper()
	got := r.shell(fmt.Sprintf("troupe consume %s -o :end -b %s", topic, addr))
	if strings.Join(strings.Fields(got), " ") != want {
		r.Errorf("%s on %s has %q, want %s", topic, addr, got, want)
	}
}

func (r *backupRunbook) checkPosition(addr string) {
	r.Helper()
	r.expect(r.shell("troupe group export billing -o csv -b "+addr), "orders,0,2\n")
}

// objectWith returns a file of the backup with records that contain a text.
func (r *backupRunbook) objectWith(text string) (found string) {
	r.must(filepath.WalkDir(r.path("backup"), func(name string, entry fs.DirEntry, err error) error {
		if err != nil || entry.IsDir() {
			return err
		}
		content, err := os.ReadFile(name)
		if strings.Contains(string(content), text) {
			found = name
		}
		return err
	}))
	if found == "" {
		r.Fatalf("no object contains %q", text)
	}
	return found
}
