package avro

import "testing"

func TestJavasSpellingsOfOneSchema(t *testing.T) {
	const kind = `{"type":"enum","name":"n.E","symbols":["A"],"doc":"// /* */"}`
	want := mustParse(t, record("n.R", `a ["null",`+kind+`]`, `b "E"`)).Canonical()
	for _, text := range []string{
		"// licence\n" + record("n.R", `a ["null", /* "x" */`+kind+`]`, `b "E"`) + " // end",
		record("n.R", `a "int","type":["null",`+kind+`]`, `b "E"`),
		record("n.R", `a ["null","E"]`, "b "+kind),
		record("n.R", `a ["null",`+kind+`]`, "b "+kind),
	} {
		if got := mustParse(t, text).Canonical(); got != want {
			t.Errorf("%s: got %s, want %s", text, got, want)
		}
	}
	s := mustParse(t, "["+record("A", `b ["null","B"]`)+","+record("B", `a ["null","A"]`)+"]")
	payload, err := s.FromJSON([]byte(`{"B":{"a":{"b":null}}}`), "")
	if err != nil || string(payload) != "\x02\x02\x00" {
		t.Errorf("got %q, %v", payload, err)
	}
	for _, other := range []string{record("E"), record("E", `n "int","default":2`)} {
		_, err = Parse(record("R", `a "E"`, "b "+record("E", `n "int","default":1`), "c "+other), nil)
		wantMessage(t, err, "defined twice")
	}
}

func TestOnlyCheckStrictRefusesEmptyFieldsAndSymbols(t *testing.T) {
	s := mustParse(t, record("R", ` {"type":"enum","name":"E","symbols":["a",""]}`))
	wantMessage(t, s.CheckStrict(), "invalid field name")
	doc, err := s.ToJSON([]byte{2})
	if err != nil || string(doc) != `{"":""}` {
		t.Errorf("got %s, %v", doc, err)
	}
}
