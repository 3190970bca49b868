package api

import (
	"fmt"
	"strings"
	"testing"

	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/partition"
)

func TestTieringStatusHidesNamesButNoProblems(t *testing.T) {
	for _, c := range []struct {
		describe, alter bool
		shown           string
	}{
		{false, false, "mine offsets"},
		{true, false, "mine offsets s3://bucket"},
		{true, true, "mine offsets s3://bucket former"},
	} {
		tp := protocol.TopicPartition{Topic: protocol.TopicID{1}}
		s := partition.RemoteStatus{Store: "s3://bucket", Problems: []partition.RemoteProblem{
			{Kind: "denied", Reason: "put s3://bucket"},
			{Kind: "missing", Topic: "mine", Partition: tp, Reason: "get s3://bucket"},
			{Kind: "lost", Topic: "mine", Partition: tp, Reason: "offsets 1 to 2"},
			{Kind: "lost", Topic: "secret", Partition: tp, Reason: "offsets 3 to 4"},
			{Kind: "unowned", Reason: "topic former"},
		}}
		hideTiering(&s, c.describe, c.alter, func(topic string) bool { return topic == "mine" })
		for _, word := range []string{"mine", "offsets", "s3://bucket", "former", "secret"} {
			if strings.Contains(fmt.Sprint(s), word) != strings.Contains(c.shown, word) || len(s.Problems) != 5 {
				t.Errorf("%+v, %q: %+v", c, word, s)
			}
		}
	}
}
