package protobuf

import (
	"encoding/base64"
	"strings"
	"testing"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/descriptorpb"
)

func TestWhatOnlyProtocRefusesIsUsable(t *testing.T) {
	refs := []ref{
		{"inner.proto", proto3 + `package dep; message Inner { int32 n = 1 [(gone.rule).min = 1]; }`},
		{"outer.proto", proto3 + `import "inner.proto";`},
	}
	for _, c := range [][2]string{
		{`message A { int32 a = 1 [(nowhere.flag) = true, json_name = "b"]; option (x).y = {z: [1]}; }`, `{"a":1}`},
		{`import "buf/validate/validate.proto"; message A { string a = 1 [(buf.validate.field).x = 1]; }`, `{"a":"x"}`},
		{`option unheard_of = 1; option java_package = a.b; message A { int32 a = 1 [default = 7]; }`, `{"a":7}`},
		{`package crm-db.public; message A { crm-db.public.B b = 1; } message B { sint32 n = 1; }`, `{"b":{"n":-1}}`},
		{`message A { E e = 1; F f = 2; } enum E { NONE = 0; X = 1; } enum F { NONE = 0; X = 2; }`,
			`{"e":"X","f":"X"}`},
		{`message A { E e = 1; enum E { ONE = 1; TWO = 2; DUO = 2; } }`, `{"e":"TWO"}`},
		{`message A { int32 a_b = 1; int32 aB = 2; reserved 2; }`, `{"a_b":1}`},
		{`import "outer.proto"; message A { map<string, dep.Inner> m = 1; }`, `{"m":{"k":{"n":1}}}`},
		{`message A { google.protobuf.Duration d = 1; confluent.type.Decimal c = 2; optional bool o = 3; }`,
			`{"d":"3s","c":{"scale":2},"o":false}`},
		{`option (x) = [1, {a.b: c.D}]; message A { int32 a = 1 [(y) = "^\d\.` + "\n" + `", (z) = 1.2.3]; }`,
			`{"a":1}`},
		{`package db.2024; message A { .db.2024.A a = 1; double d = 2 [(x) = -1e+3]; }`, `{"a":{"d":0.5}}`},
		{`message A { int32 a = 19000; } service S { rpc Get(A) returns (Unknown); }`, `{"a":1}`},
	} {
		s, err := Parse(proto3+c[0], refs)
		if err != nil {
			t.Errorf("%s: %v", c[0], err)
			continue
		}
		expect(t, c[0], s.CheckStrict(), "")
		payload := must(s.FromJSON([]byte(c[1]), must(s.RecordName(nil))))
		expect(t, c[0], string(must(s.ToJSON(payload))), c[1])
		respaced := must(Parse(proto3+"// note\n"+strings.ReplaceAll(s.Canonical()[len(proto3):], ";", " ;\n"), refs))
		expect(t, c[0], respaced.Identity(), s.Identity())
		expect(t, c[0], Incompatibilities(respaced, s), "")
		must(s.Serialized())
	}
}

func TestConfluentOptionsNeedNoImport(t *testing.T) {
	const text = proto3 + `package a-b; message A { int32 h = 1 [(other) = 1, (confluent.field_meta).doc = "height",
		(confluent.field_meta).tags = ["PII", "a-b"],
		(confluent.field_meta) = { params: [{ key: "connect.type", value: "int16" }] }]; }`
	s := must(Parse(text, nil))
	var file descriptorpb.FileDescriptorProto
	if err := proto.Unmarshal(must(base64.StdEncoding.DecodeString(must(s.Serialized()))), &file); err != nil {
		t.Fatal(err)
	}
	expect(t, "imports", file.Dependency, metaFile)
	expect(t, "name", must(s.RecordName(nil)), "a-b.A")
	for _, want := range []string{"height", "int16", "PII", "a-b"} {
		expect(t, "options", string(file.MessageType[0].Field[0].Options.ProtoReflect().GetUnknown()), want)
	}
	if must(Parse(strings.Replace(text, "(other) = 1", "(other) = 2", 1), nil)).Identity() == s.Identity() {
		t.Error("an undeclared option is not part of the identity")
	}
}

func TestLenientIdentityIgnoresLayout(t *testing.T) {
	a := must(Parse(proto3+`import "x"; import "y"; message A { message B {} B b = 1 [(o) = {k: 1, v {}}]; }`, nil))
	b := must(Parse(proto3+`import "y"; import "x"; message A { .A.B b = 1 [(o) = {k: 1 v: {}}]; message B {} }`, nil))
	expect(t, "identity", a.Identity(), b.Identity())
}

func TestCheckFieldsRequiresImports(t *testing.T) {
	refs := []ref{{"b", proto3 + "message B {}"}, {"private", `import "b";`}, {"public", `import public "b";`}}
	for name, want := range map[string]string{"b": "", "public": "", "private": "not imported"} {
		s := must(Parse(proto3+`import "`+name+`"; message A { B b = 1 [(x) = 1]; }`, refs))
		expect(t, name, s.CheckFields(), want)
	}
}

func TestAmbiguousSchemasParseButConvertNothing(t *testing.T) {
	for text, want := range map[string]string{
		`message A { int32 a = 1; int32 b = 1; }`: "same tag", `message A { int32 a = 1; int32 a = 2; }`: "twice",
	} {
		s := must(Parse(proto3+text, nil))
		expect(t, text, s.CheckStrict(), want)
		expect(t, text, s.Validate([]byte{0}), want)
	}
}
