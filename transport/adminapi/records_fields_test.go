//go:build !noconnect

package adminapi

import (
	"bytes"
	"encoding/base64"
	"fmt"
	"net/url"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sr"

	"github.com/troupe-broker/troupe/transport/internal/browse"
)

const recordsPath = "/topics/t/records"

// withSchema registers the schema of t's values, and gives the API the registry.
func (f *recordsFixture) withSchema(text string) {
	address := f.cluster.SchemaRegistry()
	registry, err := sr.NewClient(sr.URLs(address))
	f.ok(nil, err)
	f.ok(registry.CreateSchema(f.t.Context(), "t-value", sr.Schema{Schema: text}))
	f.testAPI = serve(f.t, f.cluster, func(c *Config) { c.Registry.URL = func() string { return address } })
}

func TestRecordsAreSelectedByFieldInEveryFormat(t *testing.T) {
	f := newRecordsFixture(t, 1)
	f.withSchema(`{"type":"record","name":"Order","fields":[{"name":"cents","type":"int"},
		{"name":"at","type":{"type":"long","logicalType":"timestamp-millis"}}]}`)
	f.want("GET /topics/t/sample", "", 200, `"schema":"t-value@1"`, `2026-01-31T12:00:00Z`)
	f.want("GET /topics/t/sample?part=key", "", 200, `{}`)
	f.want("GET /topics/other/sample?id=1", "", 200, `"schema":"t-value@1"`)
	f.want("POST "+recordsPath+"?schema=t-value", `{"key":"avro","value":{"cents":101,"at":0}}`, 200)
	f.want("POST "+recordsPath, `{"key":"json","value":"{\"cents\":102,\"name\":\"Jos\\u00e9\"}"}
		{"key":"msgpack","value":{"cents":103},"value_decoder":"msgpack"} {"key":"small","value":{"cents":-3}}
		{"key":"count","value":-65,"value_decoder":"int64"} {"key":"gone","value":null}`, 200)
	for query, want := range map[string]string{
		"filter=" + url.QueryEscape("value.cents > 100"):       "avro json msgpack",
		"filter=" + url.QueryEscape(`value.at < "1971-01-01"`): "avro",
		"filter=" + url.QueryEscape("value == -65"):            "count",
		"contains=" + url.QueryEscape("José"):                  "json",
		"regex=" + url.QueryEscape(`(?i)josÉ"`):                "json",
		"contains=" + url.QueryEscape(`"cents": 102`):          "json",
		"contains=1970-01-01&value_decoder=auto":               "avro",
		"contains=cents&value_decoder=hex":                     "json msgpack small",
	} {
		if got := strings.Join(f.keys("from=oldest&limit=1&"+query), " "); got != want {
			t.Errorf("%s: got %s, want %s", query, got, want)
		}
	}
	if page := f.page("from=oldest&filter=value.cnts%3E1"); page.Unfiltered != 6 ||
		page.FilterError != "offset 0 of partition 0: no such key: cnts" {
		t.Errorf("a misspelled field: %+v", page)
	}
	f.want("GET "+recordsPath+"?filter=cents", "", 400, "invalid filter")
	f.want("GET "+recordsPath+"?value_decoder=long", "", 400, "int64")
	f.want("GET "+recordsPath+"/export?format=csv&value_decoder=auto&columns=value.cents,value.name", "", 200,
		"headers,value.cents,value.name\r\n", `,-3,`, `-65,int64`, "102,José")

	const export = "GET " + recordsPath + "/export?key_decoder=auto&value_decoder=auto"
	f.want("POST "+recordsPath, f.want(export, "", 200, `"value_schema_id":"1"`), 200)
	both := f.page("from=oldest").Records
	for i, r := range both[:6] {
		again := both[6+i]
		if !bytes.Equal(again.Value, r.Value) || !reflect.DeepEqual(again.ValueBase64, r.ValueBase64) {
			t.Errorf("a decoded export imports %s as %s", r.Value, again.Value)
		}
	}
}

func TestBinaryDataIsNeverShownAsText(t *testing.T) {
	f := newRecordsFixture(t, 1)
	const binary = `"AAAAAAAAAEE="`
	f.want("POST "+recordsPath, `{"key_base64":`+binary+`,"value_base64":`+binary+
		`,"headers":[{"key":"n","value_base64":`+binary+`}]}`, 200)
	if page := f.want("GET "+recordsPath+"?preview=256", "", 200, `"size":25`); strings.Count(page, binary) != 3 {
		t.Errorf("preview: %s", page)
	}
	if csv := f.want("GET "+recordsPath+"/export?format=csv", "", 200); strings.Count(csv, "AEE=,base64") != 2 {
		t.Errorf("CSV: %q", csv)
	}
	decoded := f.want("GET "+recordsPath+"/export?key_decoder=hex&value_decoder=auto", "", 200, `"value":65`)
	f.want("POST "+recordsPath, decoded, 200)
	if page := f.want("GET "+recordsPath+"?preview=256", "", 200); strings.Count(page, binary) != 6 {
		t.Errorf("after importing the decoded export: %s", page)
	}
}

func TestProtoFilesDecodeSearchesAndExports(t *testing.T) {
	f := newRecordsFixture(t, 1)
	proto := base64.StdEncoding.EncodeToString([]byte(`syntax = "proto3"; message Order { int64 cents = 1; }`))
	files := `"files":[{"name":"order.proto","content":"` + proto + `"}]`
	f.want("POST /protobuf/messages", "{"+files+"}", 200, `["Order"]`)
	f.want("POST /protobuf/encode", `{"decoder":"protobuf:Order","json":"{\"cents\":5}",`+files+"}", 200, `"CAU="`)
	f.want("POST "+recordsPath, `{"value_base64":"CAU="} {"value":""}`, 200)
	const query = "?value_decoder=protobuf:Order&filter=value.cents%3C5"
	for _, route := range []string{"/search", "/export"} {
		got := f.want("POST "+recordsPath+route+query, "{"+files+"}", 200, `{"cents":0}`)
		if strings.Contains(got, `:5}`) {
			t.Errorf("%s: %s", route, got)
		}
	}
	f.want("GET "+recordsPath+query, "", 400, "needs a .proto file")
}

func TestAnImportCommitsAllRecordsOrNone(t *testing.T) {
	f := newRecordsFixture(t, 2)
	f.withSchema(`"long"`)
	validation := []kadm.AlterConfig{{Name: "value.schema.payload.validation", Value: new("true")}}
	f.ok(kadm.NewClient(f.client()).AlterTopicConfigs(t.Context(), validation, "t"))
	line := func(partition int, value string) string {
		return fmt.Sprintf(`{"key":"k%d","partition":%[1]d,"value_base64":%q}`, partition, value)
	}
	const valid, invalid = "AAAAAAEC", "AAAAAAk="
	f.want("POST "+recordsPath, line(0, valid)+line(1, invalid), 400, "no record was committed")
	written := fetch[browse.Written](f.testAPI, "POST "+recordsPath, line(0, valid)+line(1, valid))
	if !written.Atomic {
		t.Errorf("written: %+v", written)
	}
	if keys := f.keys("from=oldest"); !slices.Equal(slices.Sorted(slices.Values(keys)), []string{"k0", "k1"}) {
		t.Errorf("committed: %v", keys)
	}
	f.want("POST "+recordsPath+"?atomic=false", line(0, valid)+line(1, invalid), 400, "1 of 2 records")
}

func TestInternalTopicsAreDecoded(t *testing.T) {
	f := newRecordsFixture(t, 1)
	f.want("POST "+recordsPath, `{"value":"a"} {"value":"b"}`, 200)
	for i, options := range [][]kgo.Opt{nil, {kgo.ServerSideBalancer()}} {
		member := f.client(append(options, kgo.ConsumerGroup(fmt.Sprint("g", i)), kgo.ConsumeTopics("t"))...)
		f.ok(nil, member.CommitRecords(t.Context(), member.PollFetches(t.Context()).Records()...))
	}
	for topic, parts := range map[string][]string{
		"__consumer_offsets":  {"OffsetCommit", `"GroupMetadata"`, "CurrentMemberAssignment", `"offset":2`},
		"__transaction_state": {`"transactional_id":"troupe-import-`, `"state":"CompleteCommit"`},
	} {
		page := f.want("GET /topics/"+topic+"/records?limit=99&key_decoder=internal&value_decoder=internal", "",
			200, parts...)
		if strings.Contains(page, "_error") {
			t.Errorf("%s: %s", topic, page)
		}
	}
}
