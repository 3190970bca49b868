package cli

import (
	"context"
	"fmt"
	"regexp"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/troupe-broker/troupe/actors/env/osenv"
	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/actors/testkit"
	"github.com/troupe-broker/troupe/cluster/config"
	"github.com/troupe-broker/troupe/cmd/internal/server"
	"github.com/troupe-broker/troupe/cmd/internal/shell"
	"github.com/troupe-broker/troupe/cmd/node"
	"github.com/troupe-broker/troupe/simulations/troupetest"
)

// tableOperator runs commands against a broker.
type tableOperator struct {
	*testing.T
	broker string
}

// expect checks the exit code, and that the output has each of the texts. It must lack those that begin with "!".
func (o tableOperator) expect(line string, exit int, texts ...string) {
	o.Helper()
	out, said, code := runToEnd(o.T, "", line+" -b "+o.broker)
	out = strings.Join(strings.Fields(out+said), " ")
	for _, text := range texts {
		if text, absent := strings.CutPrefix(text, "!"); strings.Contains(out, text) == absent {
			o.Errorf("%s: has %q: %v: %s", line, text, absent, out)
		}
	}
	if code != exit {
		o.Errorf("%s: exit %d, want %d: %s", line, code, exit, out)
	}
}

// startWithTable starts a broker whose writer reports the stored status.
func startWithTable(t *testing.T, status *atomic.Pointer[protocol.TableStatus]) (tableOperator, registryUser) {
	metrics := testkit.Address(t)
	o, web := tableOperator{t, testkit.Address(t)}, registryUser{T: t, url: "http://" + metrics}
	settings, err := server.BrokerSettings("", nil, []string{
		"log.dirs=" + t.TempDir(), "listeners=PLAINTEXT://" + o.broker, "http.listener=" + metrics,
		"iceberg.storage.url=file:///unused", "authorizer.class.name=" + config.StandardAuthorizer,
		"allow.everyone.if.no.acl.found=true",
	})
	web.check(err)
	status.Store(&protocol.TableStatus{})
	n, err := node.Start(t.Context(), osenv.New(), node.Config{Settings: settings,
		Tables: func() []protocol.TableStatus { return []protocol.TableStatus{*status.Load()} }})
	web.check(err)
	t.Cleanup(func() { web.check(n.Stop(context.Background())) })
	return o, web
}

func TestTheStatusOfAnIcebergTableReachesOperators(t *testing.T) {
	t.Parallel()
	var status atomic.Pointer[protocol.TableStatus]
	o, web := startWithTable(t, &status)
	o.expect("topic create a.b --set iceberg.enable=true", 0)
	o.expect("topic describe a.b", 0, "iceberg table kafka.a_b table state starting", "!lag", "!iceberg_scan")
	s := protocol.TableStatus{
		Topic: "a.b", Namespace: "kafka", Name: "a_b", State: protocol.TableRunning, Mode: "append", Rows: 7, Lag: 3,
		Location: "file:///o'bucket/a%20b", Metadata: "s3://bucket/v1.json", DeadLetterLocation: "s3://bucket/dlq",
		Interval: 60_000, LagTime: 200_000, LastCommit: 1000,
	}
	status.Store(new(s))
	o.expect("topic describe a.b", 0, "lag 3 offsets, for 3m20s", "rows 7,", "!dlq",
		"SELECT * FROM iceberg_scan('/o''bucket/a%20b') LIMIT 10;")
	o.expect("why a.b", 0, "nothing is wrong")

	s.External, s.DeadLetters, s.Skipped, s.Warnings = true, 2, 5, []string{"bucket warning"}
	status.Store(new(s))
	o.expect("topic describe a.b -o json", 0, "iceberg_scan('s3://bucket/v1.json')", "iceberg_scan('s3://bucket/dlq')")
	o.expect("cluster health", 0, "none stopped", "2 dead letters", "skipped 5 offsets", "bucket warning")
	o.expect("why a.b", 0, "!nothing is wrong", "2 dead letters", "skipped 5 offsets", "bucket warning")

	s.LagTime = 400_000
	status.Store(new(s))
	o.expect("cluster health", shell.ExitUnhealthy, "the table of a.b has not caught up for 6m40s")

	s.State, s.Problem, s.Advice = protocol.TableStopped, "bucket problem", "bucket advice"
	status.Store(new(s))
	o.expect("cluster health", shell.ExitUnhealthy, "is stopped: bucket problem", "bucket advice")
	o.expect("why a.b", 0, "fail its Iceberg table kafka.a_b is stopped")
	pages := web.expect(200, "GET /readyz?verbose") + web.expect(200, "GET /metrics")
	for _, want := range []string{
		"1 stopped, 0 retrying", `troupe_iceberg_state{state="stopped",topic="a.b"} 1`,
		`troupe_iceberg_lag_seconds{topic="a.b"} 400`, `troupe_iceberg_dead_letters{topic="a.b"} 2`,
	} {
		if !strings.Contains(pages, want) {
			t.Errorf("no %q in /readyz or /metrics", want)
		}
	}

	o.expect("acl allow ANONYMOUS describe topic:a.b", 0)
	o.expect("topic describe a.b -o json", shell.ExitAuth, "stopped", "need READ or DESCRIBE_CONFIGS", "!bucket")
	o.expect("acl allow ANONYMOUS read topic:a.b", 0)
	o.expect("topic describe a.b", shell.ExitAuth, "bucket problem") // the settings stay hidden
	o.expect("acl deny ANONYMOUS all topic:a.b", 0)
	o.expect("cluster health", shell.ExitUnhealthy, "1 table is stopped", "!a.b", "!bucket")
}

func TestAnIcebergTableIsStoppedWithoutAWriterAndUnknownWithoutALeader(t *testing.T) {
	t.Parallel()
	c := troupetest.Start(t, troupetest.Nodes(3), troupetest.Set(config.IcebergURL, "file:///unused"))
	o := tableOperator{t, strings.Join(c.Bootstrap(), ",")}
	o.expect("topic create t -p 1 --replication 1 --set iceberg.enable=true", 0)
	leader := c.Leader("t", 0)
	o.expect("topic describe t -o json", 0, fmt.Sprintf(`"node": %d, "state": "stopped"`, leader), "no table writer")
	c.Stop(leader)
	o.expect("why t", 0, "its Iceberg table kafka.t has an unknown state")
}

func TestDevServesTheIcebergCatalog(t *testing.T) {
	port, catalogPort := testkit.PortText(t), testkit.PortText(t)
	s, _ := startServer(t, "dev", "--port", port, "--http-port", testkit.PortText(t), "--catalog-port", catalogPort,
		"--registry-port", testkit.PortText(t), "--console-port", testkit.PortText(t), "--data", t.TempDir())
	s.waitFor(t, "Stop:")
	if !regexp.MustCompile(`Iceberg +http://127.0.0.1:` + catalogPort).MatchString(s.String()) {
		t.Fatalf("the banner lacks the catalog: %s", s)
	}
	registryUser{T: t, url: "http://127.0.0.1:" + catalogPort}.expect(200, "GET /v1/namespaces/kafka/tables")
	o := tableOperator{t, "127.0.0.1:" + port}
	o.expect("topic create t", 0)
	o.expect("topic describe t", 0, "!iceberg")
	o.expect("topic alter t --set iceberg.enable=true", 0)
	o.expect("topic describe t", 0, "iceberg.commit.interval.ms 1000")
}

func TestASecuredIcebergCatalogNeedsCredentials(t *testing.T) {
	catalog := testkit.Address(t)
	b := startSecuredRegistry(t, "iceberg.catalog.listeners=https://"+catalog)
	b.url, b.admin.url = "https://"+catalog, "https://"+catalog
	if body := b.expect(401, "GET /v1/config"); !strings.Contains(body, "NotAuthorizedException") {
		t.Error(body)
	}
	b.admin.expect(200, "GET /v1/config")
}
