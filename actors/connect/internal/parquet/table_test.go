package parquet

import (
	"bytes"
	"math"
	"math/big"
	"reflect"
	"testing"

	"github.com/parquet-go/parquet-go"

	"github.com/troupe-broker/troupe/actors/connect"
)

func TestTheBoundsOfATablesFileAreTrue(t *testing.T) {
	decimal := map[string]string{"scale": "0", PrecisionParameter: "30"}
	s := &connect.Schema{Type: connect.TypeStruct, Fields: []connect.Field{
		{Name: "f", Schema: &connect.Schema{Type: connect.TypeFloat64}},
		{Name: "d", Schema: &connect.Schema{Type: connect.TypeBytes, Name: connect.DecimalName, Parameters: decimal}},
		{Name: "s", Schema: &connect.Schema{Type: connect.TypeString, Optional: true}},
	}}
	for i, f := range s.Fields {
		SetFieldID(f.Schema, i+1)
	}
	number := func(n int64) any { return connect.Decimal{Unscaled: big.NewInt(n)} }
	w, err := NewTableWriter(s)
	for _, row := range [][]any{{1.0, number(-300), "é"}, {math.NaN(), number(7), ""}, {2.0, number(-1), nil}} {
		if err == nil {
			err = w.Write(connect.Data{Value: &connect.Struct{Values: row}})
		}
	}
	if err != nil {
		t.Fatal(err)
	}
	content, stats, err := w.Finish()
	if err != nil {
		t.Fatal(err)
	}
	got := []any{stats[1].Max, connect.TextOf(stats[2].Min), connect.TextOf(stats[2].Max), stats[3].Min, stats[3].Max}
	if want := []any{nil, "-300", "7", "", "é"}; !reflect.DeepEqual(got, want) || stats[3].Nulls != 1 {
		t.Errorf("statistics: %+v", stats)
	}
	file, err := parquet.OpenFile(bytes.NewReader(content), int64(len(content)))
	if err != nil {
		t.Fatal(err)
	}
	if floats := file.Metadata().RowGroups[0].Columns[0]; floats.ColumnIndexOffset != 0 ||
		floats.MetaData.Statistics.MaxValue != nil {
		t.Errorf("the floats have bounds: %+v", floats)
	}
}
