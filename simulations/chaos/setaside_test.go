package chaos

import (
	"fmt"
	"io"
	"net/http"
	"os"
	"strings"
	"testing"
)

// expect runs a script that may fail, and requires its exit code and some texts in its output.
func (c *recoveryCluster) expect(script string, code int, texts ...string) {
	c.t.Helper()
	out := c.shell(fmt.Sprintf("status=0; %s || status=$?; echo exit $status", script))
	for _, text := range append(texts, fmt.Sprintf("exit %d\n", code)) {
		if !strings.Contains(out, text) {
			c.t.Fatalf("%s: no %q in\n%s", script, text, out)
		}
	}
}

func (c *recoveryCluster) metrics(i int) string {
	resp, err := http.Get(fmt.Sprintf("http://127.0.0.1:%d/metrics", c.port+3*i+2))
	c.must(err)
	body, err := io.ReadAll(resp.Body)
	c.must(err)
	c.must(resp.Body.Close())
	return string(body)
}

func TestSetAsideRecordsAreReportedUntilExportedOrDiscarded(t *testing.T) {
	c := startRecoveryClusterWith(t, map[string]string{
		"authorizer.class.name":          "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
		"allow.everyone.if.no.acl.found": "true", "log.set.aside.bytes": "1",
	})
	const each = "for t in kept dropped secret; do %s; done"
	c.shell(fmt.Sprintf(each, "troupe topic create $t -p 1 -c min.insync.replicas=1; "+
		"troupe topic reassign $t --replicas 3,2; echo replicated | troupe produce $t"))
	c.StopOne(1)
	c.shell(fmt.Sprintf(each, `echo '{"key":"k","value":"only-copy"}' | troupe produce $t -J`))
	c.Kill(affected)
	c.must(c.Start(1))
	c.awaitFenced()
	c.shell(fmt.Sprintf(each, "troupe topic elect $t --unclean --yes; echo later | troupe produce $t"))
	c.must(c.Start(affected))
	c.await(c.inSync)
	c.StopOne(affected) // the report survives a restart
	c.must(c.Start(affected))
	c.await(c.inSync)

	c.expect("troupe cluster health", 4, "kept-0 offsets 1-1 on node 3", "set-aside export")
	c.expect("troupe why kept", 0, "fail  records", "kept-0 offsets 1-1 on node 3")
	series := `troupe_set_aside_records{offsets="1-1",partition="0",topic="kept"} 1`
	if got := c.metrics(affected); !strings.Contains(got, series) {
		t.Errorf("no %s in\n%s", series, got)
	}

	c.shell("troupe acl allow '*' describe,delete topic:secret")
	c.expect("troupe cluster set-aside export secret --to saved", 5, "failed")
	c.expect("troupe cluster set-aside discard dropped </dev/null", 2, "--yes")
	c.expect("troupe cluster set-aside discard dropped --dry-run", 0, "would be deleted")
	c.expect("troupe cluster set-aside list", 0, "kept", "dropped", "secret")

	c.shell("troupe cluster set-aside export kept --to saved; cat saved/* | troupe produce kept -J")
	c.expect("troupe consume kept -e -o jsonl", 0, `"key":"k"`, "only-copy", "later")
	c.shell("troupe cluster set-aside discard dropped --yes")
	c.expect("troupe cluster set-aside discard dropped --yes", 3, "no records")

	c.shell("troupe acl allow '*' describe,describe_configs cluster")
	c.expect("troupe cluster set-aside discard --yes", 5, "failed")
	c.expect("troupe cluster health", 4, "secret-0")
	c.shell("troupe topic delete secret --yes; troupe cluster health --wait 1m")
}

func TestUncleanElectionIsReportedAfterTheLastCopyIsGone(t *testing.T) {
	c := startRecoveryClusterWith(t, map[string]string{
		"authorizer.class.name":          "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
		"allow.everyone.if.no.acl.found": "true",
	})
	const each = "for t in events secret; do %s; done"
	c.shell(fmt.Sprintf(each, "troupe topic create $t -p 1 -c min.insync.replicas=1 "+
		"-c unclean.leader.election.enable=true; troupe topic reassign $t --replicas 3,2; seq 2 | troupe produce $t"))
	c.StopOne(1)
	c.shell(fmt.Sprintf(each, "echo lost | troupe produce $t"))
	c.Kill(affected)
	c.must(c.Start(1))
	c.awaitFenced()
	c.shell(fmt.Sprintf(each, "echo later | troupe produce $t"))
	c.expect("troupe cluster accept-loss --dry-run", 0, "events", "would be accepted")
	c.must(os.RemoveAll(c.Dir(affected)))
	c.must(c.Start(affected))
	c.await(c.inSync)

	c.expect("troupe cluster health", 4, "events-0 from offset 2", "accept-loss")
	c.expect("troupe why events", 0, "events-0 from offset 2")
	if got := c.metrics(affected); !strings.Contains(got, "troupe_unclean_election_partitions 2") {
		t.Errorf("the elections are not counted in\n%s", got)
	}
	c.expect("troupe cluster accept-loss </dev/null", 2, "--yes")
	c.expect("troupe cluster accept-loss other --yes", 3, "no unclean election")
	c.expect("troupe cluster accept-loss events --yes", 0, "accepted")

	c.shell("troupe acl allow '*' describe,describe_configs cluster")
	c.expect("troupe cluster accept-loss --yes", 5)
	c.expect("troupe cluster health", 4, "secret-0")
	c.shell("troupe topic delete secret --yes; troupe cluster health --wait 1m")
}
