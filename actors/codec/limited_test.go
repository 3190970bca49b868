package codec

import (
	"errors"
	"testing"
)

func TestALimitedTableBoundsAllButByteSlices(t *testing.T) {
	type message struct {
		Name  string
		Rows  []int64
		Batch []byte
	}
	table := NewTable(Entry{ID: 1, Message: &message{}}).Limited(3, 1000)
	for m, want := range map[*message]error{
		{Name: "abc", Batch: make([]byte, 5000)}: nil,
		{Name: "abcd"}:                           ErrTooLarge,
		{Rows: make([]int64, 200)}:               ErrTooLarge,
	} {
		frame, err := table.Encode(nil, m, 0)
		if err != nil {
			t.Fatal(err)
		}
		if _, err := table.Decode(frame, len(frame), 0); !errors.Is(err, want) {
			t.Errorf("%q with %d rows: %v", m.Name, len(m.Rows), err)
		}
	}
}
