package serde

import (
	"errors"
	"net/http"
	"testing"

	"github.com/twmb/franz-go/pkg/sr"
	resourcepb "go.opentelemetry.io/proto/otlp/resource/v1"
	"google.golang.org/protobuf/types/known/wrapperspb"

	"github.com/troupe-broker/troupe/actors/schema/codec"
	"github.com/troupe-broker/troupe/actors/streams"
	"github.com/troupe-broker/troupe/simulations/troupetest"
)

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

// written returns the bytes of v, after checking that the codec reads them as doc and that they round-trip.
func written[T any](t *testing.T, client *sr.Client, s streams.Serde[T], v T, doc string) []byte {
	t.Helper()
	b := must(s.Append([]byte("x"), v))[1:]
	if got, err := codec.New(client).Read(t.Context(), "", b, nil); string(got.JSON) != doc {
		t.Errorf("%q decodes as %s, %v; want %s", b, got.JSON, err, doc)
	}
	if again := must(s.Append(nil, must(s.Parse(b)))); string(again) != string(b) {
		t.Errorf("%q became %q", b, again)
	}
	return b
}

func TestRegistrySerdes(t *testing.T) {
	ctx, client := t.Context(), must(sr.NewClient(sr.URLs(troupetest.Start(t).SchemaRegistry())))
	subject := func(name string) Registry { return Registry{Client: client, Subject: name, AutoRegister: true} }
	type record = map[string]any

	must(client.CreateSchema(ctx, "unit", sr.Schema{Schema: `{"type":"enum","name":"Unit","symbols":["KG"]}`}))
	writer := must(RegistryAvro[record](ctx, subject("avro"),
		`{"type":"record","name":"R","fields":[{"name":"unit","type":"Unit"},{"name":"n","type":"int"}]}`,
		sr.SchemaReference{Name: "Unit", Subject: "unit", Version: 1}))
	reader := must(RegistryAvro[record](ctx, Registry{Client: client, Subject: "avro"},
		`{"type":"record","name":"R","fields":[{"name":"n","type":"long"},
		{"name":"s","type":"string","default":"d"}]}`))
	got := must(reader.Parse(written(t, client, writer, record{"unit": "KG", "n": 7}, `{"unit":"KG","n":7}`)))
	if got["n"] != int64(7) || got["s"] != "d" {
		t.Errorf("resolved to %v", got)
	}
	if _, err := reader.Append(nil, got); err == nil {
		t.Error("registered a schema without AutoRegister")
	}
	raw := must(RegistryAvro[[]byte](ctx, subject("bytes"), `"bytes"`))
	if b := must(raw.Append(nil, []byte("abc"))); string(b[5:]) != "abc" || string(must(raw.Parse(b))) != "abc" {
		t.Errorf("top-level bytes are written as %q", b)
	}

	positive := must(RegistryJSON[int](ctx, subject("json"), `{"type":"integer","minimum":1}`))
	written(t, client, positive, 5, "5")
	if _, err := positive.Append(nil, 0); err == nil {
		t.Error("wrote an invalid value")
	}

	withImport := must(RegistryProtobuf[resourcepb.Resource](subject("resource")))
	written(t, client, withImport, &resourcepb.Resource{}, "{}")
	notFirst := must(RegistryProtobuf[wrapperspb.StringValue](subject("text")))
	if _, err := withImport.Parse(written(t, client, notFirst, wrapperspb.String(""), `""`)); err == nil {
		t.Error("read another message type")
	}
}

func TestRegistryOutageIsNotAnUnreadableRecord(t *testing.T) {
	var outage error
	client := must(sr.NewClient(sr.URLs(troupetest.Start(t).SchemaRegistry()),
		sr.PreReq(func(*http.Request) error { return outage })))
	r := Registry{Client: client, Subject: "in-value", AutoRegister: true}
	s := must(RegistryAvro[int](t.Context(), r, `"int"`))
	valid := must(s.Append(nil, 1))
	step := func(value []byte) *streams.RecordError {
		b := streams.NewBuilder("app")
		in := streams.From(b, streams.Topic[string, int]{Name: "in", Value: s})
		streams.To(in, streams.Topic[string, int]{Name: "out"})
		e, _ := errors.AsType[*streams.RecordError](streams.NewDriver(b).Step(streams.Input{Topic: "in", Value: value}))
		return e
	}
	outage = errors.New("down")
	if e := step(valid); e == nil || e.Unread {
		t.Errorf("during the outage: %v", e)
	}
	outage = nil
	if e := step(valid); e != nil {
		t.Errorf("after the outage: %v", e)
	}
	for _, bad := range []string{"text", "\x00\x00\x00\x00\x63\x02", string(valid[:5])} {
		if e := step([]byte(bad)); e == nil || !e.Unread {
			t.Errorf("%q: %v", bad, e)
		}
	}
}
