package fuzztest

import (
	"fmt"
	"testing"
)

func TestAScriptIsUsualMessagesWithFlaws(t *testing.T) {
	type row struct{ Name string }
	type message struct {
		Epoch int32
		Rows  []row
		Rack  *string
	}
	kinds := []Kind{Like[message]("beat", nil), Like("join", func(m *message) { m.Epoch = 0 })}
	words := Words{"Epoch": {1}, "Rows.Name": {"t", "u"}, "Name": {"of something else"}}
	input := append(Seed(kinds, "join beat"), flaw+2, 2) // the third place has its second word
	input = append(input, 0, 9, flaw, 3, flaw+1, 2)      // the epoch is one less, and there is a row more
	s, got := NewScript(input, nil, kinds, words), ""
	for m, manner := range s.Messages {
		got += fmt.Sprintln(m, manner)
		s.Hear(&message{Epoch: 7}, "Epoch")
	}
	if want := "&{0 [{t}] <nil>} 0\n&{7 [{u}] <nil>} 0\n&{6 [{t} {t}] <nil>} 9\n"; got != want {
		t.Errorf("got\n%swant\n%s", got, want)
	}
	if words["Epoch"][0] != 1 {
		t.Error("the next script begins with what this one heard")
	}
}
