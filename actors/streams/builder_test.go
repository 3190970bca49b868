package streams

import (
	"strings"
	"testing"
	"time"
)

func TestTwoStepsDoNotKeepTheirRowsInOneStore(t *testing.T) {
	for name, step := range map[string]func(*Stream[string, string]){
		"counts":           func(s *Stream[string, string]) { Count(GroupByKey(s), "n") },
		"tables":           func(s *Stream[string, string]) { ToTable(s, "n") },
		"joins of streams": func(s *Stream[string, string]) { Join(s, From(s.b, words), Within(time.Second), "n", concat) },
		"suppressions":     func(s *Stream[string, string]) { UntilTimeLimit(ToTable(s, s.at.source), "n", time.Second) },
	} {
		b := NewBuilder("app")
		step(From(b, lefts))
		step(From(b, rights))
		if _, err := b.Build(); err == nil || !strings.Contains(err.Error(), `duplicate store name "n`) {
			t.Errorf("two %s of one name: %v", name, err)
		}
	}
}
