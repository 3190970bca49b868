package schemaregistry

import (
	"crypto/md5"
	"encoding/json/v2"
	"strconv"
	"strings"
	"testing"
	"uuid"
)

func TestRegisterAndRead(t *testing.T) {
	r := newRegistry(t)
	r.call("GET /subjects/", 200, "[]")
	r.call("POST /subjects/a%2Fb/versions?normalize=False "+body(`{"type":"int"}`), 200, `"id":1`)
	r.register("a%2Fb", longBody, 200, `"version":2,"id":2`)
	r.register("a%2Fb", intBody, 200, `"version":1,"id":1`)
	r.register("c", body(`"long"`, `"schemaType":"AVRO","references":null,"metadata":{"tags":null},"id":-1`,
		`"ruleSet":{"domainRules":[]},"schemaTagsToAdd":[],"propagateSchemaTags":false`), 200, `"id":2`)
	r.call("POST /subjects/c "+intBody, 40403)
	r.call("POST /subjects/d "+intBody, 40401)
	r.call("GET /subjects/a%2Fb/versions/latest/schema", 200, `"long"`)
	r.call("GET /subjects/c/versions/2", 40402)
	r.call("GET /subjects?offset=1&limit=-1", 200, `["c"]`)
	r.call("GET /subjects?subjectPrefix=a", 200, `["a/b"]`)
	r.call("GET /schemas?latestOnly=true", 200, `[{"subject":"a/b","version":2`)
	r.call("GET /schemas/ids/2/versions", 200, `[{"subject":"a/b","version":2},{"subject":"c","version":1}]`)
	r.call("GET /schemas/ids/1?fetchMaxId=true&format=serialized", 200, `"schema":"\"int\"","maxId":2`)
	r.call("GET /v1/metadata/id", 200, `"kafka-cluster":"cluster"`)
}

func TestBadRequestsAreRefusedByName(t *testing.T) {
	r := newRegistry(t)
	r.call("GET /associations/resources/-/t?resourceType=topic", 404, "associations")
	r.call("POST /exporters {}", 404, "exporters")
	r.call("PUT /subjects", 405)
	r.call("GET /subjects/a/versions/0", 42202)
	for _, parameter := range []string{"limit=many", "offset=-1", "subject=%ff"} {
		r.call("GET /schemas?"+parameter, 400, strings.Split(parameter, "=")[0])
	}
	r.call(`PUT /config {"compatibility":"SIDEWAYS"}`, 42203)
	r.call(`PUT /mode {"mode":"FORWARD"}`, 42204, "FORWARD")
	r.register("a", body(`"int"`, `"propagateSchemaTags":true`), 422, "propagateSchemaTags")
	r.register("a", body(`"int"`, `"schemaType":"XML"`), 42201, "XML")
	r.register("a", body(record(`{"name":"x","type":"int","default":"y"}`)), 42201)
	r.register("a", body(`"int"`+strings.Repeat(" ", 1<<20)), 42209)
	r.register("a", strings.Repeat(" ", bodySizeMax+1), 413)
	r.register("a", referrerBody, 42201, "reference")
	r.register("a", "null", 42201)
	for _, bad := range []string{"", "[]", `{"schema":{}}`, "{\"schema\":\"\xff\"}", `{"schema":"\ud800"}`, "{}{}"} {
		r.register("a", bad, 400)
	}
	for _, subject := range []string{"%00", "%ff", ":.c:", ":.::.c:a", ":.__GLOBAL:a", strings.Repeat("a", 1025)} {
		r.register(subject, intBody, 42208)
	}
	r.call("GET /subjects", 200, "[]")
}

func TestSevenLevels(t *testing.T) {
	// Version 1 has the field a, version 2 the field b. Each candidate breaks one direction with one version.
	field := func(name, kind string) string {
		return body(record(`{"name":"` + name + `","type":"` + kind + `","default":0}`))
	}
	candidates := []string{field("b", "int"), field("a", "int"), field("b", "double"), field("a", "double")}
	for level, verdicts := range map[string]string{
		"NONE": "yyyy", "BACKWARD": "nyyy", "BACKWARD_TRANSITIVE": "nnyy", "FORWARD": "yyny",
		"FORWARD_TRANSITIVE": "yynn", "FULL": "nyny", "FULL_TRANSITIVE": "nnnn",
	} {
		for i, candidate := range candidates {
			r := newRegistry(t)
			r.call(`PUT /config {"compatibility":"`+strings.ToLower(level)+`"}`, 200, level)
			r.call("POST /compatibility/subjects/s/versions/latest "+candidate, 200, "true")
			r.register("s", field("a", "long"), 200)
			r.register("s", field("b", "long"), 200)
			r.call("POST /compatibility/subjects/s/versions "+candidate, 200, strconv.FormatBool(verdicts[i] == 'y'))
			r.register("s", candidate, map[byte]int{'y': 200, 'n': 409}[verdicts[i]])
		}
	}
}

func TestDeletes(t *testing.T) {
	r := newRegistry(t)
	r.register("a", intBody, 200)
	r.register("a", longBody, 200)
	r.call("DELETE /subjects/a?permanent=true", 40405)
	r.call("DELETE /subjects/a/versions/1?permanent=true", 40407)
	r.call("DELETE /subjects/a/versions/latest", 200, "2")
	r.call("DELETE /subjects/a/versions/2", 40406)
	r.call("DELETE /subjects/a", 200, "[1]")
	r.call("DELETE /subjects/a", 40404)
	r.call("GET /subjects/a/versions", 40401)
	r.call("GET /subjects?deletedOnly=true", 200, `["a"]`)
	r.call("GET /subjects?deleted_only=true", 200, `["a"]`)
	r.call("GET /schemas/ids/2", 200)
	r.register("a", intBody, 200, `"version":3,"id":1`)
	r.call("GET /subjects", 200, `["a"]`)
	r.call("GET /subjects/a/versions?deletedAsNegative=true", 200, "[-1,-2,3]")
	r.call(`PUT /config/a {"compatibility":"NONE"}`, 200)
	r.call("DELETE /subjects/a", 200, "[3]")
	r.call("DELETE /subjects/a?permanent=true", 200, "[1,2,3]")
	r.call("GET /schemas/ids/2", 40403)
	r.call("GET /config/a", 40408)

	r.register("a", body(record()), 200, `"version":1,"id":3`)
	r.register("b", referrerBody, 200, `"subject":"a","version":1}`)
	r.call("GET /subjects/a/versions/1/referencedby", 200, "[4]")
	r.call("DELETE /subjects/a/versions/1", 42206)
	r.call("DELETE /subjects/b", 200)
	r.call("DELETE /subjects/a", 200)
	r.call("DELETE /subjects/a?permanent=true", 42206)
}

func TestModesAndImport(t *testing.T) {
	r := newRegistry(t)
	const text = "{ \"type\" :\n\"int\" }"
	imported := body(text, `"id":70,"version":5`)
	r.register("a", imported, 42205)
	r.call(`PUT /mode {"mode":"IMPORT"}`, 200)
	r.register("a", intBody, 42205)
	for _, subject := range []string{"a", "a", "b"} {
		r.register(subject, imported, 200, `"version":5,"id":70`)
	}
	r.register("c", body(`"long"`, `"id":70`), 42205)
	r.register("a", body(`"long"`, `"id":71,"version":5`), 42207)
	r.call("GET /schemas/guids/"+uuid.UUID(md5.Sum([]byte(text))).String(), 200, strconv.Quote(text))
	r.call("DELETE /mode", 200, "IMPORT")
	r.call(`PUT /mode {"mode":"IMPORT"}`, 42205)
	r.register("c", body(text), 200, `"id":70`)
	r.call(`PUT /mode {"mode":"READONLY"}`, 200)
	r.register("a", intBody, 200, `"id":70`)
	r.register("a", longBody, 42205)
	r.call("GET /mode/a", 40409)
	r.call(`PUT /mode/a {"mode":"READWRITE"}`, 200)
	r.register("a", longBody, 200, `"version":6,"id":71`)
	r.call(`PUT /mode {"mode":"READONLY_OVERRIDE"}`, 200)
	r.call("DELETE /subjects/a", 42205)
}

func TestContexts(t *testing.T) {
	r := newRegistry(t)
	r.register("a", intBody, 200)
	r.call("GET /contexts", 200, `["."]`)
	r.register(":.c:b", longBody, 200, `"id":1`)
	for _, path := range []string{"/schemas/ids/1?subject=b", "/schemas/ids/1?subject=:.c:", "/contexts/c/schemas"} {
		r.call("GET "+path, 200, "long")
	}
	r.call("GET /schemas/ids/1?subject=other", 200, "int")
	r.call("GET /schemas/guids/"+uuid.UUID(md5.Sum([]byte(`"long"`))).String()+"/ids", 200, `[{"context":".c","id":1}]`)
	r.call("GET /subjects", 200, `[":.c:b","a"]`)
	r.call("GET /subjects?subjectPrefix=:.:", 200, `["a"]`)
	r.call("GET /contexts", 200, `[".",".c"]`)
	r.call(`PUT /config/:.__GLOBAL: {"compatibility":"FULL","normalize":true}`, 200)
	r.call(`PUT /contexts/.c/config {"compatibility":"NONE"}`, 200)
	r.call("GET /config/:.c:b?defaultToGlobal=true", 200, `{"compatibilityLevel":"NONE","normalize":true}`)
	r.call("GET /config", 200, "FULL")
	r.call("DELETE /contexts/.c", 42211)
	r.call("DELETE /subjects/:.c:b", 200)
	r.call("DELETE /subjects/:.c:b?permanent=true", 200)
	r.call("DELETE /contexts/.c", 204)
	r.call("GET /contexts", 200, `["."]`)
}

func TestMetadataIsInherited(t *testing.T) {
	r := newRegistry(t)
	for range 2 {
		r.register("a", body(`"int"`, `"metadata":{"properties":{"k":"v","confluent:version":"0"}}`), 200, `"id":1`)
	}
	r.register("a", longBody, 200, `{"confluent:version":"2","k":"v"}`)
	r.register("a", body(`"long"`, `"metadata":{"properties":{"k":"w"}}`), 200, `"id":3`)
	r.call("GET /subjects/a/metadata?key=k&value=v", 200, `"id":2`)
}

func TestSpellingsOfOneSchema(t *testing.T) {
	r := newRegistry(t)
	for _, namespace := range []string{"", `"namespace":"n",`} {
		text := `{"type":"record","name":"n.R","fields":[{"name":"f","type":{` + namespace +
			`"type":"fixed","name":"F","size":1}}]}`
		r.register("a", body(text), 200, `"version":1,"id":1`)
	}
	for i, text := range []string{`{"type":"string","title":"t"}`, `{"title":"t","type":"string"}`} {
		r.call("POST /subjects/"+strconv.Itoa(i)+"/versions?normalize=true "+body(text, `"schemaType":"JSON"`),
			200, `"id":2`)
	}
}

func TestProtobufDescriptors(t *testing.T) {
	r := newRegistry(t)
	const kind, refs = `"schemaType":"PROTOBUF"`, `"references":[{"name":"d.proto","subject":"d","version":1}]`
	r.register("d", body(`syntax="proto3"; message D {}`, kind), 200)
	r.register("m", body(`syntax="proto3"; import "d.proto"; message M { map<string,D> m=1; }`, kind, refs), 200)
	for _, path := range []string{"/schemas/ids/2", "/subjects/m/versions/1"} {
		var got schemaBody
		err := json.Unmarshal([]byte(r.call("GET "+path+"?format=serialized", 200)), &got)
		if err != nil || strings.Contains(got.Text, " ") {
			t.Fatalf("%q is no descriptor: %v", got.Text, err)
		}
		r.call("POST /subjects/m "+body(got.Text, kind, refs), 200, `"id":2`)
		r.register("other", body(got.Text, kind, refs), 200, "map<string,")
	}
	r.register("m", intBody, 409, "PROTOBUF")
}
