package cli

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/actors/env/osenv"
	"github.com/troupe-broker/troupe/actors/testkit"
	"github.com/troupe-broker/troupe/cluster/audit"
	"github.com/troupe-broker/troupe/cluster/config"
	"github.com/troupe-broker/troupe/cmd/internal/shell"
)

func TestAuditVerify(t *testing.T) {
	dir := t.TempDir()
	fsys, err := osenv.New().OpenFS(dir)
	if err != nil {
		t.Fatal(err)
	}
	defer fsys.Close()
	trail, _, err := audit.Open(fsys, 1<<20)
	if err != nil {
		t.Fatal(err)
	}
	now := time.Unix(1, 0)
	if err := trail.Append(audit.Entry{Time: now, Event: "a"}, audit.Entry{Time: now, Event: "b"}); err != nil {
		t.Fatal(err)
	}
	if err := trail.Close(); err != nil {
		t.Fatal(err)
	}
	out, _, code := runToEnd(t, "", "audit verify "+dir)
	_, head, _ := strings.Cut(out, "head")
	head = strings.Fields(head)[0]
	if code != 0 || !strings.Contains(out, "1 to 2, in 1 file") || !strings.HasPrefix(head, "2:") {
		t.Fatalf("exit %d, %q", code, out)
	}
	file := filepath.Join(dir, "00000000000000000001.jsonl")
	raw, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	first := raw[:strings.IndexByte(string(raw), '\n')+1]
	for _, c := range []struct {
		args, says string
		content    []byte
		exit       int
	}{
		{dir + " --head " + head, "No entry was changed", raw, 0},
		{dir, "No entry was changed", first, 0},
		{dir + " --head " + head, "the trail was truncated or replaced", first, shell.ExitUnhealthy},
		{dir, "line 1: found entry 2, expected 1", raw[len(first):], shell.ExitUnhealthy},
		{dir + " --head 2", "the hash has 64 digits", raw, shell.ExitUsage},
		{dir + " --head " + head + "0", "the hash has 64 digits", raw, shell.ExitUsage},
		{dir + " --head abc", "must begin with an entry number", raw, shell.ExitUsage},
		{dir + "/nowhere", "does not exist", raw, shell.ExitNotFound},
	} {
		if err := os.WriteFile(file, c.content, 0o600); err != nil {
			t.Fatal(err)
		}
		if out, said, code := runToEnd(t, "", "audit verify "+c.args); code != c.exit ||
			!strings.Contains(out+said, c.says) {
			t.Errorf("%s: exit %d, %q, %q", c.args, code, out, said)
		}
	}
}

// Every node copies its trail to the topic, whoever leads that and whatever the ACLs say; what somebody else writes there is found out.
func TestTheTrailsOfAllNodesAreInATopic(t *testing.T) {
	t.Parallel()
	addrs, _ := threeNodes(t, func() []string {
		return []string{"--set", "audit.dir=" + t.TempDir(), "--set", "audit.topic=audit", "--set", "super.users=User:ANONYMOUS", "--set", "authorizer.class.name=" + config.StandardAuthorizer}
	})
	for _, node := range []string{"1", "2", "3"} {
		testkit.Eventually(t, func() error {
			out, errs, code := execute(t, addrs[0], "audit verify audit --node "+node)
			if code == shell.ExitUnhealthy {
				t.Fatalf("node %s: %s%s", node, out, errs)
			}
			return testkit.Expect(code == 0 && strings.Contains(out, "in the topic audit"),
				"node %s: exit %d: %s%s", node, code, out, errs)
		})
	}
	if _, errs, code := execute(t, addrs[0], "audit verify audit --node 4"); code != shell.ExitNotFound {
		t.Errorf("a node that is not there: exit %d: %s", code, errs)
	}
	if err := kafkaAt(t, addrs[0]).ProduceSync(t.Context(), &kgo.Record{Topic: "audit", Key: []byte("2"), Value: []byte(`{"event":"nothing happened"}`)}).FirstErr(); err != nil {
		t.Fatal(err)
	}
	if _, errs, code := execute(t, addrs[0], "audit verify audit --node 2"); code != shell.ExitUnhealthy {
		t.Errorf("a forged entry: exit %d: %s", code, errs)
	}
}

func kafkaAt(t *testing.T, addr string) *kgo.Client {
	cl, err := kgo.NewClient(kgo.SeedBrokers(addr))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(cl.Close)
	return cl
}
