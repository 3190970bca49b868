package cli

import (
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"strconv"
	"strings"
	"testing"

	"github.com/troupe-broker/troupe/cmd/internal/shell"
)

func TestSchemaImport(t *testing.T) {
	t.Parallel()
	source, target := newSchemaUser(t), newSchemaUser(t)
	source.request("PUT", "/mode", `{"mode":"IMPORT"}`)
	source.request("POST", "/subjects/old/versions",
		`{"id":70,"version":5,"schema":"{ \"type\": \"int\" }","metadata":{"properties":{"owner":"me"}}}`)
	source.request("PUT", "/mode", `{"mode":"READWRITE"}`)
	for _, context := range []string{"", ":.eu:"} {
		source.expect(moneyAvro, "schema register "+context+"z -", 0)
		source.expect(orderAvro, "schema register "+context+"a - --reference Money=z", 0)
	}
	source.expect(moneyProto, "schema register proto -", 0)
	for _, subject := range []string{"a", "z", "proto"} {
		source.expect("", "schema delete -y "+subject, 0)
	}
	source.expect(moneyProto, "schema register proto -", 0)
	configs := []string{"/config", "/config/old", "/config/:.eu:"}
	for _, path := range configs {
		source.request("PUT", path, `{"compatibility":"FULL"}`)
	}
	target.request("PUT", "/mode/old", `{"mode":"READONLY"}`)
	modes := func() string {
		return target.request("GET", "/mode", "") + target.request("GET", "/mode/old", "") +
			target.request("GET", "/mode/:.eu:", "")
	}
	before, command := modes(), "schema import -o jsonl --from "+source.url

	target.expect("", command+" a", shell.ExitFailed, "z@1 is not among", "nothing was imported")
	target.expect("", command+" --dry-run", 0, `"copied":7`)
	target.expect("", "schema list --deleted -o json", 0, "[]")

	address, _ := url.Parse(target.url)
	failing := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Method == http.MethodPost && strings.Contains(r.URL.Path, "proto") {
			w.WriteHeader(http.StatusBadGateway)
			return
		}
		httputil.NewSingleHostReverseProxy(address).ServeHTTP(w, r)
	}))
	defer failing.Close()
	target.expect("", command+" --registry "+failing.URL, shell.ExitFailed, "resumes")
	target.expect("", command, shell.ExitUsage, "soft-delete a@1", "set compatibility of the registry to FULL")
	target.expect("", command+" -y", 0, `"copied":2,"present":5`)
	target.expect("", command, 0, `"copied":0,"present":7,"soft_deleted":0,"configs":0`)
	if after := modes(); after != before {
		t.Errorf("the modes were %s and are %s", before, after)
	}
	for _, read := range []string{"list", "get old", "get a@1", "get :.eu:a", "get proto"} {
		line := "schema " + read + " --deleted -o json"
		target.expect("", line, 0, source.expect("", line, 0))
	}
	for _, path := range configs {
		if got := target.request("GET", path, ""); !strings.Contains(got, "FULL") {
			t.Errorf("%s: %s", path, got)
		}
	}

	source.expect(`"long"`, "schema register taken -", 0)
	source.expect(`"float"`, "schema register free -", 0)
	target.expect(`"string"`, "schema register own -", 0)
	target.expect("", command, shell.ExitFailed, "taken@1 needs id 74, which own@1 uses")
	target.expect("", "schema get free", shell.ExitNotFound)
}

func TestSchemaImportKeepsSettingsAliasesAndRules(t *testing.T) {
	t.Parallel()
	source, target := newSchemaUser(t), newSchemaUser(t)
	source.request("PUT", "/config", `{"validateNewSchemas":false,"validateRules":true,"compatibilityGroup":"major"}`)
	source.request("PUT", "/config/ruled", `{"defaultMetadata":{"properties":{"owner":"me"}},"validateFields":true}`)
	source.request("POST", "/subjects/ruled/versions",
		`{"schema":"\"int\"","ruleSet":{"domainRules":[{"name":"r","expr":"x"}],"enableAt":"CLIENT"}}`)
	source.expect(`syntax = "proto3"; package a-b; message V { int32 n = 1 [(gone) = 1]; }`,
		"schema register lax - --type protobuf", 0)
	source.expect(moneyAvro, "schema register money -", 0)
	source.expect("", "schema delete -y money", 0)
	source.request("POST", "/subjects/referrer/versions",
		`{"schema":`+strconv.Quote(orderAvro)+`,"references":[{"name":"Money","subject":"money","version":1}]}`)
	source.expect(`"long"`, "schema register former -", 0)
	for _, alias := range []string{"former", "short", ":.eu:short"} {
		source.request("PUT", "/config/"+alias, `{"alias":":.:ruled"}`)
	}

	command := "schema import -o jsonl --from " + source.url
	target.expect("", command, 0, `"copied":5`, "validateRules=true of the registry has no effect")
	target.expect("", command, 0, `"copied":0,"present":5,"soft_deleted":0,"configs":0`)
	for _, path := range []string{
		"/schemas?deleted=true&aliases=true", "/config", "/config/ruled", "/subjects/:.eu:short/versions/1",
	} {
		if got, want := target.request("GET", path, ""), source.request("GET", path, ""); got != want {
			t.Errorf("%s: got %s, want %s", path, got, want)
		}
	}

	source.expect("", "schema delete -y short", shell.ExitFailed, "alias of ruled")
	source.request("DELETE", "/config/short", "")
	source.expect(`"float"`, "schema register short -", 0)
	target.expect("", command+" --no-configs", shell.ExitFailed, "short@1 cannot be written")
}

func TestImportReservesTheIDsOfDeletedSchemas(t *testing.T) {
	t.Parallel()
	source, target := newSchemaUser(t), newSchemaUser(t)
	for _, context := range []string{"", ":.eu:"} {
		source.expect(`"int"`, "schema register "+context+"kept -", 0)
		source.expect(`"long"`, "schema register "+context+"gone -", 0)
		source.request("DELETE", "/subjects/"+context+"gone", "")
		source.request("DELETE", "/subjects/"+context+"gone?permanent=true", "")
	}
	target.expect("", "schema import --from "+source.url, 0)
	target.expect("", "schema list --deleted -o json", 0, source.expect("", "schema list --deleted -o json", 0))
	for _, context := range []string{"", ":.eu:"} {
		target.expect(`"string"`, "schema register "+context+"new - -o jsonl", 0, `"id":3`)
	}
}
