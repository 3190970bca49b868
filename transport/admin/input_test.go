package admin

import "testing"

// Of the groups in a file the last one won, and all rows were shown as committed.
func TestAGroupIsNotImportedAtTwoOffsets(t *testing.T) {
	const file = "billing,t,0,5\nzebra,t,0,900\n"
	if rows, err := ParseExported([]byte(file), "billing"); err == nil {
		t.Errorf("it is taken as %+v", rows)
	}
	if _, err := ParseExported([]byte(file+file), ""); err != nil {
		t.Error(err)
	}
}

// A row without its offset, or with the name misspelled, moved the group to the beginning.
func TestAnExportedRowSaysItsNumbers(t *testing.T) {
	for _, row := range []string{`{"group":"g","topic":"t","partition":1,"offest":7}`, `{"group":"g","topic":"t","offset":7}`, `{"group":"g","topic":"t","partition":1,"offset":null}`} {
		for _, text := range []string{row, "[" + row + "]"} {
			if rows, err := ParseExported([]byte(text), ""); err == nil {
				t.Errorf("%s is taken as %+v", text, rows)
			}
		}
	}
}
