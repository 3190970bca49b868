package cli

import (
	"errors"
	"fmt"
	"os"
	"regexp"
	"strings"
	"testing"

	"github.com/troupe-broker/troupe/actors/testkit"
	"github.com/troupe-broker/troupe/cmd/internal/shell"
)

// metadataRunbook runs the commands of docs/recovery-metadata.md in the working directory.
type metadataRunbook struct {
	*testing.T
	addr, newID string
	stops       map[string]func() int // by settings file
}

func (r *metadataRunbook) check(errs ...error) {
	r.Helper()
	if err := errors.Join(errs...); err != nil {
		r.Fatal(err)
	}
}

func (r *metadataRunbook) configure(name string, id, port int, join string) {
	r.check(os.WriteFile(name+".properties", fmt.Appendf(nil, "node.id=%d\nlog.dirs=%s\nhttp.listener=\n"+
		"listeners=PLAINTEXT://127.0.0.1:%d\npeer.listeners=127.0.0.1:%d\npeer.join=%s\n"+
		"default.replication.factor=3\n", id, name, port, port+10, join), 0o600))
}

func (r *metadataRunbook) follow(script string) {
	r.Helper()
	for line := range strings.Lines(script) {
		args := strings.Fields(strings.ReplaceAll(line, "$NEW_ID", r.newID))[1:]
		if args[0] == "start" {
			s, stop := startServer(r.T, args...)
			r.stops[args[2]] = stop
			s.waitFor(r.T, `"ready"`)
			continue
		}
		out, errs, code := (&session{addr: r.addr}).run("a\nb\n", args)
		if code != 0 {
			r.Fatalf("%s: exit %d\n%s%s", line, code, out, errs)
		}
		if id := regexp.MustCompile(`--cluster-id (\S+)`).FindStringSubmatch(errs); id != nil {
			r.newID = id[1]
		}
	}
}

func (r *metadataRunbook) expect(line string, exit int, text string) {
	r.Helper()
	if out, errs, code := execute(r.T, r.addr, line); code != exit || !strings.Contains(out+errs, text) {
		r.Fatalf("%s: exit %d, want %d and %q\n%s%s", line, code, exit, text, out, errs)
	}
}

// hasRecords waits for the election of a leader, and reads the topic.
func (r *metadataRunbook) hasRecords() {
	r.Helper()
	awaitOutput(r.T, r.addr, "consume t -e", 0)
	r.expect("consume t -e", 0, "a\nb\n")
}

func TestMetadataRunbook(t *testing.T) {
	port := testkit.Ports(t, 15)
	r := &metadataRunbook{T: t, addr: testkit.Loopback(port + 1), stops: map[string]func() int{}}
	page, err := os.ReadFile("../../docs/recovery-metadata.md")
	scripts := regexp.MustCompile("(?s)```sh\n(.*?)```").FindAllStringSubmatch(string(page), -1)
	if len(scripts) != 4 {
		t.Fatalf("%d scripts: %v", len(scripts), err)
	}
	t.Chdir(t.TempDir())
	for id := 1; id <= 3; id++ {
		r.configure(fmt.Sprint("n", id), id, port+id, testkit.Loopback(port+11)+","+testkit.Loopback(port+12))
	}
	r.expect("cluster recover -c n1.properties --yes", shell.ExitFailed, "no metadata to recover")
	r.follow("troupe start -c n1.properties --bootstrap-expect 1\ntroupe start -c n2.properties\n" +
		"troupe start -c n3.properties\ntroupe topic create t\ntroupe produce t\ntroupe cluster health --wait 1m")
	r.expect("cluster recover -c n1.properties --yes", shell.ExitFailed, "the node is running")

	r.stops["n1.properties"]()
	r.check(os.WriteFile("n1/__cluster_metadata-0/quorum-state", nil, 0o600))
	r.follow(scripts[0][1])
	r.hasRecords()

	r.follow("troupe config alter cluster --set metadata.rollback.detected=test")
	r.expect("cluster health", shell.ExitUnhealthy, "committed metadata changes were lost")
	r.follow(scripts[1][1])

	for _, stop := range r.stops {
		stop()
	}
	r.check(os.CopyFS("copy", os.DirFS("n1")), os.RemoveAll("n2/__cluster_metadata-0"), os.RemoveAll("n3"))
	r.expect("cluster recover -c n1.properties", shell.ExitUsage, "add --yes")
	r.expect("cluster recover -c n1.properties --yes --cluster-id=", shell.ExitUsage,
		"not the id of a recovered cluster")
	r.follow(scripts[2][1])
	r.follow(scripts[1][1]) // node 2 may have stopped after node 1, with later metadata
	r.hasRecords()

	r.configure("copy", 1, port+4, "")
	r.addr = testkit.Loopback(port + 4)
	r.follow(scripts[3][1])
	r.hasRecords()

	r.stops["copy.properties"]()
	r.check(os.Remove("copy/meta.properties"))
	r.expect("start -c copy.properties", shell.ExitFailed, "version=1, troupe.format=1, node.id=1")
	list, err := os.ReadFile("copy/directories-checkpoint")
	r.check(err, os.WriteFile("copy/directories-checkpoint", nil, 0o600), os.WriteFile("copy/meta.properties",
		fmt.Appendf(nil, "version=1\ntroupe.format=1\nnode.id=1\ncluster.id=%s\ndirectory.id=%s\n",
			r.newID, strings.Fields(string(list))[1]), 0o600))
	r.expect("start -c copy.properties", shell.ExitFailed, "delete that directories-checkpoint")
	r.check(os.Remove("copy/directories-checkpoint"))
	r.follow("troupe start -c copy.properties")
	r.hasRecords()
}
