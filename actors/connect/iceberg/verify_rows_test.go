package iceberg

import (
	"testing"

	"github.com/troupe-broker/troupe/actors/connect"
	"github.com/troupe-broker/troupe/actors/connect/internal/debezium"
)

func TestVerifyComparesJSONColumnsByValue(t *testing.T) {
	c := newCapture(t, 1)
	c.define("doc string", "text string")
	c.event("c", 1, `"doc":"{}","text":""`)
	c.sync()
	id := connect.Field{Name: "id", Schema: debezium.Int32.Schema}
	row := &connect.Schema{Type: connect.TypeStruct, Fields: []connect.Field{
		id, {Name: "doc", Schema: debezium.JSON.Schema}, {Name: "text", Schema: connect.StringSchema},
	}}
	key := &connect.Schema{Type: connect.TypeStruct, Fields: []connect.Field{id}}
	p, err := newPairing(c.table(), connect.RowForm{Row: row, Key: key})
	c.check(err)
	envelope := &connect.Schema{Type: connect.TypeStruct, Fields: []connect.Field{{Name: "after", Schema: row}}}
	digestOf := func(doc, text string) any {
		after := &connect.Struct{Schema: row, Values: []any{int32(1), doc, text}}
		event := &connect.Struct{Schema: envelope, Values: []any{after}}
		r, err := p.ofEvent(connect.Record{Value: connect.Data{Value: event}})
		c.check(err)
		return r.Digest
	}
	const printed, logged = `{"c": 1e30, "bb": [1.0]}`, `{"bb":[1],"c":1e+30}`
	if digestOf(printed, "") != digestOf(logged, "") {
		t.Error("two spellings of a document differ")
	}
	if digestOf(printed, "") == digestOf(`{"c": 1e30, "bb": [2]}`, "") {
		t.Error("different documents are equal")
	}
	if digestOf("{}", printed) == digestOf("{}", logged) {
		t.Error("different texts are equal")
	}
}
