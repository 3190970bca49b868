package chaos

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/simulations/process"
)

const affected = 2 // index of the broker that each event hits

// runbookEvents cause what each section of docs/recovery.md is about.
var runbookEvents = map[string]func(c *recoveryCluster){
	"A data disk was replaced": func(c *recoveryCluster) {
		c.Kill(affected)
		c.must(os.RemoveAll(c.Dir(affected)))
	},
	"One of several data disks was replaced": func(c *recoveryCluster) {
		c.StopOne(affected)
		c.configure("log.dirs", c.Dir(affected)+","+c.secondDisk())
		c.restart(affected)
		c.create("on-both-disks", 6)
		c.Kill(affected)
		c.must(os.RemoveAll(c.secondDisk()))
	},
	"A node was restored from a snapshot": func(c *recoveryCluster) {
		c.StopOne(affected)
		old := c.snapshot(affected)
		c.restart(affected)
		c.Kill(affected)
		c.must(os.RemoveAll(c.Dir(affected)))
		c.must(os.Rename(old, c.Dir(affected)))
	},
	"A segment is missing or corrupt": func(c *recoveryCluster) {
		dirs := c.partitionDirs()
		c.StopOne(affected)
		c.damage(affected, dirs[0], "oldest .log", "missing", "")
		c.damage(affected, dirs[1], "oldest .log", "corrupt", "")
		c.must(c.Start(affected))
	},
	"A partition has no leader": func(c *recoveryCluster) {
		c.shell("troupe topic create events -c min.insync.replicas=1; troupe topic reassign events --replicas 3,2")
		c.shell("echo replicated | troupe produce events")
		c.StopOne(1)
		c.shell("echo only-copy | troupe produce events")
		c.Kill(affected)
		c.must(c.Start(1))
		c.awaitFenced()
	},
	"Records were set aside": func(*recoveryCluster) {},
	"A node is replaced": func(c *recoveryCluster) {
		c.Kill(affected)
		c.must(os.RemoveAll(c.Dir(affected)))
		c.configure("node.id", "4")
		c.awaitFenced()
	},
}

// TestRecoveryRunbooks runs the commands of docs/recovery.md in order, on one cluster.
func TestRecoveryRunbooks(t *testing.T) {
	c := startRecoveryCluster(t)
	c.create("orders", 3)
	page, err := os.ReadFile("../../docs/recovery.md")
	c.must(err)
	sections := regexp.MustCompile("(?s)\n## (.*?)\n.*?```sh\n(.*?)```").FindAllStringSubmatch(string(page), -1)
	if blocks := strings.Count(string(page), "```sh"); blocks != len(runbookEvents) || blocks != len(sections) {
		t.Fatalf("%d blocks of commands in %d sections, for %d events", blocks, len(sections), len(runbookEvents))
	}
	for _, section := range sections {
		title, printed := section[1], ""
		t.Log(title)
		if runbookEvents[title] == nil {
			t.Fatal("the section has no event")
		}
		runbookEvents[title](c)
		for line := range strings.Lines(section[2]) {
			if line == "systemctl start troupe\n" {
				c.must(c.Start(affected))
			} else {
				printed = c.shell(strings.ReplaceAll(line, "--wait 10m", "--wait 1m"))
			}
		}
		if title == "Records were set aside" && !strings.Contains(printed, "only-copy") {
			t.Errorf("the truncated record is not in the export:\n%s", printed)
		}
		c.checkRecords()
	}
}

func (c *recoveryCluster) secondDisk() string { return c.Dir(affected) + "b" }

// configure gives the affected broker its original settings and one more, from its next start on.
func (c *recoveryCluster) configure(key, value string) {
	c.Replace(affected, process.Members(c.binary, 3, c.port)[affected].With(map[string]string{key: value}))
}

func (c *recoveryCluster) awaitFenced() {
	c.await(func(ctx context.Context, cl *kgo.Client) error {
		if brokers, err := kadm.NewClient(cl).ListBrokers(ctx); len(brokers) != 2 {
			return fmt.Errorf("%d brokers are live: %v", len(brokers), err)
		}
		return nil
	})
}

func (c *recoveryCluster) shell(script string) string {
	cmd := exec.CommandContext(c.t.Context(), "sh", "-ec", `troupe() { "$BINARY" "$@"; }; `+script)
	cmd.Dir = filepath.Dir(c.Dir(affected))
	cmd.Env = append(os.Environ(), "BINARY="+c.binary, "DATA="+c.Dir(affected), "LOST="+c.secondDisk(),
		"TROUPE_BROKERS="+strings.Join(c.Addrs(), ","))
	out, err := cmd.CombinedOutput()
	if err != nil {
		c.t.Fatalf("%s: %v\n%s", script, err, out)
	}
	return string(out)
}
