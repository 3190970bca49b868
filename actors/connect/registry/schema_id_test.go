package registry

import (
	"slices"
	"testing"
	"uuid"

	"github.com/twmb/franz-go/pkg/sr"

	"github.com/troupe-broker/troupe/actors/connect"
)

func TestConvertersReadEveryFormOfSchemaID(t *testing.T) {
	registry := startRegistry(t)
	for i, c := range []struct {
		plugin           connect.ConverterPlugin
		schema           sr.Schema
		indexes, payload []byte
		want             string
	}{
		{Avro, sr.Schema{Schema: `"int"`}, nil, []byte{10}, "5"},
		// This payload also looks like a prefixed value of the first schema.
		{Avro, sr.Schema{Schema: `"double"`}, nil, []byte{0, 0, 0, 0, 1, 0, 0x30, 0x41}, connect.TextOf(1048577.0)},
		{Protobuf, sr.Schema{Type: sr.TypeProtobuf, Schema: `message A {} message B { required int32 id = 1; }`},
			[]byte{2, 2}, []byte{8, 5}, "Struct{id=5}"},
	} {
		subject := string(rune('a' + i))
		registry.SeedSchema(subject, 1, i+1, c.schema)
		stored, err := registry.SchemaByVersion(t.Context(), subject, 1)
		if err != nil {
			t.Fatal(err)
		}
		guid := uuid.MustParse(stored.GUID)
		for name, isKey := range map[string]bool{"__key_schema_id": true, "__value_schema_id": false} {
			converter, err := c.plugin.New(connect.Config{"schema.registry.url": registry.URL()}, isKey)
			if err != nil {
				t.Fatal(err)
			}
			read := func(header, data []byte) (string, error) {
				d, err := converter.(connect.HeaderReader).ReadWithHeaders("t", data, func(key string) []byte {
					return map[string][]byte{name: header}[key]
				})
				return connect.TextOf(d.Value), err
			}
			for _, id := range [][]byte{{0, 0, 0, 0, byte(i + 1)}, append([]byte{1}, guid[:]...)} {
				id = slices.Concat(id, c.indexes)
				if got, err := read(id, c.payload); got != c.want || err != nil {
					t.Errorf("header %x: got %s, %v; want %s", id, got, err, c.want)
				}
				if got, err := read(nil, slices.Concat(id, c.payload)); got != c.want || err != nil {
					t.Errorf("prefix %x: got %s, %v; want %s", id, got, err, c.want)
				}
				if got, err := read(id[:3], c.payload); err == nil {
					t.Errorf("truncated header %x: got %s", id[:3], got)
				}
			}
		}
	}
}
