package migrate

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/actors/connect/mirror/link"
)

// work has the share group w accept the records at some offsets of jobs, and release the others up to the last.
func (s side) work(last int64, accepted map[int64]bool) {
	c := s.client(kgo.ShareGroup("w"), kgo.ConsumeTopics("jobs"))
	defer c.Close()
	for done := false; !done; must(s.t, s.t.Context().Err()) {
		for _, r := range c.PollFetches(s.t.Context()).Records() {
			done = done || r.Offset == last
			if accepted[r.Offset] {
				r.Ack(kgo.AckAccept)
			} else {
				r.Ack(kgo.AckRelease)
			}
		}
	}
	must(s.t, c.FlushAcks(s.t.Context()))
}

func TestOnlyRecordsCountAsAcknowledgedOutOfOrder(t *testing.T) {
	t.Parallel()
	j := journey{t: t, old: troupe(t, 1), new: troupe(t, 1)}
	j.old.create("jobs")
	j.old.begin("t", "jobs", "a b")(true)
	j.old.begin("t", "jobs", "c d")(true)
	_, err := j.old.Admin.AlterShareGroupOffsets(t.Context(), "w", kadm.Offsets{"jobs": {0: {Topic: "jobs"}}})
	must(t, err)
	j.old.work(4, map[int64]bool{0: true})
	j.copy()
	j.move(j.open().Cutover, link.Move{})
	j.new.work(4, map[int64]bool{3: true})
	j.move(j.open().Rollback, link.Move{}, "1 acknowledged records after offset 1")
}
