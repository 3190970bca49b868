package check

import (
	"strconv"
	"strings"
	"testing"

	"github.com/troupe-broker/troupe/actors/protocol"
)

// Histories are words: "0x1@5" is delivery 1 of offset 0 at time 500, "0+" and "0-" accept and reject it, "0r1" and "0e1" are its letters, as rejected or exhausted
// with that delivery; "0w1" is one with another value. Offsets 0 and 1 have one key, 2 has another.
func TestQueuesSeeWhatSettingsForbid(t *testing.T) {
	letters, ordered, slow := Queue{Deliveries: 2, DeadLetters: true}, Queue{Deliveries: 2, KeyOrder: true}, Queue{Deliveries: 9, Backoff: 200, BackoffMax: 500}
	other := int64(2)
	for KeyOf(other) == KeyOf(1) {
		other++
	}
	values := []int64{1, 1, other}
	for _, c := range []struct {
		of            Queue
		history, want string
	}{
		{letters, "0x1@1 0+ 1x1@1 1- 1r1 1r1 2e2", ""},
		{letters, "0x1@1 0+ 1x1@1 1- 2e2", "offset 1 is neither"},
		{letters, "0x1@1 0r1", "which nobody did"},
		{letters, "0x1@1 0e1", "after 1 deliveries"},
		{letters, "0x1@1 0- 0r1 0x2@2", "had delivery 2"},
		{letters, "0x1@1 0- 0r1 0e2", "has the letters"},
		{letters, "0x1@1 0- 0w1", "its letter has"},
		{ordered, "0x1@1 2x1@1 0+ 1x1@2", ""},
		{ordered, "0x1@1 1x1@2 0+", "offset 0 was not done"},
		{ordered, "0x1@1 1x1@2 0e2", ""},
		{ordered, "0x1@1 0+ 1x1@2 0x2@3", "after offset 1"},
		{ordered, "1x1@1 0x1@2", "after offset 1"},
		{slow, "0x1@0 0x2@2 0x3@6 0x4@11", ""},
		{slow, "0x1@0 0x2@1", "delivery 2 of offset 0 came"},
		{slow, "0x1@0 0x2@2 0x3@5", "delivery 3 of offset 0 came"},
	} {
		q, key, got := &Queues{Of: map[string]Queue{"g": c.of}}, protocol.TopicPartition{}, ""
		for word := range strings.FieldsSeq(c.history) {
			offset := int64(word[0] - '0')
			switch what := word[1]; what {
			case '+', '-':
				q.Said("g", key, offset, map[byte]protocol.AckType{'+': protocol.AckAccept, '-': protocol.AckReject}[what])
			case 'x':
				at, _ := strconv.ParseInt(word[4:], 10, 64)
				got += q.Delivered(Given{"g", key, offset, values[offset], int16(word[2] - '0'), at * 100, at * 100})
			default:
				got += q.Read(Letter{"g", key, offset, values[offset] + map[byte]int64{'w': 1}[what], int16(word[2] - '0'), what != 'e'})
			}
		}
		if got == "" {
			got = q.Left("g", key, 3)
		}
		if !strings.Contains(got, c.want) || c.want == "" && got != "" {
			t.Errorf("%s: %q, want %q", c.history, got, c.want)
		}
	}
}
