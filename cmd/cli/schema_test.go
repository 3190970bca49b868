package cli

import (
	"encoding/base64"
	"encoding/json"
	"encoding/pem"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"uuid"

	"github.com/troupe-broker/troupe/cmd/internal/clitest"
	"github.com/troupe-broker/troupe/cmd/internal/shell"
	"github.com/troupe-broker/troupe/simulations/troupetest"
)

const (
	moneyAvro  = `{"type":"record","name":"Money","fields":[{"name":"cents","type":"long"}]}`
	orderAvro  = `{"type":"record","name":"Order","fields":[{"name":"total","type":"Money"}]}`
	moneyProto = "syntax = \"proto3\";\nmessage First {}\nmessage Money {\n  int32 cents = 1;\n}\n"
	moneyJSON  = `{"type":"object","properties":{"cents":{"type":"integer"}}}`
)

func moneyWith(field string) string { return strings.Replace(moneyAvro, "]", ","+field+"]", 1) }

// schemaUser runs commands against a cluster and its registry.
type schemaUser struct {
	*testing.T
	env home
	url string
}

func newSchemaUser(t *testing.T) schemaUser {
	c := troupetest.Start(t, troupetest.Set("num.partitions", "1"))
	url := c.SchemaRegistry()
	return schemaUser{t, home{"TROUPE_BROKERS": c.Bootstrap()[0], "TROUPE_REGISTRY": url}, url}
}

// expect checks the exit code and that the output has each of wants. It returns standard output.
func (u schemaUser) expect(stdin, line string, code int, wants ...string) string {
	u.Helper()
	var out, errs strings.Builder
	getenv := func(name string) string { return u.env[name] }
	terminal := shell.Terminal{In: strings.NewReader(stdin), Out: &out, Err: &errs, Getenv: getenv}
	got := run(u.Context(), terminal, splitWords(line))
	for _, want := range append(wants, "") {
		if got != code || !strings.Contains(out.String()+errs.String(), want) {
			u.Errorf("%s: exit %d, want %d and %q:\n%s%s", line, got, code, want, &out, &errs)
			break
		}
	}
	return out.String()
}

func (u schemaUser) file(name, text string) string {
	dir := u.TempDir()
	clitest.Write(u.T, dir, name, []byte(text))
	return filepath.Join(dir, name)
}

func TestSchemaCommands(t *testing.T) {
	t.Parallel()
	u := newSchemaUser(t)
	next := moneyWith(`{"name":"unit","type":"string","default":""}`)
	breaking := moneyWith(`{"name":"rate","type":"int"}`)
	u.expect("", "schema list -o json", 0, "[]")
	u.expect(moneyAvro, "schema check a/b -", 0, "no versions yet")
	u.expect(orderAvro, "schema check a/b -", shell.ExitUsage, "Money")
	for _, text := range []string{moneyAvro, "\ufeff// saved on Windows\r\n" + moneyAvro + "\r\n"} {
		u.expect(text, "schema register a/b - -o jsonl", 0, `"version":1,"id":1`)
	}
	u.expect("{\n\"type\" 1}", "schema register a/b -", shell.ExitUsage, "standard input", "2")
	u.expect(`{"type":"string"}`, "schema register a/b -", shell.ExitUsage, "--type")
	u.expect(`{"schema":"{}"}`, "schema register a/b - --type json", shell.ExitUsage, "jq -r .schema")
	u.expect(breaking, "schema check a/b -", shell.ExitUnhealthy, "rate")
	u.expect(breaking, "schema register a/b -", shell.ExitFailed, "rate")
	u.expect(next, "schema check a/b@1 -", 0)
	u.expect(next, "schema register a/b -", 0)
	u.expect("", "schema diff a/b", 0, "--- a/b@1\n+++ a/b@2", `+      "name": "unit"`)
	u.expect(u.expect("", "schema get a/b", 0), "schema diff a/b - -o jsonl", 0, `"equal":true`)
	u.expect("", "schema get missing", shell.ExitNotFound)

	u.expect(orderAvro, "schema register order - --reference Money=a/b@1", 0)
	u.expect("", "schema delete a/b --dry-run", shell.ExitFailed, "referenced by schema id 3")
	u.expect("", "schema delete a/b@2", shell.ExitUsage, "--yes")
	u.expect("", "schema delete a/b@0 -y", shell.ExitNotFound)
	u.expect("", "schema delete a/b@2 --permanent --dry-run", 0, "would be")
	u.expect("", "schema delete a/b@latest -y", 0)
	u.expect("", "schema list a.* -o jsonl", 0, `"versions":[1],"deleted_versions":[2]`)
	u.expect("", "schema get --id 2", 0, "unit")
	u.expect("", "schema delete order --permanent -y", 0)
	u.expect("", "schema delete a/b --permanent -y", 0, "1,2")
	u.expect("", "schema list --deleted -o json", 0, "[]")
}

func TestSchemaRecordsRoundTrip(t *testing.T) {
	t.Parallel()
	u := newSchemaUser(t)
	u.expect(`"string"`, "schema register name -", 0)
	for topic, text := range map[string]string{"avro": moneyAvro, "proto": moneyProto, "json": moneyJSON} {
		u.expect(text, "schema register "+topic+" -", 0)
		produce := "produce " + topic + " --key-schema name --schema " + topic
		if topic == "proto" {
			produce += " --message Money"
		}
		bad := u.file("bad.jsonl", "{\"cents\":1}\n\n{\"cents\":true}\n")
		u.expect("", produce+` -k '"a"' --file `+bad, shell.ExitUsage,
			"bad.jsonl: line 3", "cents", "0 records written")
		u.expect("", produce+` -k '"a"' --file `+u.file("good.json", "{\n\"cents\": 2\n}"), 0)
		u.expect(`"b"=`, produce+` -f '%k=%v\n' --tombstones`, 0)
		decoded := u.expect("", "consume -e -J --decode "+topic, 0, `"key":"a","value":{"cents":2}`, `"value":null`)
		u.expect(decoded, "produce -J", shell.ExitUsage, "add --key-schema")
		u.expect(decoded, produce+" -J", 0)
		if first, ok := strings.CutSuffix(produce, " --message Money"); ok {
			u.expect(decoded, first+" -J", shell.ExitUsage, "is a Protobuf Money")
		}
		u.expect("", "consume -e --decode -f %k=%v; "+topic, 0, strings.Repeat(`"a"={"cents":2};"b"=;`, 2))
	}
}

func TestSchemaDecodeLosesNoRecord(t *testing.T) {
	t.Parallel()
	u := newSchemaUser(t)
	u.expect(moneyAvro, "schema register :.eu:money -", 0)
	var order struct{ GUID uuid.UUID }
	registered := u.expect(orderAvro, "schema register :.eu:order - --reference Money=money -o json", 0)
	if err := json.Unmarshal([]byte(registered), &order); err != nil {
		t.Fatal(err)
	}
	u.expect(fmt.Sprintf(`{"key":"plain","value":"\u0002","headers":[{"key":"__value_schema_id","value_base64":%q}]}
		{"value":"text"} {"value_base64":"AAAAAGP/"}`,
		base64.StdEncoding.EncodeToString(append([]byte{1}, order.GUID[:]...))), "produce t -J", 0)
	down := httptest.NewServer(http.NotFoundHandler())
	defer down.Close()
	if out := u.expect("", "consume t -g g -n 3 --decode --registry "+down.URL, shell.ExitFailed, "404"); out != "" {
		t.Errorf("printed %q without a registry", out)
	}
	u.expect("", "consume t -g g -e -n 3 -J --decode", shell.ExitFailed, `"key":"plain","value":{"total":{"cents":1}}`,
		`"value":"text","value_error"`, `"AAAAAGP/","value_error":"schema id 99`, "offset 2 of t-0", "left 2 records")
}

func TestSchemaCredentialsReachOnlyTheirRegistry(t *testing.T) {
	t.Parallel()
	var seen atomic.Value
	refuse := http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		user, password, _ := r.BasicAuth()
		seen.Store(user + ":" + password)
		w.WriteHeader(http.StatusUnauthorized)
	})
	own, other := httptest.NewTLSServer(refuse), httptest.NewServer(refuse)
	defer own.Close()
	defer other.Close()
	u := schemaUser{T: t, env: home{"TROUPE_PROFILES": filepath.Join(t.TempDir(), "p"), "TROUPE_PASSWORD": "env"}}
	ca := u.file("ca.pem", string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: own.Certificate().Raw})))
	u.expect("", "schema list --registry "+own.URL, shell.ExitFailed, "trust the CA")
	u.expect("", "schema list --tls-ca "+ca+" --registry "+own.URL, shell.ExitAuth)
	u.expect("", "schema list --tls --registry "+other.URL, shell.ExitUsage, "https")
	u.expect("", "profile create p --use --store-secrets -b "+other.Listener.Addr().String()+
		" --user kafka --password k -X basic.auth.user.info=sr:s"+
		" -X schema.registry.ssl.ca.location="+ca+" -X schema.registry.url="+own.URL, 0)
	for _, c := range [][2]string{
		{"schema list", "sr:s"},
		{"schema list -X basic.auth.credentials.source=SASL_INHERIT", "kafka:k"},
		{"schema list --registry OTHER", ":"},
		{"schema list --profile p -X schema.registry.url=OTHER", ":"},
		{"schema list --registry OTHER --user me", "me:env"},
		{"produce t --schema s --registry OTHER --user kafka", ":"},
		{"schema import --from OTHER --user me", ":"},
		{"schema import --from OTHER --from-config " + u.file("f", "basic.auth.user.info=old:a:b"), "old:a:b"},
	} {
		u.expect("", strings.ReplaceAll(c[0], "OTHER", other.URL), shell.ExitAuth)
		if got := seen.Swap(""); got != c[1] {
			t.Errorf("%s sent %q, want %q", c[0], got, c[1])
		}
	}
}

// request returns the body of the registry's response.
func (u schemaUser) request(method, path, body string) string {
	u.Helper()
	req, _ := http.NewRequest(method, u.url+path, strings.NewReader(body))
	req.Header.Set("Content-Type", "application/json")
	resp, err := http.DefaultClient.Do(req)
	if err != nil {
		u.Fatal(err)
	}
	defer func() { _ = resp.Body.Close() }()
	text, err := io.ReadAll(resp.Body)
	if err != nil || method != http.MethodGet && resp.StatusCode != http.StatusOK {
		u.Fatalf("%s %s: %s, %v", method, path, text, err)
	}
	return string(text)
}

func TestSchemaDeleteDoesNotGuessTheRegistryOfOtherBrokers(t *testing.T) {
	schemaUser{T: t}.expect("", "schema delete s --dry-run -b 127.0.0.1:9192", shell.ExitUsage, "--registry")
}
