package partition

import (
	"testing"

	"github.com/troupe-broker/troupe/actors/protocol"
)

func TestAForwardedBatchDoesNotFollowADirectOne(t *testing.T) {
	for name, direct := range map[string]bool{"after a forwarded batch": false, "after a direct batch": true} {
		s := newStage(t, diskConfig())
		first, _ := s.message(1, producing{})
		if !direct {
			first.AppendAt = new(int64(0))
		}
		s.flush(s.turn(first))

		second, _ := s.message(2, producing{})
		second.AppendAt = new(int64(1))
		out := answers(s.turn(second))
		refused := len(out) == 1 && out[0].Code == protocol.OffsetOutOfRange
		if appended := s.actor.log.EndOffset() == 2; refused != direct || appended == direct {
			t.Errorf("%s: the response is %+v, and the log ends at %d", name, out, s.actor.log.EndOffset())
		}
	}
}
