package registry

import (
	"log/slog"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/sr"

	"github.com/troupe-broker/troupe/actors/connect"
)

func TestProtobufWarnsOfTwoReadingsUntilASettingChoosesOne(t *testing.T) {
	registry := startRegistry(t)
	registry.SeedSchema("t-value", 1, 1, sr.Schema{Type: sr.TypeProtobuf, Schema: `syntax = "proto3";
		import "confluent/meta.proto"; import "confluent/type/decimal.proto";
		message Event { map<string, string> tags = 1;
			message Created { string created = 1; } message Deleted { string deleted = 1; } }
		message Price { confluent.type.Decimal d = 1 [(confluent.field_meta) = {params: {key: "scale" value: "1"}}]; }
		message Either { oneof o { int32 n = 1; } }`})
	const nested, price, either = "\x04\x00\x02\x0a\x017", "\x02\x02\x0a\x05\x0a\x01\x19\x18\x01", "\x02\x04\x08\x01"
	for _, c := range []struct{ key, value, payload, want, warning string }{
		{"", "", nested, "deleted=7", "it is Event.Created"},
		{"count.map.entries", "false", nested, "deleted=7", ""},
		{"count.map.entries", "true", nested, "created=7", ""},
		{"", "", price, "d=2.5", ""},
		{"flatten.unions", "false", either, "n=1", "flatten.unions"},
	} {
		converter, err := Protobuf.New(connect.Config{"schema.registry.url": registry.URL(), c.key: c.value}, false)
		if err != nil {
			t.Fatal(err)
		}
		var log strings.Builder
		converter.(connect.Warner).WarnTo(slog.New(slog.NewTextHandler(&log, nil)))
		d, err := converter.Read("t", []byte("\x00\x00\x00\x00\x01"+c.payload))
		if got := connect.TextOf(d.Value); err != nil || !strings.Contains(got, c.want) {
			t.Errorf("%q: read %s (%v)", c, got, err)
		}
		if got := log.String(); !strings.Contains(got, c.warning) || (got == "") != (c.warning == "") {
			t.Errorf("%q: warned %q", c, got)
		}
	}
}
