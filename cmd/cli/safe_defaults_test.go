package cli

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl/scram"

	"github.com/troupe-broker/troupe/actors/testkit"
	"github.com/troupe-broker/troupe/cmd/internal/shell"
	"github.com/troupe-broker/troupe/simulations/troupetest"
)

// expectOutput runs a command once, with a line of input.
func expectOutput(t *testing.T, addr, line string, code int, parts ...string) {
	t.Helper()
	out, errs, got := (&session{addr: addr}).run("input\n", splitWords(line))
	for _, part := range parts {
		if !strings.Contains(out+errs, part) {
			t.Errorf("%s: no %q in\n%s%s", line, part, out, errs)
		}
	}
	if got != code {
		t.Fatalf("%s: exit %d, want %d\n%s%s", line, got, code, out, errs)
	}
}

func TestAChangeThatCanDeleteRecordsNeedsConfirmation(t *testing.T) {
	t.Parallel()
	addr := troupeAt(t)
	expectOutput(t, addr, "topic alter t -c retention.ms=1d", 0, "retention.ms=86400000", "the topic is empty")
	expectOutput(t, addr, "produce t", 0)
	for line, risk := range map[string]string{
		"topic alter t -c retention.ms=0":             "the topic has 1 record",
		"topic alter t -c cleanup.policy=compact":     "all but the last record of each key",
		"config alter topic/t -c retention.bytes=1KB": "to 1000",
		"config alter cluster -c log.retention.ms=1h": "from 604800000 to 3600000",
		"config alter broker/1 -c log.retention.ms=7": "from 604800000 to 7",
	} {
		expectOutput(t, addr, line, shell.ExitUsage, "refused", risk, "--yes")
		expectOutput(t, addr, line+" --dry-run", 0, risk)
	}
	expectOutput(t, addr, "config describe topic/t", 0, "86400000")
	expectOutput(t, addr, "topic alter t -c retention.ms=30d", 0)
	expectOutput(t, addr, "topic alter t -c max.message.bytes=1KiB", 0, "rejects larger records")
	expectOutput(t, addr, "topic alter t --unset retention.ms", shell.ExitUsage, "refused")
	expectOutput(t, addr, "topic alter t --unset retention.ms --yes", 0, "deletes older records")
}

func TestThreeNodesKeepThreeCopiesAndSayWhichStopIsSafe(t *testing.T) {
	t.Parallel()
	addrs, stops := threeNodes(t)
	addr := addrs[0]
	expectOutput(t, addr, "topic create kept -p 3", 0)
	expectOutput(t, addr, "cluster maintenance 2 --dry-run", 0)
	expectOutput(t, addr, "topic create old -p 3 --replication 2", 0)
	expectOutput(t, addr, "cluster maintenance 2", shell.ExitUnhealthy, "not safe to stop node 2", "old")
	awaitOutput(t, addr, "cluster health", 0, "topic reassign --replication 3")
	expectOutput(t, addr, "topic reassign --replication 3", 0)
	awaitOutput(t, addr, "cluster maintenance 2 --dry-run", 0)
	expectOutput(t, addr, "topic create strict -c min.insync.replicas=3", 0)
	expectOutput(t, addr, "cluster maintenance 2", shell.ExitUnhealthy, "lower min.insync.replicas", "--replication 4")
	stops[2]()
	awaitOutput(t, addr, "cluster maintenance 2 --dry-run", shell.ExitUnhealthy, "kept", "no majority")
}

func TestANewcomerGetsAFreeIDAndNeedsTheSettingsOfTheCluster(t *testing.T) {
	t.Parallel()
	first, peer := testkit.Address(t), testkit.Address(t)
	node := func(listener, peers, dir string, more ...string) []string {
		return append([]string{
			"start", "--set", "listeners=PLAINTEXT://" + listener, "--set", "peer.listeners=" + peers,
			"--set", "log.dirs=" + dir, "--set", "http.listener=", "--join", peer,
		}, more...)
	}
	const forever = "--set=log.retention.ms=-1"
	s, _ := startServer(t, node(first, peer, t.TempDir(), forever, "--bootstrap-expect=1")...)
	s.waitFor(t, `"ready"`)

	_, errs, code := new(session).run("", node(testkit.Address(t), testkit.Address(t), t.TempDir()))
	if code == 0 || !strings.Contains(errs, `log.retention.ms is "604800000" here and "-1" in the cluster`) {
		t.Errorf("exit %d: %s", code, errs)
	}

	second := node(testkit.Address(t), testkit.Address(t), t.TempDir(), forever)
	var ids []string
	for range 2 {
		s, stop := startServer(t, second...)
		s.waitFor(t, `"ready"`)
		out, _, _ := execute(t, first, "cluster nodes -o json")
		ids = append(ids, fmt.Sprint(strings.Count(out, `"id"`)))
		stop()
	}
	if ids[0] != "2" || ids[1] != "2" {
		t.Errorf("the cluster has %v nodes", ids)
	}
}

func TestHealthWaitsUntilTopicsHaveGainedTheirReplicas(t *testing.T) {
	t.Parallel()
	first, peer := testkit.Address(t), testkit.Address(t)
	start := func(listener, peers string, more ...string) {
		s, _ := startServer(t, append([]string{
			"start", "--set", "listeners=PLAINTEXT://" + listener, "--set", "peer.listeners=" + peers,
			"--set", "log.dirs=" + t.TempDir(), "--set", "http.listener=", "--join", peer,
		}, more...)...)
		s.waitFor(t, `"ready"`)
	}
	start(first, peer, "--bootstrap-expect=1")
	expectOutput(t, first, "topic create t -p 100", 0)
	start(testkit.Address(t), testkit.Address(t))
	expectOutput(t, first, "cluster health --wait 2m", 0)
	if out, _, _ := execute(t, first, "topic reassign"); strings.Contains(out, "\nt ") {
		t.Errorf("healthy during\n%s", out)
	}
	if out, _, _ := execute(t, first, "cluster health"); strings.Contains(out, "replication factor 1") {
		t.Errorf("healthy with\n%s", out)
	}
}

func TestABrokerThatHasLostItsRetentionDoesNotStart(t *testing.T) {
	t.Parallel()
	start := []string{
		"start", "--set", "listeners=PLAINTEXT://" + testkit.Address(t), "--set", "log.dirs=" + t.TempDir(),
		"--set", "http.listener=",
	}
	s, stop := startServer(t, append(start, "--set=log.retention.ms=-1")...)
	s.waitFor(t, `"ready"`)
	stop()
	_, errs, code := new(session).run("", start)
	if code == 0 || !strings.Contains(errs, `log.retention.ms was "-1" and is now missing`) {
		t.Errorf("exit %d: %s", code, errs)
	}
	s, _ = startServer(t, append(start, "--set=log.retention.ms=7d")...)
	s.waitFor(t, `"ready"`)
}

func TestADeletedUserLosesItsConnectionsAndItsACLs(t *testing.T) {
	t.Parallel()
	port := testkit.Ports(t, 2)
	admin, secured := fmt.Sprint("127.0.0.1:", port), fmt.Sprint("127.0.0.1:", port+1)
	s, _ := startServer(t, "start", "--set", "listeners=PLAINTEXT://"+admin+",SASL_PLAINTEXT://"+secured,
		"--set", "log.dirs="+t.TempDir(), "--set", "http.listener=")
	s.waitFor(t, `"ready"`)
	expectOutput(t, admin, "user create alice", 0)
	expectOutput(t, admin, "topic create t", 0)
	expectOutput(t, admin, "produce t", 0)
	client, err := kgo.NewClient(kgo.SeedBrokers(secured), kgo.ConsumeTopics("t"), kgo.FetchMaxWait(time.Minute),
		kgo.SASL(scram.Auth{User: "alice", Pass: "input"}.AsSha256Mechanism()))
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	if fetches := client.PollFetches(ctx); fetches.NumRecords() != 1 {
		t.Fatal(fetches.Err())
	}
	expectOutput(t, admin, "user delete alice --yes", 0)
	expectOutput(t, admin, "produce t", 0)
	fetches := client.PollFetches(ctx)
	if fetches.NumRecords() > 0 || !strings.Contains(fmt.Sprint(fetches.Err()), "SASL_AUTHENTICATION_FAILED") {
		t.Errorf("%d records, %v", fetches.NumRecords(), fetches.Err())
	}
}

func TestTheACLsOfADeletedUserDoNotPassToTheNext(t *testing.T) {
	t.Parallel()
	addr := troupetest.Start(t, troupetest.Set("super.users", "User:ANONYMOUS"),
		troupetest.Set("authorizer.class.name", "org.apache.kafka.metadata.authorizer.StandardAuthorizer"),
	).Bootstrap()[0]
	for _, user := range []string{"alice", "bob"} {
		expectOutput(t, addr, "user create "+user, 0)
		expectOutput(t, addr, "acl allow "+user+" read topic:t", 0)
	}
	expectOutput(t, addr, "user delete alice --yes", 0)
	if out, _, _ := execute(t, addr, "acl list"); strings.Contains(out, "alice") || !strings.Contains(out, "bob") {
		t.Errorf("the ACLs are\n%s", out)
	}
	expectOutput(t, addr, "user delete bob --mechanism SCRAM-SHA-256 --yes", 0) // as Kafka's tools do
	awaitOutput(t, addr, "cluster health", 0, "the deleted user bob still has ACLs")
	expectOutput(t, addr, "user create bob", 0, "ACL")
	awaitOutput(t, addr, "cluster health", 0, "the new user bob has the ACLs of a deleted one")
	expectOutput(t, addr, "user create bob --replace", 0)
	if out, _, _ := execute(t, addr, "cluster health"); strings.Contains(out, "bob") {
		t.Errorf("health is\n%s", out)
	}
}
