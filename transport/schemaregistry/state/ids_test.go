package state

import (
	"fmt"
	"testing"

	"github.com/troupe-broker/troupe/transport/schemaregistry/store"
)

func TestEachContextSkipsIDsOnceAfterAPossibleLoss(t *testing.T) {
	s, end := New(), int64(0)
	register := func(m store.Machine, subject string) int32 {
		c := Command{Action: Register, Subject: subject}
		c.Content.Text = fmt.Sprintf(`{"type":"fixed","name":"F","size":%d}`, end+1)
		records, response := m.Decide(c.Encode())
		for i := range records {
			records[i].Offset, end = end, end+1
		}
		s = s.Apply(records).(*State)
		return DecodeResult(response).Registered.ID
	}
	register(s, "a")
	skip := store.Skip{Offset: end, Random: 7}
	first, second := register(s.Skipping(skip), "b"), register(s.Skipping(skip), "c")
	other := register(s.Skipping(skip), ":.new:a")
	if first != 1+idGapMin+7 || second != first+1 || other != idGapMin+7 {
		t.Errorf("IDs %d and %d, and %d in a new context", first, second, other)
	}
}

func TestAnIDWithTwoSchemasIsNotGivenToAnotherSubject(t *testing.T) {
	p := load(confluentKey, foreignValue, `{"keytype":"SCHEMA","subject":"b","version":1,"magic":1}`,
		`{"subject":"b","version":1,"id":7,"schema":"\"long\""}`)
	for _, text := range []string{` "int"`, `"long"`} {
		got := p.do(Command{Action: Register, Subject: "new" + text[2:3], Content: Content{Text: text}})
		if got.Error != nil || got.Registered.ID == 7 {
			t.Errorf("%s: %+v, %v", text, got.Registered, got.Error)
		}
	}
}
