package transform

import (
	"testing"

	"github.com/troupe-broker/troupe/actors/connect"
)

func TestARewrittenRowKeepsItsNullsIfAskedTo(t *testing.T) {
	row := &connect.Schema{Type: connect.TypeStruct, Fields: []connect.Field{{Name: "n", Schema: &connect.Schema{Type: connect.TypeInt32, Optional: true, Default: int32(5)}}}}
	envelope := &connect.Schema{Type: connect.TypeStruct, Name: "t.Envelope", Fields: []connect.Field{{Name: "after", Schema: row}, {Name: "op", Schema: connect.StringSchema}}}
	event := connect.Data{Schema: envelope, Value: &connect.Struct{Schema: envelope, Values: []any{connect.NewStruct(row), "c"}}}
	for replace, want := range map[string]any{"true": int32(5), "false": nil} {
		apply, err := unwrapPlugin.New(unwrapPlugin.Settings.Filled(connect.Config{"delete.tombstone.handling.mode": "rewrite", "replace.null.with.default": replace}))
		if err != nil {
			t.Fatal(err)
		}
		if r, _, err := apply(connect.Record{Value: event}); err != nil || r.Value.Value.(*connect.Struct).Values[0] != want {
			t.Errorf("%s: %s, %v", replace, connect.TextOf(r.Value.Value), err)
		}
	}
}
