package serde

import (
	"encoding/hex"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/sr"
	"google.golang.org/protobuf/types/known/wrapperspb"

	"github.com/troupe-broker/troupe/actors/schema/codec"
	"github.com/troupe-broker/troupe/actors/schema/frame"
	"github.com/troupe-broker/troupe/actors/streams"
	"github.com/troupe-broker/troupe/simulations/troupetest"
)

// inHeader checks the bytes of a value whose id is in a header, and that a serde that writes prefixes reads them.
func inHeader[T any](t *testing.T, r Registry, newSerde func(Registry) (streams.Serde[T], error), v T,
	indexes, payload string,
) {
	t.Helper()
	prefixed := must(newSerde(r))
	r.IDInHeader = true
	s := must(newSerde(r))
	for key, name := range map[bool]string{true: "__key_schema_id", false: "__value_schema_id"} {
		given := []streams.Header{{Key: name, Value: []byte("stale")}, {Key: "trace"}}
		b, headers, err := s.AppendRecord([]byte("x"), v, given, key)
		registered := must(r.Client.SchemaByVersion(t.Context(), r.Subject, -1))
		guid := must(hex.DecodeString(strings.ReplaceAll(registered.GUID, "-", "")))
		want := []streams.Header{given[1], {Key: name, Value: []byte("\x01" + string(guid) + indexes)}}
		if err != nil || string(b) != "x"+payload || !reflect.DeepEqual(headers, want) {
			t.Fatalf("%s: %q with %q, %v", r.Subject, b, headers, err)
		}
		got, rest, err := prefixed.ParseRecord(b[1:], slices.Concat(given[:1], headers), key) // the last one counts
		if err != nil || !reflect.DeepEqual(rest, given[1:]) {
			t.Fatalf("%s: left %q, %v", r.Subject, rest, err)
		}
		b, rest, err = prefixed.AppendRecord(nil, got, given, key)
		if stored := must(s.Append(nil, v)); err != nil || string(b) != string(stored) || len(rest) != 1 {
			t.Errorf("%s: with the prefix %q and %q, %v; stored as %q", r.Subject, b, rest, err, stored)
		}
		if _, _, err := s.ParseRecord(b, nil, key); err != nil {
			t.Errorf("%s: without a header: %v", r.Subject, err)
		}
		if _, _, err := s.ParseRecord(b, given, key); err == nil || string(given[0].Value) != "stale" {
			t.Errorf("%s: an invalid header was ignored, or changed to %q", r.Subject, given)
		}
	}
}

func TestSchemaIDsInHeaders(t *testing.T) {
	ctx, client := t.Context(), must(sr.NewClient(sr.URLs(troupetest.Start(t).SchemaRegistry())))
	subject := func(name string, inHeader bool) Registry {
		return Registry{Client: client, Subject: name, AutoRegister: true, IDInHeader: inHeader}
	}
	avroText := func(r Registry) (streams.Serde[string], error) { return RegistryAvro[string](ctx, r, `"string"`) }
	jsonText := func(r Registry) (streams.Serde[string], error) {
		return RegistryJSON[string](ctx, r, `{"type":"string"}`)
	}
	protoText := RegistryProtobuf[wrapperspb.StringValue]

	t.Run("formats", func(t *testing.T) {
		inHeader(t, subject("avro", false), avroText, "a", "", "\x02a")
		inHeader(t, subject("json", false), jsonText, "a", "", `"a"`)
		inHeader(t, subject("proto", false), protoText, wrapperspb.String("a"), "\x02\x0e", "\x0a\x01a")
		inHeader(t, subject("proto", false), protoText, wrapperspb.String(""), "\x02\x0e", "")
	})

	t.Run("table, repartition and join", func(t *testing.T) {
		type text = *wrapperspb.StringValue
		key := must(avroText(subject("key", true)))
		users := streams.Topic[string, text]{Name: "users", Key: key, Value: must(protoText(subject("users", true)))}
		orders := streams.Topic[string, string]{Name: "orders", Key: key}
		orders.Value = must(avroText(subject("orders", true)))
		b := streams.NewBuilder("app")
		table := streams.TableFrom(b, users, "users")
		byUser := streams.With(streams.SelectKey(streams.From(b, orders), func(_, user string) string { return user }),
			key, orders.Value)
		names := streams.JoinTable(byUser, table, "join", func(_ string, name text) string { return name.Value })
		streams.To(names, streams.Topic[string, string]{Name: "plain"})
		streams.To(names, streams.Topic[string, string]{Name: "prefix", Value: must(jsonText(subject("out", false)))})
		streams.To(names, streams.Topic[string, string]{Name: "header", Value: must(jsonText(subject("out", true)))})
		d, ids := streams.NewDriver(b), []string{"a", "b", "c", "d", "e", "f"}
		for _, id := range ids {
			streams.Pipe(d, users, id, wrapperspb.String("name"))
		}
		d.Restart()
		for _, id := range ids {
			streams.Pipe(d, orders, "order", id)
		}
		for topic, headers := range map[string]int{"plain": 0, "prefix": 0, "header": 1} {
			out := d.Outputs(topic)
			if len(out) != len(ids) || len(out[0].Headers) != headers {
				t.Fatalf("%s has %+v", topic, out)
			}
			if topic == "plain" {
				continue
			}
			id, _ := cutIDHeader(out[0].Headers, false)
			if doc, err := codec.New(client).Read(ctx, "", out[0].Value, id); string(doc.JSON) != `"name"` {
				t.Errorf("%s: %q with %s %q is %s, %v", topic, out[0].Value, frame.ValueHeader, id, doc.JSON, err)
			}
		}
	})
}
