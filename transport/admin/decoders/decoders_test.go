package decoders

import (
	"bytes"
	"encoding/base64"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/descriptorpb"

	"github.com/troupe-broker/troupe/actors/fuzztest"
	"github.com/troupe-broker/troupe/actors/schema"
	"github.com/troupe-broker/troupe/actors/schema/codec"
	"github.com/troupe-broker/troupe/actors/schema/frame"
)

const noon, noonText = "0000019c13ec9e00", `"2026-01-31T12:00:00.000Z"`

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

// unhex reads hexadecimal digits, and text between apostrophes.
func unhex(text string) []byte {
	data := []byte{}
	for i, part := range strings.Split(text, "'") {
		if i%2 == 0 {
			part = string(must(hex.DecodeString(strings.ReplaceAll(part, " ", ""))))
		}
		data = append(data, part...)
	}
	return data
}

func describe(r Result) string {
	text := strings.TrimSpace(r.Decoder + " " + string(r.JSON))
	if r.Err != nil {
		text += "!" + r.Err.Error()
	}
	return text
}

// registry has the Avro long as ID 1, and is unavailable for ID 2. Nothing satisfies ID 3.
func registry(_ string, id frame.ID) (*codec.Schema, error) {
	switch id.Number {
	case 1:
		return &codec.Schema{Schema: must(schema.Parse(schema.Avro, `"long"`, nil)), Subject: "t-key"}, nil
	case 3:
		return &codec.Schema{Schema: must(schema.Parse(schema.JSON, `false`, nil))}, nil
	case 2:
		return nil, codec.ErrRegistry
	}
	return nil, codec.ErrUnknownID
}

var guesses = map[string]string{
	"":                                 "",
	"'apple'":                          "",
	"'12345678'":                       "",
	"'8=FIX.4.2'01'9=65'01":            "",
	"1b'[31merror'1b'[0m'":             "",
	"0000000000000041":                 "int64 65",
	"ffffffffffffffff":                 "int64 -1",
	"0000000100000000":                 "int64 4294967296",
	noon:                               "int64 1769860800000",
	"00000007":                         "int32 7",
	"4033fd70a3d70a3d":                 "double 19.99",
	"'Jos'e9":                          `hex "4a6f73e9"`,
	"ff00fe":                           `hex "ff00fe"`,
	"123e4567e89b42d3a456426614174000": `uuid "123e4567-e89b-42d3-a456-426614174000"`,
	"82a1'a'01a1'b'c0":                 `msgpack {"a":1,"b":null}`,
	"0a05'apple'10071a020801":          `protobuf {"1":"apple","2":7,"3":{"1":1}}`,
	"'apple'" + noon:                   `windowed:text {"key":"apple","window_start":` + noonText + `}`,
	"'{}'" + noon + "00000002":         `window-store:text {"key":"{}","window_start":` + noonText + `,"sequence":2}`,
	"000000000102" + noon:              `windowed:schema {"key":1,"window_start":` + noonText + `}`,
	"0000000000000007" + noon + noon: `session:int64 {"key":7,"window_end":` + noonText +
		`,"window_start":` + noonText + `}`,
	"000000000154":     "schema 42",
	"000000000954":     `hex "000000000954"!the registry has no such schema`,
	"0000000002808001": "int64 41975809!schema registry request failed",
}

func TestGuessesShowTheValueAndEncodeBackToItsBytes(t *testing.T) {
	for input, want := range guesses {
		data := unhex(input)
		got := automatic.Decode(Input{Topic: "t", IsKey: true, Data: data}, registry)
		if describe(got) != want {
			t.Errorf("%s: got %s, want %s", input, describe(got), want)
		}
		again, err := Encode(got.Decoder, nil, got.JSON)
		reversible := got.JSON != nil && !strings.HasSuffix(got.Decoder, Schema) && got.Decoder != protobufName
		if reversible != (err == nil) || reversible && !bytes.Equal(again, data) {
			t.Errorf("%s: %s encodes as %x, %v", input, got.JSON, again, err)
		}
	}
}

func TestIntegersAreNotReadWithTheSchemaOfAnotherTopic(t *testing.T) {
	for _, c := range [][3]string{
		{"t", "0000000001808001", "schema 8192"},
		{"other", "0000000001808001", "int64 25198593!it may also be 8192, by schema id 1 of the subject t-key"},
		{"other", "0000000001000000", "int64 16777216"},
	} {
		got := describe(automatic.Decode(Input{Topic: c[0], IsKey: true, Data: unhex(c[1])}, registry))
		if got != c[2] {
			t.Errorf("%s in %s: got %s, want %s", c[1], c[0], got, c[2])
		}
	}
}

func TestADocumentThatViolatesItsSchemaIsStillShown(t *testing.T) {
	got := describe(automatic.Decode(Input{Data: unhex(`0000000003'{"n":1}'`)}, registry))
	if !strings.HasPrefix(got, `schema {"n":1}!it violates schema id 3`) {
		t.Error(got)
	}
}

func TestNamedDecodersRefuseOtherData(t *testing.T) {
	for _, c := range [][3]string{
		{"int64", "00000007", "!not int64: it has 4 bytes instead of 8"},
		{"int16", "fffe", "int16 -2"},
		{"float", "7fc00000", `float "NaN"`},
		{"hex", "'A'", `hex "41"`},
		{"msgpack", "0101", "!not msgpack: 1 bytes follow the value"},
		{"msgpack", "dbffffffff", "!not msgpack: unexpected EOF"},
		{"msgpack", "ddffffffff", "!not msgpack: unexpected EOF"},
		{"msgpack", strings.Repeat("91", 200), "!not msgpack: it is nested deeper than 100 levels"},
		{"windowed", "'short'", "!not a windowed key: it has fewer than 8 bytes"},
		{"schema", "'text'", "!no schema id: unknown magic byte 0x74"},
		{"internal", "0001", "!not internal: the topic does not belong to a coordinator or a mirror"},
	} {
		if got := describe(must(New(c[0], nil)).Decode(Input{Data: unhex(c[1])}, registry)); got != c[2] {
			t.Errorf("%s of %.20s: got %s, want %s", c[0], c[1], got, c[2])
		}
	}
	for _, name := range []string{"", "long", "hex:x", "windowed:session", "windowed:", "protobuf:Order"} {
		if _, err := New(name, nil); err == nil {
			t.Errorf("%q is accepted", name)
		}
	}
	for name, doc := range map[string]string{
		"int32": "2147483648", "float": "0.123456789", "hex": `"abc"`, "msgpack": "18446744073709551616",
		"windowed:text": `{"key":"a","window_start":"2026-01-31T12:00:00.0001Z"}`, "int64": "null",
	} {
		if data, err := Encode(name, nil, []byte(doc)); err == nil {
			t.Errorf("%s encodes %s as %x", name, doc, data)
		}
	}
}

func TestMessagePackKeepsWhatJSONLacks(t *testing.T) {
	const doc = `{"n":[18446744073709551615,-1,1.0,true],"b":{"$binary":"00ff"},"m":{"$map":[1,"a"]},` +
		`"t":{"$time":"2026-01-31T12:00:00.5Z"},"e":{"$ext":[5,"0102"]},"f":{"$float":"+Inf"},"q":{"$map":["$ext",0]}}`
	if got, err := decodeMessagePack(must(Encode(msgpackName, nil, []byte(doc)))); string(got) != doc {
		t.Errorf("got %s, %v", got, err)
	}
}

func TestProtobufFromFiles(t *testing.T) {
	const money = `syntax = "proto3"; package common; message Money { int64 cents = 1; }`
	order := File{"order.proto", []byte("\ufeff" + `syntax = "proto3"; package shop; import "common/money.proto";
		message Other {} message Order { common.Money total = 1; bool paid = 2; }`)}
	files := []File{order, {"money.proto", []byte(money)}}
	if names := must(Messages(files)); fmt.Sprint(names) != "[shop.Other shop.Order common.Money]" {
		t.Errorf("messages: %v", names)
	}
	const doc = `{"total":{"cents":5},"paid":false}`
	for _, input := range []string{"0a020805", "0000000007 0202 0a020805"} {
		got := must(New("protobuf:Order", files)).Decode(Input{Data: unhex(input)}, nil)
		if describe(got) != "protobuf:Order "+doc {
			t.Errorf("%s: %s", input, describe(got))
		}
	}
	if data := must(Encode("protobuf:shop.Order", files, []byte(doc))); !bytes.Equal(data, unhex("0a020805")) {
		t.Errorf("encoded as %x", data)
	}
	if _, err := New("protobuf:Order", files[:1]); !strings.Contains(fmt.Sprint(err), "common/money.proto") {
		t.Errorf("without the import: %v", err)
	}
	var file descriptorpb.FileDescriptorProto
	serialized := must(must(schema.Parse(schema.Protobuf, money, nil)).Serialized())
	if err := proto.Unmarshal(must(base64.StdEncoding.DecodeString(serialized)), &file); err != nil {
		t.Fatal(err)
	}
	file.Name = new("common/money.proto")
	set := descriptorpb.FileDescriptorSet{File: []*descriptorpb.FileDescriptorProto{&file}}
	files[1] = File{"all.desc", must(proto.Marshal(&set))}
	if got := must(New("protobuf:Order", files)).Decode(Input{Data: unhex("0a020805")}, nil); string(got.JSON) != doc {
		t.Errorf("with a descriptor set: %s", describe(got))
	}
}

func TestInternalTopicsInEveryVersion(t *testing.T) {
	show := func(topic string, key, value []byte) string {
		k := automatic.Decode(Input{Topic: topic, IsKey: true, Data: key, Key: key}, nil)
		return describe(k) + " " + describe(automatic.Decode(Input{Topic: topic, Data: value, Key: key}, nil))
	}
	want := func(got string, parts ...string) {
		t.Helper()
		for _, part := range parts {
			if strings.Count(got, "internal {") != 2 || !strings.Contains(got, part) {
				t.Errorf("%s lacks %s", got, part)
			}
		}
	}
	for version := range int16(5) {
		key := kmsg.OffsetCommitKey{Version: 1, Group: "g", Topic: "t", Partition: 2}
		value := kmsg.OffsetCommitValue{Version: version, Offset: 42, CommitTimestamp: 1769860800000}
		want(show("__consumer_offsets", key.AppendTo(nil), value.AppendTo(nil)),
			`{"type":"OffsetCommit","group":"g","topic":"t","partition":2}`, `"offset":42`, `"commit_time":`+noonText)
		group := kmsg.GroupMetadataValue{Version: version}
		group.Members = []kmsg.GroupMetadataValueMember{{}, {ClientID: "c"}}
		want(show("__consumer_offsets", unhex("00020001'g'"), group.AppendTo(nil)), `"leader":null`, `"client_id":"c"`)
	}
	for version := range int16(2) {
		value := kmsg.TxnMetadataValue{Version: version, State: 1}
		value.Topics = []kmsg.TxnMetadataValueTopic{{Topic: "t", Partitions: []int32{0, 1}}}
		want(show("__transaction_state", unhex("00000001'x'"), value.AppendTo(nil)),
			`"state":"Ongoing","topics":[{"topic":"t","partitions":[0,1]}]`)
	}
	want(show("east.heartbeats", unhex("0001'a'0001'b'"), unhex("0000"+noon)), `"time":`+noonText)
	want(show("mm2-offset-syncs.b.internal", unhex("0001't'00000000"), unhex(noon+noon)), `{"upstream_offset":17`)
}

func FuzzDecode(f *testing.F) {
	for input := range guesses {
		f.Add(unhex(input))
	}
	fuzztest.Run(f, func(t *testing.T, data []byte) {
		for _, name := range []string{Auto, msgpackName, protobufName, internalName, "session", "double"} {
			in := Input{Topic: "__consumer_offsets", IsKey: len(data)%2 == 0, Data: data, Key: data}
			if r := must(New(name, nil)).Decode(in, registry); r.JSON != nil && !json.Valid(r.JSON) {
				t.Errorf("%s wrote %s", name, r.JSON)
			}
		}
	})
}
