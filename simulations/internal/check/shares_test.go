package check

import (
	"testing"

	"github.com/troupe-broker/troupe/actors/protocol"
)

func TestSharesSeeWhatAQueueMustNotDo(t *testing.T) {
	key := protocol.TopicPartition{}
	for name, c := range map[string]struct {
		do   func(s *Shares) string
		want bool
	}{
		"again with a higher count": {func(s *Shares) string {
			s.Delivered("g", "a", key, 1, 1, 0, 1)
			return s.Delivered("g", "b", key, 1, 2, 2, 3)
		}, false},
		"an answer that took its time": {func(s *Shares) string {
			s.Delivered("g", "a", key, 1, 2, 0, 5)
			return s.Delivered("g", "b", key, 1, 1, 2, 6)
		}, false},
		"another group": {func(s *Shares) string {
			s.Delivered("g", "a", key, 1, 1, 0, 1)
			return s.Delivered("h", "b", key, 1, 1, 2, 3)
		}, false},
		"the same delivery twice": {func(s *Shares) string {
			s.Delivered("g", "a", key, 1, 1, 0, 1)
			return s.Delivered("g", "b", key, 1, 1, 2, 3)
		}, true},
		"a count that goes back": {func(s *Shares) string {
			s.Delivered("g", "a", key, 1, 2, 0, 1)
			return s.Delivered("g", "b", key, 1, 1, 2, 3)
		}, true},
		"accepted, and given again": {func(s *Shares) string {
			s.Delivered("g", "a", key, 1, 1, 0, 1)
			s.Done("g", key, 1, 1)
			return s.Delivered("g", "b", key, 1, 2, 2, 3)
		}, true},
		"accepted by who no longer had it": {func(s *Shares) string {
			s.Delivered("g", "a", key, 1, 1, 0, 1)
			s.Delivered("g", "b", key, 1, 2, 2, 3)
			s.Done("g", key, 1, 1)
			return s.Delivered("g", "c", key, 1, 3, 2, 4)
		}, false},
	} {
		if got := c.do(&Shares{}); (got != "") != c.want {
			t.Errorf("%s: %q", name, got)
		}
	}
	s := &Shares{}
	s.Delivered("g", "a", key, 0, 1, 0, 1)
	s.Done("g", key, 0, 1)
	if got := s.Left("g", key, 2, 5); got != 1 {
		t.Errorf("offset %d is left, not 1", got)
	}
}
