package transform

import "testing"

func TestAPayloadThatNoSchemaFitsIsNotExpanded(t *testing.T) {
	if d, ok := expandJSON(`[{"a":1,"b":2},{"a":"x"}]`, "payload", false); ok {
		t.Errorf("its objects have the fields %v", d.Schema.Element.Fields)
	}
}
