package postgres

import (
	"fmt"
	"reflect"
	"testing"

	"pgregory.net/rapid"

	"github.com/troupe-broker/troupe/actors/connect/internal/debezium"
)

// What each type becomes is compared with Debezium in simulations/compat/connect. Here is what no table of examples has.

// quoted is an element as the server writes it where it has to be in quotes.
func quoted(s string) string {
	out := `"`
	for _, r := range s {
		if r == '"' || r == '\\' {
			out += `\`
		}
		out += string(r)
	}
	return out + `"`
}

func TestArraysAndMapsHaveAnyText(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		want := []any{}
		array, store := "{", ""
		for i, s := range rapid.SliceOf(rapid.String()).Draw(t, "elements") {
			if i > 0 {
				array, store = array+",", store+", "
			}
			array, store = array+quoted(s), store+quoted(fmt.Sprint(i))+"=>"+quoted(s)
			want = append(want, s)
		}
		got, err := list(debezium.Text).Parse(array + "}")
		if err != nil || !reflect.DeepEqual(got, want) {
			t.Fatalf("%s: %q, %v", array, got, err)
		}
		at := 0
		err = pairs(store, func(key string, value any) {
			if key != fmt.Sprint(at) || value != want[at] {
				t.Fatalf("%s: %q=%q", store, key, value)
			}
			at++
		})
		if err != nil || at != len(want) {
			t.Fatalf("%s: %d pairs, %v", store, at, err)
		}
	})
}

// TestNonsenseIsAnError: what the server never writes is refused, and does not end the process.
func TestNonsenseIsAnError(t *testing.T) {
	f := forms{decimal: "precise", time: "adaptive", interval: "string", hstore: "json"}
	types := dataTypes{}
	names := []string{"numeric", "money", "bytea", "date", "time", "timestamp", "timetz", "timestamptz", "interval", "hstore", "point", "path", "box", "polygon", "int4", "float8", "_int4"}
	for i, name := range names {
		types[uint32(i+1)] = &dataType{name: name, modifier: -1}
	}
	types[uint32(len(names))].element = 15
	rapid.Check(t, func(t *rapid.T) {
		oid := rapid.Uint32Range(1, uint32(len(names))).Draw(t, "type")
		c, ok := f.codec(types, oid, -1)
		if !ok {
			t.Fatalf("%s is not known", names[oid-1])
		}
		c.Parse(rapid.StringMatching(`[-+0-9:. {}(),"\\=>a-z$x]{0,20}`).Draw(t, "text"))
	})
}

// TestANumericThatIsRoundedToHundredsIsWhole has numeric(5,-2), which there is since PostgreSQL 15.
func TestANumericThatIsRoundedToHundredsIsWhole(t *testing.T) {
	c, _ := forms{decimal: "precise"}.codec(dataTypes{1: {name: "numeric"}}, 1, (5<<16|-2&0x7ff)+4)
	v, err := c.Parse("9999900")
	if got := fmt.Sprint(c.Schema.Parameters, v, err); got != "map[connect.decimal.precision:7 scale:0] 9999900 <nil>" {
		t.Errorf("%.100s", got)
	}
}

func TestADomainOfItselfIsOfNoKnownType(t *testing.T) {
	types := dataTypes{1: {kind: 'd', base: 2}, 2: {kind: 'd', base: 1}, 3: {kind: 'd', base: 4}, 4: {kind: 'd', base: 5}, 5: {name: "int8"}}
	for oid, want := range map[uint32]bool{1: false, 3: true} {
		if _, ok := (forms{}).codec(types, oid, -1); ok != want {
			t.Errorf("type %d is known: %v", oid, ok)
		}
	}
}
