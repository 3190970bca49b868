package cli

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/troupe-broker/troupe/actors/testkit"
	"github.com/troupe-broker/troupe/cluster/config"
	"github.com/troupe-broker/troupe/cmd/internal/clitest"
	"github.com/troupe-broker/troupe/cmd/internal/shell"
	"github.com/troupe-broker/troupe/simulations/troupetest"
	"github.com/troupe-broker/troupe/transport/admin"
)

// The brokers' own kinds are tested beside Apache Kafka, in simulations/compat/apply.

func schemaDocument(subject, text, more string) string {
	return "- {kind: Schema, subject: " + subject + ", schema: '" + text + "', " + more + "}\n"
}

func TestApplySchemas(t *testing.T) {
	t.Parallel()
	const files = " -f ../internal/apply/testdata/shop/schemas"
	u := newSchemaUser(t)
	u.expect("", "apply"+files, 0, "4 created")
	u.expect("", "apply"+files, 0, "No changes")

	const uses = "references: {name: Money, subject: z-money}"
	order := schemaDocument("orders-value", orderAvro, uses)
	money := schemaDocument("z-money", moneyWith(`{"name":"unit","type":"string"}`), "")
	u.expect("- {kind: Topic, name: t}\n"+money, "apply -f -", shell.ExitUsage,
		"line 2: Schema z-money is incompatible")
	u.expect("", "topic describe t", shell.ExitNotFound)
	// The level of z-money allows the change, but that of the schema which uses it does not.
	money = strings.Replace(money, ", }", ", compatibility: NONE}", 1)
	u.expect(order+money, "apply -f -", shell.ExitUsage, "line 1: Schema orders-value is incompatible")
	u.expect(money, "apply -f -", 0, `+      "name": "unit"`)
	u.expect(schemaDocument("z-money", moneyAvro, ""), "diff -f -", 0, "is its version 1, but the latest is 2")
	u.expect(schemaDocument("x", "{", ""), "apply -f -", shell.ExitUsage, "line 1: Schema x")
	u.expect(schemaDocument("x", orderAvro, "references: {name: Money, subject: none}"), "apply -f -",
		shell.ExitNotFound, "line 1: the reference to none")

	// The history has a gap and an incompatible step, and a reference to a version that will get another number.
	u.expect(schemaDocument("z-money", moneyWith(`{"name":"rate","type":"int"}`), ""), "apply -f -", 0)
	u.expect(schemaDocument("pinned", orderAvro, uses)+"- {kind: RegistryConfig, compatibility: forward}",
		"apply -f -", 0)
	u.expect("", "schema delete z-money@2 --yes", 0)
	u.expect("{kind: Schema, subject: z-money, compatibility: FULL}", "apply -f -", 0)
	exported := u.expect("", "export", 0, "version: 3")
	u.expect(exported, "diff -f - --prune", 0, "No changes")
	other := newSchemaUser(t)
	other.expect(exported, "apply -f -", 0)
	other.expect(exported, "diff -f - --prune", 0, "No changes")
	if got := other.expect("", "export", 0); got != strings.ReplaceAll(exported, "version: 3", "version: 2") {
		t.Errorf("the export was\n%s\nand becomes\n%s", exported, got)
	}
	other.expect("{kind: Topic, name: t}", "apply -f - --prune --prune-kind schemas --scope .* --yes", 0, "5 deleted")
}

func TestApplyChangesTheReplicationFactor(t *testing.T) {
	t.Parallel()
	c := troupetest.Start(t, troupetest.Nodes(3))
	u := schemaUser{T: t, env: home{"TROUPE_BROKERS": c.Bootstrap()[0]}}
	u.expect("{kind: Topic, name: t, partitions: 2, replication: 1}", "apply -f -", 0)
	const wider = "{kind: Topic, name: t, partitions: 3, replication: 3, config: {min.insync.replicas: 2}}"
	u.expect(wider, "apply -f -", 0, "~ replication: 1 -> 3")
	u.expect(wider, "diff -f -", 0)
	u.expect("{kind: Topic, name: t, replication: 4}", "apply -f -", shell.ExitUsage, "there are 3")
	u.expect("{kind: Topic, name: t, replication: 2}", "apply -f -", 0, "fewer broker failures")
	u.expect("", "export --kind topics", 0, "partitions: 3\nreplication: 2\n")
}

func TestApplyLowersTheReplicationFactorWithANodeDown(t *testing.T) {
	t.Parallel()
	c := troupetest.Start(t, troupetest.Nodes(3))
	u := schemaUser{T: t, env: home{"TROUPE_BROKERS": c.Bootstrap()[0]}}
	u.expect("{kind: Topic, name: t, partitions: 3, replication: 3}", "apply -f -", 0)
	c.Stop(3)
	u.expect("{kind: Topic, name: t, replication: 2}", "apply -f -", 0, "~ replication: 3 -> 2")
	u.expect("", "export --kind topics", 0, "partitions: 3\nreplication: 2\n")
}

func TestApplyResumesAnInterruptedReassignment(t *testing.T) {
	t.Parallel()
	c := troupetest.Start(t, troupetest.Nodes(3))
	u := schemaUser{T: t, env: home{"TROUPE_BROKERS": c.Bootstrap()[0]}}
	u.expect("{kind: Topic, name: t, partitions: 1, replication: 1}", "apply -f -", 0)
	for range 12 {
		u.expect(strings.Repeat(rand.Text(), 30_000), "produce t --compression none", 0)
	}
	ctx, interrupt := context.WithCancel(t.Context())
	defer interrupt()
	client, err := admin.Connect(ctx, admin.Config{Brokers: c.Bootstrap(), Progress: func(string) { interrupt() }})
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	moves, err := client.PlanReassign(ctx, []string{"t"}, admin.ReassignOptions{Replication: 3})
	if err != nil {
		t.Fatal(err)
	}
	if _, err := client.ReassignResumably(ctx, moves, admin.MoveLimits{Throttle: 1000}); err == nil {
		t.Fatal("the reassignment was not interrupted")
	}
	const wider = "{kind: Topic, name: t, replication: 3}"
	u.expect(wider, "diff -f -", shell.ExitUnhealthy, "~ replication: 1 -> 3", "an earlier throttle applies")
	u.expect(wider, "apply -f - --throttle 1000000000", 0, "1 updated")
	u.expect(wider, "diff -f -", 0)
	if settings := u.expect("", "topic describe t", 0); strings.Contains(settings, "throttled") {
		t.Errorf("the throttle stays:\n%s", settings)
	}
}

func TestExportedRolesHaveTheirRules(t *testing.T) {
	c := troupetest.Start(t, troupetest.Set("authorizer.class.name", config.StandardAuthorizer),
		troupetest.Set("super.users", "User:ANONYMOUS"))
	u := schemaUser{T: t, env: home{"TROUPE_BROKERS": c.Bootstrap()[0]}}
	u.expect(`
- {kind: Role, name: a, members: u, rules: {allow: read, subject: s}}
- {kind: Role, name: b, rules: {allow: read, topic: t}}`, "apply -f -", 0, "allow read on subject s")
	for _, kinds := range []string{"role", "acl", "role,acl"} {
		u.expect(u.expect("", "export --kind "+kinds, 0, "topic:"), "diff -f - --prune", 0, "No changes")
	}
}

func TestApplyReadsDirectories(t *testing.T) {
	u, dir := newSchemaUser(t), t.TempDir()
	for _, name := range []string{"team/deep", ".git", "empty"} {
		if err := os.MkdirAll(filepath.Join(dir, name), 0o755); err != nil {
			t.Fatal(err)
		}
	}
	clitest.Write(t, dir, "team/deep/a.YML", []byte("{kind: Topic, name: a}"))
	clitest.Write(t, dir, ".git/b.yaml", []byte("{kind: Topic, name: b}"))
	clitest.Write(t, dir, "README.md", []byte("text"))
	if err := os.Symlink(dir, filepath.Join(dir, "team/loop")); err != nil {
		t.Fatal(err)
	}
	u.expect("{kind: Topic, name: c}", "apply -f - -f "+dir+" -f "+dir+"/team", 0, "2 created")
	u.expect("", "apply --prune --yes -f "+dir+" -f "+dir+"/empty", shell.ExitUsage, "empty has no files")
	u.expect("", "apply --prune --yes -f -", shell.ExitUsage, "declares no resources")
	u.expect("", "apply --scope a -f "+dir, shell.ExitUsage, "only limit --prune")
	u.expect("", "diff -f "+dir, 0)
	u.expect("", "diff --prune -f "+dir, shell.ExitUnhealthy, "- Topic c")
	u.expect("", "apply --prune -f "+dir, shell.ExitUsage, "would delete 1 topic")
	u.expect("", "topic describe c", 0)
}

func TestApplyConnectors(t *testing.T) {
	t.Parallel()
	port := testkit.PortText(t)
	worker := testkit.Address(t)
	dev := []string{"dev", "-v", "--data", t.TempDir(), "--port", port, "--http-port", testkit.PortText(t)}
	log, _ := startServer(t, append(dev, withWorker("http://"+worker)...)...)
	log.waitFor(t, `"rest":"http://`+worker)
	u := schemaUser{T: t, env: home{"TROUPE_BROKERS": "127.0.0.1:" + port, "TROUPE_CONNECT": worker, "KEY": "hunter2"}}
	const input = `
- {kind: Topic, name: t}
- kind: Connector
  name: c
  state: paused
  config: {connector.class: generator, topic: t, value: 1.10, rate: 1, api.key: {env: KEY}}`
	u.expect(strings.Replace(input, "rate: 1", "rate: x", 1), "apply -f -", shell.ExitUsage,
		"line 6: Connector c: rate")
	u.expect(strings.Replace(input, "generator", "none", 1), "apply -f -", shell.ExitUsage, "line 3: Connector c")
	u.expect(input, "apply -f -", 0, "+ api.key: [hidden]", "+ value: 1.10")
	u.expect(input, "apply -f -", 0, "No changes", "not compared: 1 secret")
	exported := u.expect("", "export", 0, "env: CONNECTOR_C_API_KEY", "state: paused")
	u.expect(exported, "diff -f - --prune", 0, "No changes")
	changed := strings.NewReplacer("paused", "stopped", "rate: 1", "rate: 2").Replace(exported)
	u.expect(changed, "apply -f -", 0, "~ rate: 1 -> 2", "~ state: paused -> stopped")
	if stored := u.expect("", "consume connect-configs -e", 0); strings.Count(stored, "hunter2") < 2 ||
		strings.Contains(stored, "[hidden]") {
		t.Errorf("the secret was not kept:\n%s", stored)
	}
	u.expect("{kind: Topic, name: t}", "apply -f - --prune --prune-kind connector,topic --scope .* --yes", 0,
		"- Connector c", "1 deleted")
}

// The worker is like Apache Kafka's: it returns secrets, quotes them in errors, and rebalances.
func TestApplyReportsAPartialFailureWithoutSecrets(t *testing.T) {
	t.Parallel()
	var rebalanced atomic.Bool
	worker := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		body := `{}`
		switch r.Method + " " + r.URL.Path {
		case "GET /connectors":
			body = `{"old":{"info":{"config":{"connector.class":"X","pin":"hunter1","url":"x://u:hunter1@h"}}}}`
		case "GET /connector-plugins/X/config":
			body = `[{"name":"pin","type":"PASSWORD"}]`
		case "POST /connectors":
			w.WriteHeader(map[bool]int{false: http.StatusConflict, true: http.StatusBadRequest}[rebalanced.Swap(true)])
			body = `{"message":"the pin hunter2 is too short"}`
		}
		_, _ = w.Write([]byte(body))
	}))
	defer worker.Close()
	u := newSchemaUser(t)
	u.env["TROUPE_CONNECT"] = worker.URL
	const input = "- {kind: Topic, name: t}\n- {kind: Connector, name: c, config: {connector.class: X, pin: hunter2}}"
	out := u.expect(input, "apply -f - --prune --yes -o json", shell.ExitUsage, "the pin [hidden]", "only in part")
	var report struct {
		Changes []struct{ Name, Status string }
	}
	if err := json.Unmarshal([]byte(out), &report); err != nil {
		t.Fatal(err)
	}
	if got := fmt.Sprint(report.Changes); got != "[{t done} {c failed} {old skipped}]" {
		t.Errorf("got %s", got)
	}
	out += u.expect("", "export", 0, "env: CONNECTOR_OLD_PIN", "env: CONNECTOR_OLD_URL")
	out += u.expect("{kind: Connector, name: old, config: {connector.class: X, pin: hunter2}}", "diff -f -",
		shell.ExitUnhealthy, "~ pin: [hidden] -> [hidden]", "- url: x://u:[hidden]@h")
	if strings.Contains(out, "hunter") {
		t.Errorf("a secret is printed:\n%s", out)
	}
}

func TestExportWarnsOfRegistrySettingsThatItLeavesOut(t *testing.T) {
	t.Parallel()
	u := newSchemaUser(t)
	u.expect(schemaDocument("a", moneyAvro, "compatibility: FULL")+schemaDocument("':.test:b'", moneyAvro, ""),
		"apply -f -", 0)
	const export = "export --kind schema,registryconfig"
	if _, warnings, code := u.env.run(export); code != 0 || strings.Contains(warnings, "left out") {
		t.Errorf("exit %d: %s", code, warnings)
	}
	u.request("PUT", "/config", `{"normalize":true}`)
	u.request("PUT", "/config/:.test:", `{"compatibility":"FULL"}`)
	u.request("PUT", "/mode/a", `{"mode":"READONLY"}`)
	u.expect("", export, 0, "of the registry are left out: normalize", "of subject a are left out: mode\n",
		"of context :.test: are left out: compatibilityLevel")
}
