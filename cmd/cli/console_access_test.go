//go:build !noconnect

package cli

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl/scram"

	"github.com/troupe-broker/troupe/actors/testkit"
	"github.com/troupe-broker/troupe/cmd/internal/server"
)

type accessCase struct {
	restricted, admin int
	switches, request string
}

// readAccessCases fails if a route of the OpenAPI document has no case.
func readAccessCases(api registryUser, sink string) (cases []accessCase) {
	var document struct{ Paths map[string]map[string]any }
	api.check(json.Unmarshal([]byte(api.expect(200, "GET /openapi.json")), &document))
	routes, uncovered := http.NewServeMux(), map[string]bool{}
	for path, methods := range document.Paths {
		for method := range methods {
			uncovered[strings.ToUpper(method)+" "+path] = true
			routes.Handle(strings.ToUpper(method)+" "+path, http.NotFoundHandler())
		}
	}
	text, err := os.ReadFile("testdata/console_access.cases")
	api.check(err)
	for line := range strings.Lines(strings.ReplaceAll(string(text), "SINK", sink)) {
		if fields := strings.Fields(line); fields[0] != "#" {
			c := accessCase{request: strings.Join(fields[3:], " ")}
			_, err := fmt.Sscan(line, &c.restricted, &c.admin, &c.switches)
			api.check(err)
			_, route := routes.Handler(httptest.NewRequest(fields[3], fields[4], nil))
			delete(uncovered, route)
			cases = append(cases, c)
		}
	}
	for route := range uncovered {
		api.Errorf("testdata/console_access.cases has no case for %s", route)
	}
	return cases
}

// fillVault creates a resource of each kind named vault, and a record with the value classified. The user alice may
// use only another topic; viewer may describe the cluster and vault.
func fillVault(b *securedBroker, admin registryUser, sink string) {
	for _, name := range []string{"alice", "viewer", "vault"} {
		admin.expect(200, `POST /users {"name":"`+name+`","password":"password"}`)
	}
	for _, rule := range []string{"alice read topic:open", "viewer describe topic:vault", "viewer describe group:vault",
		"viewer describe cluster"} {
		b.command("acl allow "+rule, "")
	}
	admin.expect(200, `POST /topics {"name":"open"}`)
	admin.expect(200, `POST /topics {"name":"vault"}`)
	admin.expect(200, `POST /topics/vault/records {"value":"classified"}`)
	admin.expect(200, `POST /groups/vault/reset {"to":"earliest","topics":["vault"]}`)
	admin.expect(200, `POST /schemas/vault {"type":"AVRO","schema":"\"int\""}`)
	admin.expect(200, `PUT /quotas {"entity":["user:vault"],"quota":"producer_byte_rate","value":1000}`)
	login := scram.Auth{User: "admin", Pass: strings.TrimSpace(b.read(server.AdminSecretFile))}
	producer, err := kgo.NewClient(kgo.SeedBrokers(b.kafka), kgo.DialTLSConfig(b.tls),
		kgo.SASL(login.AsSha256Mechanism()), kgo.TransactionalID("vault"), kgo.TransactionTimeout(10*time.Minute))
	b.check(err)
	defer producer.Close()
	b.check(producer.BeginTransaction())
	b.check(producer.ProduceSync(b.Context(), &kgo.Record{Topic: "vault"}).FirstErr())
	admin.await("GET /connectors", `"items"`)
	admin.expect(200, `POST /connectors {"name":"vault",`+sink+`}`)
	admin.await("GET /connectors/vault", `"id":0`)
	admin.await("GET /groups?state=Stable", "connect-vault")
}

func (u registryUser) await(request, part string) {
	u.Helper()
	testkit.Eventually(u, func() error {
		_, body := u.send(request)
		return testkit.Expect(strings.Contains(body, part), "%s has no %s: %s", request, part, body)
	})
}

// vaultState also shows whether browsing has created a topic or a group, or committed an offset.
func vaultState(admin registryUser) (state string) {
	for path := range strings.FieldsSeq("/topics /topics/vault/settings /topics/vault/records/export " +
		"/groups?offset=99 /open-transactions?offset=99 /schemas /connectors /users /acls /quotas") {
		state += admin.expect(200, "GET "+path) + "\n"
	}
	return state + admin.expect(200, `POST /groups/vault/reset?dry_run=true {"to":"latest"}`)
}

func TestConsoleAuthorizesEveryRoute(t *testing.T) {
	t.Parallel()
	console, worker := testkit.Address(t), testkit.Address(t)
	b := startSecuredRegistry(t, "console.listener="+console, "connect.enable=true", "log.durability=os",
		"connect.listeners=https://"+worker, "group.initial.rebalance.delay.ms=0",
		"offsets.topic.num.partitions=1", "transaction.state.log.num.partitions=1")
	defer b.stop()
	anonymous, admin := b.registryUser, b.admin
	anonymous.url, admin.url = "https://"+console+"/api/v1", "https://"+console+"/api/v1"
	alice, viewer := anonymous.as("alice:password"), anonymous.as("viewer:password")
	sink := fmt.Sprintf(`"connector.class":"FileStreamSink","topics":"open","file":%q`, t.TempDir()+"/f")
	fillVault(b, admin, sink)
	cases, before := readAccessCases(anonymous, sink), vaultState(admin)
	saved := " -b " + b.kafka + " --config " + filepath.Join(b.dir, server.AdminFile)
	readOnly := startConsole(t, testkit.Address(t), "--read-only"+saved)
	hiding := startConsole(t, testkit.Address(t), "--hide-record-contents --connect https://"+worker+saved)
	for _, c := range cases {
		if !strings.Contains(c.request, " /session") && !strings.Contains(c.request, " /oidc") {
			anonymous.expect(401, c.request)
		}
		shown := alice.expect(c.restricted, c.request)
		if strings.Contains(shown, "vault") && !strings.Contains(c.request, "vault") {
			t.Errorf("%s names a resource that the user may not describe: %s", c.request, shown)
		}
		_, body := viewer.send(c.request)
		shown += body
		_, body = readOnly.send(c.request)
		if strings.Contains(body, "console is read-only") != (c.switches[0] == 'r') {
			t.Errorf("%s with --read-only: %s", c.request, body)
		}
		if c.switches != "r-" {
			if _, body = hiding.send(c.request); strings.Contains(body, "console hides") != (c.switches[1] == 'h') {
				t.Errorf("%s with --hide-record-contents: %s", c.request, body)
			}
			shown += body
		}
		if strings.Contains(shown, "classified") {
			t.Errorf("%s shows a record: %s", c.request, shown)
		}
	}
	admin.expect(404, "GET /topics/absent/records")
	if after := vaultState(admin); after != before || !strings.Contains(before, "classified") {
		t.Errorf("the state changed from\n%s\nto\n%s", before, after)
	}
	checkConsoleRevocation(b, alice)
	for _, c := range cases {
		admin.expect(c.admin, c.request)
	}
}

// checkConsoleRevocation uses a proxy's header to make alice a remote user.
func checkConsoleRevocation(b *securedBroker, alice registryUser) {
	standalone := startConsole(b.T, testkit.Address(b.T),
		"-b "+b.kafka+" --tls-ca "+filepath.Join(b.dir, server.AuthorityFile))
	standalone.expect(401, "GET /topics")
	standalone.as("alice:password").expect(200, "GET /topics/open")
	remote := alice
	remote.forwardedFor = "192.0.2.1"
	remote.expect(200, "GET /topics/open")
	b.command("acl allow alice write topic:open --host 127.0.0.1", "")
	remote.expect(403, `POST /topics/open/records {"value":"v"}`)
	var tail struct{ Cursor string }
	b.check(json.Unmarshal([]byte(alice.expect(200, "GET /topics/open/records?from=live")), &tail))
	b.command("acl deny alice read topic:open", "")
	alice.expect(200, `POST /topics/open/records {"value":"v"}`)
	alice.expect(403, "GET /topics/open/records?cursor="+tail.Cursor)
}

func startConsole(t *testing.T, address, flags string) registryUser {
	s, _ := startServer(t, strings.Fields("console --listen "+address+" "+flags)...)
	s.waitFor(t, "Console  http://"+address)
	return registryUser{T: t, url: "http://" + address + "/api/v1"}
}
