package cli

import (
	"strings"
	"testing"
)

// Taken for text, the mark became a part of the name of a group or of a password, where nobody sees it.
func TestWhatWindowsSavesIsReadAlike(t *testing.T) {
	saved := func(text string) *app {
		return &app{terminal: terminal{in: strings.NewReader("\ufeff" + text + "\r\n")}}
	}
	raw, _ := saved("g,t,0,1").fileOrInput("-")
	if rows, err := parseExported(raw, ""); err != nil || rows[0].Group != "g" {
		t.Errorf("offsets: %#v, %v", rows, err)
	}
	if config, _, err := saved(`{"name": "n"}`).definitionFile("-"); err != nil || config["name"] != "n" {
		t.Errorf("a connector: %q, %v", config, err)
	}
	if password, err := firstLine(saved("secret").in, "-"); err != nil || password != "secret" {
		t.Errorf("a password: %q, %v", password, err)
	}
}

// Of the groups in a file the last one won, and all rows were shown as committed.
func TestAGroupIsNotImportedAtTwoOffsets(t *testing.T) {
	const file = "billing,t,0,5\nzebra,t,0,900\n"
	if rows, err := parseExported([]byte(file), "billing"); err == nil {
		t.Errorf("it is taken as %+v", rows)
	}
	if _, err := parseExported([]byte(file+file), ""); err != nil {
		t.Error(err)
	}
}

// A row without its offset, or with the name misspelled, moved the group to the beginning.
func TestAnExportedRowSaysItsNumbers(t *testing.T) {
	for _, row := range []string{`{"group":"g","topic":"t","partition":1,"offest":7}`, `{"group":"g","topic":"t","offset":7}`, `{"group":"g","topic":"t","partition":1,"offset":null}`} {
		for _, text := range []string{row, "[" + row + "]"} {
			if rows, err := parseExported([]byte(text), ""); err == nil {
				t.Errorf("%s is taken as %+v", text, rows)
			}
		}
	}
}
