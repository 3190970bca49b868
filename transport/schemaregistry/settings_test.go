package schemaregistry

import (
	"errors"
	"slices"
	"strings"
	"testing"
)

func (r *registry) wantWarning(part string) {
	r.Helper()
	if !strings.Contains(r.warnings, part) || part == "" && r.warnings != "" {
		r.Errorf("warnings %q, want %q", r.warnings, part)
	}
}

func properties(pairs string) string { return `"metadata":{"properties":{` + pairs + `}}` }

func TestUnknownInputIsIgnoredWithAWarning(t *testing.T) {
	r := newRegistry(t)
	r.register("a", body(`"int"`, `"colour":"red","deleted":false`), 200, `"schemaType":"AVRO"`)
	r.wantWarning("unknown field colour")
	for _, parameter := range []string{"includeOwners=True", "format=xml", "deleted=yes", "a=1;b=%0A"} {
		r.call("GET /schemas/ids/1?"+parameter, 200, `"id":1`)
		r.wantWarning(strings.Split(parameter, "=")[0])
	}
	r.call("GET /subjects?deleted=true&deleted=false", 200)
	r.wantWarning("")
	for range 2 {
		r.call(`PUT /config/a {"compatability":"NONE"}`, 200, "{}")
		r.wantWarning("compatability")
	}
	if strings.Count(r.log.String(), "compatability") != 1 {
		t.Errorf("logged %s", r.log.String())
	}
	r.call("GET /config/a", 40408)
	r.call(`PUT /config/a {"validateRules":true,"compatibilityPolicy":"logical"}`, 200)
	r.call("GET /config/a", 200, `"validateRules":true`, "LOGICAL")
	r.wantWarning("validateRules is stored but has no effect")
	r.register("a", `{"shema":"\"long\""}`, 42201)
}

func TestJacksonsSpellings(t *testing.T) {
	r := newRegistry(t)
	r.call("POST //subjects//a/versions/ \ufeff"+`{"schema":"x",`+body(record())[1:], 200, `"id":1`)
	r.register("b", body(`["R"]`, `"references":[{"name":"R","subject":"a","version":"1","note":1}]`,
		properties(`"n":1,"b":true`)), 200, `"version":1}]`, `{"b":"true","n":"1"}`)
	r.call(`PUT /config {"normalize":"True"}`, 200, `"normalize":true`)
	r.register("*", intBody, 200)
	r.register("a", body(record(), `"id":1`), 200, `"id":1`)
	r.register("a", body(record(), `"id":2`), 42205)
	for field, want := range map[string]string{
		`"version":"x"`: "whole number", `"references":{}`: "an array", `"references":[1]`: "references[0]",
		`"metadata":{"tags":{"a":1}}`: "metadata.tags", `"ruleSet":{"a":1,"a":2}`: "ruleSet", `"id":`: "not valid JSON",
	} {
		if response := r.call("POST /subjects/a "+body(`"int"`, field), 400, want); strings.Contains(response, "Go ") {
			t.Errorf("%s names a Go type", response)
		}
	}
}

func TestAliases(t *testing.T) {
	r := newRegistry(t)
	r.register("a", intBody, 200)
	r.register(":.c:a", body(`"string"`), 200)
	r.call(`PUT /config/b {"alias":"a"}`, 200, `{"alias":"a"}`)
	r.call(`PUT /config/:.c:b {"alias":"a"}`, 200)
	r.call(`PUT /config/far {"alias":":.c:a"}`, 200)
	r.call(`PUT /config/twice {"alias":"b"}`, 200)
	r.call(`PUT /config/d {"alias":":.c:"}`, 42208)
	r.register("b", longBody, 200, `"subject":"a","version":2`)
	r.call("GET /subjects/b/versions", 200, "[1,2]")
	r.call("POST /subjects/b "+intBody, 200, `"subject":"a"`)
	r.call("POST /compatibility/subjects/b/versions/latest "+body(`"string"`), 200, "false")
	r.call("GET /contexts/.c/subjects/b/versions/1", 200, `"subject":":.c:a"`)
	r.call("GET /schemas/ids/1?subject=far", 200, "string")
	r.call("GET /schemas?aliases=true&subjectPrefix=far", 200, `[{"subject":":.c:a"`, `"aliases":["far"]`)
	r.call("GET /config/b", 200, `"alias":"a"`)
	r.call("DELETE /subjects/b/versions/2", 200)
	r.register("twice", longBody, 200, `"subject":"b","version":1`)
	r.call("DELETE /subjects/b", 42205, "versions of its own")
	r.call("GET /subjects/a/versions", 200, "[1]")
	r.call(`PUT /mode/a {"mode":"READONLY"}`, 200)
	r.register("b", body(`"double"`), 42205)
	r.call(`PUT /config/far {"alias":""}`, 200)
	r.call("GET /subjects/far/versions", 40401)
}

func TestAliasNeedsPermissionsOnBothSubjects(t *testing.T) {
	r := newRegistry(t)
	r.register("a", body(record()), 200)
	r.register(":.c:a", body(record()), 200)
	r.call(`PUT /config/b {"alias":"a"}`, 200)
	r.call(`PUT /config/far {"alias":":.c:d"}`, 200)
	for _, granted := range []string{"a", "b"} {
		r.grants = nil
		for _, op := range operationNames {
			r.grants = append(r.grants, op+" "+granted)
		}
		for _, rt := range routes {
			if strings.Contains(rt.pattern, "/subjects/{subject}") {
				r.call(strings.NewReplacer("{subject}", "b", "{version}", "1").Replace(rt.pattern)+" "+intBody, 40301)
			}
		}
	}
	r.call("GET /schemas/ids/1?subject=b", 40301)
	r.call("GET /schemas?aliases=true", 200, "[]")
	r.call(`PUT /config/b {"alias":":.c:a"}`, 40301, "READ")
	r.grants, r.audited = []string{"WRITE far", "WRITE :.c:d", "READ a", "READ :.c:x"}, nil
	r.register("far", referrerBody, 40301, "READ on subject ':.c:a'")
	r.register("far", intBody, 200)
	if want := []string{"RegisterSchema :.c:a 403", "RegisterSchema :.c:d 200"}; !slices.Equal(r.audited, want) {
		t.Errorf("audited %q, want %q", r.audited, want)
	}
}

func TestCompatibilityGroup(t *testing.T) {
	r := newRegistry(t)
	r.call(`PUT /config {"compatibilityGroup":"major"}`, 200)
	r.call(`PUT /config/a {"compatibility":"BACKWARD_TRANSITIVE"}`, 200)
	r.register("a", intBody, 200)
	r.register("a", body(`"string"`), 409)
	r.register("a", body(`"string"`, properties(`"major":"2"`)), 200)
	r.call("POST /compatibility/subjects/a/versions "+longBody, 200, "false")
	r.register("a", longBody, 409, "version 2") // inherits the group
	r.register("a", body(`"long"`, properties(`"minor":"1"`)), 200)
	r.call(`PUT /config {"compatibilityGroup":null}`, 200)
	r.register("a", body(`"double"`), 409)
}

func TestDefaultAndOverrideMetadata(t *testing.T) {
	r := newRegistry(t)
	r.register("a", intBody, 200)
	r.call(`PUT /config {"defaultMetadata":{"properties":{"d":"0","k":"0"}},`+
		`"overrideMetadata":{"properties":{"o":"2"},"tags":{"f":["PII"]}}}`, 200)
	r.call("POST /subjects/a "+intBody, 200, `"id":1`)
	own := body(`"int"`, properties(`"k":"1","o":"1"`))
	for range 2 {
		r.register("a", intBody, 200, `"version":2,"id":2`, `{"d":"0","k":"0","o":"2"}`, "PII")
	}
	for range 2 {
		r.register("a", own, 200, `"version":3,"id":3`, `{"d":"0","k":"1","o":"2"}`)
	}
	r.call("POST /subjects/a "+own, 200, `"id":3`)
	r.register("a", "{"+properties(`"k":"4"`)+"}", 200, `"version":4`, `"schema":"\"int\""`)
	r.call(`PUT /config/b {"compatibility":"FULL"}`, 200) // a configuration of its own hides the context's metadata
	r.register("b", intBody, 200, `"id":1`)
}

func TestVersionInARegistration(t *testing.T) {
	r := newRegistry(t)
	r.call(`PUT /config {"compatibility":"NONE"}`, 200)
	r.register("a", intBody, 200)
	r.register("a", longBody, 200)
	for range 2 {
		r.register("a", body(`"int"`, `"version":-1`), 200, `"version":3,"id":3`, `"confluent:version":"3"`)
	}
	r.register("a", body(`"float"`, properties(`"confluent:version":"9"`)), 200, `"confluent:version":"4"`)
	r.register("a", body(`"double"`, `"version":9`), 42201)
}

func TestRuleSetsAreStoredAndMerged(t *testing.T) {
	r := newRegistry(t)
	r.call(`PUT /config {"defaultRuleSet":{"domainRules":[{"name":"x","expr":"0"},{"name":"y","type":"CEL"}]}}`, 200)
	const merged = `{"domainRules":[{"name":"y","type":"CEL"},{"name":"x","expr":"1"}]}`
	for range 2 {
		r.register("a", body(`"int"`, `"ruleSet":{"domainRules":[{"name":"x","expr":"1"}]}`), 200, `"id":1`, merged)
	}
	r.register("a", longBody, 200, `"id":2`, merged)
	r.call("GET /schemas?ruleType=CEL&latestOnly=true", 200, `"id":2`)
	r.call("GET /schemas?ruleType=ENCRYPT", 200, "[]")
	r.register("a", body(`"int"`, `"ruleSet":{"domainRules":"x"}`), 42210)
}

func TestValidateFields(t *testing.T) {
	for typ, text := range map[string]string{
		"AVRO": record(`{"name":"old","type":"int"}`), "JSON": `{"properties":{"old":{}}}`,
		"PROTOBUF": `syntax = "proto3"; message A {} message B { oneof o { int32 old = 1; } }`,
	} {
		r := newRegistry(t)
		reserving := func(names string) string {
			return body(text, `"schemaType":"`+typ+`"`, properties(`"confluent:reserved":"`+names+`"`))
		}
		r.register("unchecked", reserving("old"), 200)
		r.call(`PUT /config {"validateFields":true,"compatibility":"NONE"}`, 200)
		r.register("a", reserving("x, old"), 409, `\"old\" is reserved`)
		r.register("a", reserving("x,y"), 200)
		r.register("a", reserving("y"), 409, `reserves field \"x\"`)
		r.register("b", body(`{"properties":{"$$a":{}}}`, `"schemaType":"JSON"`), 42201, "$$")
	}
}

func TestValidateNewSchemas(t *testing.T) {
	r := newRegistry(t)
	invalid := body(record(`{"name":"a-b","type":"string","default":null}`))
	r.register("a", body(record()), 200)
	r.call("DELETE /subjects/a", 200)
	referrer := strings.Replace(referrerBody, "-1", "1", 1)
	r.register("b", invalid, 42201, "validateNewSchemas")
	r.register("c", referrer, 42201)
	r.call(`PUT /config {"validateNewSchemas":false}`, 200)
	r.register("b", invalid, 200)
	r.register("c", referrer, 200)
	r.call(`PUT /config {"validateNewSchemas":null}`, 200)
	r.register("b", invalid, 200, `"version":1`)
	r.register("d", invalid, 42201)
}

func TestForceNeedsAlterConfigs(t *testing.T) {
	r := newRegistry(t)
	r.register("a", longBody, 200)
	r.grants = []string{"WRITE a"}
	r.call("POST /subjects/a/versions?force=true "+intBody, 40301, "ALTER_CONFIGS")
	r.grants = append(r.grants, "ALTER_CONFIGS a")
	r.call("POST /subjects/a/versions?force=true "+intBody, 200, `"version":2`)
}

func TestModesAreRemoved(t *testing.T) {
	r := newRegistry(t)
	for _, scope := range []string{"a", "b", ":.c:a"} {
		r.call("PUT /mode/"+scope+` {"mode":"READONLY"}`, 200)
	}
	r.call(`PUT /mode/a {"mdoe":null}`, 42204)
	r.call(`PUT /mode/a {"mode":null}`, 200)
	r.call("GET /mode/a", 40409)
	r.grants = []string{"ALTER_CONFIGS "}
	r.call("DELETE /mode?recursive=true", 40301, "'b'")
	r.grants = nil
	r.call("DELETE /mode?recursive=true", 200)
	r.call("GET /mode/b", 40409)
	r.call("GET /mode/:.c:a", 200)
}

func TestInlinedAndResolvedAvro(t *testing.T) {
	r := newRegistry(t)
	inlined := `["null",` + record() + `]`
	r.register(":.c:a", body(record()), 200)
	r.register(":.c:b", referrerBody, 200, `"id":2`)
	r.call("POST /subjects/:.c:b "+body(inlined), 200, `"id":2`)
	r.register(":.c:b", body(inlined), 200, `"version":1,"id":2`)
	r.call("POST /subjects/:.c:b "+body(`["null",`+record(`{"name":"x","type":"int"}`)+`]`), 40403)
	r.call("GET /subjects/:.c:b/versions/1/schema?format=resolved", 200, inlined)
	r.call("GET /subjects/:.c:b/versions/1?referenceFormat=qualified", 200, `"subject":":.c:a"`)
	r.call("GET /subjects/:.c:b/versions/1", 200, `"subject":"a"`)
	r.grants = []string{"READ :.c:b"}
	r.call("GET /contexts/c/schemas/ids/2?format=resolved", 40301)
}

func TestProtobufWithoutExtensions(t *testing.T) {
	r := newRegistry(t)
	r.register("a", body(`import "google/protobuf/descriptor.proto"; import "confluent/meta.proto";
		extend google.protobuf.FieldOptions { optional int32 custom = 5000; }
		message A { optional int32 n = 1 [(custom) = 1, deprecated = true, (confluent.field_meta).doc = "kept"];
		extensions 9 to 10; }`, `"schemaType":"PROTOBUF"`), 200)
	text := r.call("GET /schemas/ids/1/schema?format=ignore_extensions", 200, "deprecated", "kept")
	if strings.Contains(text, "custom") || strings.Contains(text, "exten") {
		t.Errorf("got %s", text)
	}
}

func TestConflictingReferencesAreReportedAndKeepTheirOrder(t *testing.T) {
	r := newRegistry(t)
	named := func(name, fields string) string {
		return `{"type":"record","name":"` + name + `","fields":[` + fields + `]}`
	}
	references := func(list ...string) string { return `"references":[` + strings.Join(list, ",") + `]` }
	r.register("a", body(named("A", "")), 200)
	r.register("a", body(named("A", `{"name":"n","type":"int","default":0}`)), 200)
	for _, n := range []string{"1", "2"} {
		r.register("d"+n, body(named("D"+n, `{"name":"a","type":"A"}`),
			references(`{"name":"A","subject":"a","version":`+n+`}`)), 200)
		r.wantWarning("")
	}
	both := named("G", `{"name":"p","type":"D1"},{"name":"q","type":"D2"}`)
	d1, d2 := `{"name":"D1","subject":"d1","version":1}`, `{"name":"D2","subject":"d2","version":1}`
	for range 2 {
		r.register("g", body(both, references(d1, d2)), 200, `"id":5`, `"version":1`)
		r.wantWarning(`version 2 of \"a\" is ignored`)
		r.register("g", body(both, references(d2, d1)), 200, `"id":6`, `"version":2`)
		r.wantWarning(`version 1 of \"a\" is ignored`)
	}
	r.grants = []string{"WRITE g", "READ d1", "READ d2"}
	r.register("g", body(both, references(d1, d2)), 200, `"id":5`)
	r.wantWarning("an indirect reference is ignored")
	r.syncErr = errors.New("no leader")
	r.register("g", body(both, references(d1, d2)), 200, `"id":5`)
	r.wantWarning("not checked for conflicts")
}
