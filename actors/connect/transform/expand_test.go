package transform

import (
	"fmt"
	"strings"
	"testing"
)

func TestAPayloadThatNoSchemaFitsIsNotExpanded(t *testing.T) {
	if d, ok := expandJSON(`[{"a":1,"b":2},{"a":"x"}]`, "payload", false); ok {
		t.Errorf("its objects have the fields %v", d.Schema.Element.Fields)
	}
}

func TestAPayloadIsNotExpandedOutOfAllProportion(t *testing.T) {
	const n = 2000
	var unlike strings.Builder
	for i := range n {
		fmt.Fprintf(&unlike, `{"a%d":1},`, i)
	}
	for text, want := range map[string]bool{
		"[" + unlike.String() + "{}]": false,
		strings.Repeat(`{"`+strings.Repeat("a", 20)+`":`, n) + "1" + strings.Repeat("}", n): false, // the name of a schema has all those above it
		"[" + strings.Repeat(`{"a":1,"b":{"c":2}},`, n) + "{}]":                             true,
	} {
		if _, ok := expandJSON(text, "payload", false); ok != want {
			t.Errorf("%.40s: %v", text, ok)
		}
	}
}
