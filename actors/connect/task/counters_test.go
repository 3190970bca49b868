package task

import (
	"context"
	"errors"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/actors/connect"
	"github.com/troupe-broker/troupe/actors/testkit"
)

// historian is a source whose records happened an hour ago, as long as it has some.
type historian struct {
	numbers
	busy atomic.Bool
}

func (h *historian) Poll(ctx context.Context) ([]connect.Record, error) {
	if sleep(ctx, time.Millisecond); !h.busy.Load() {
		return nil, nil
	}
	return []connect.Record{{Topic: "out", Value: connect.Data{Value: "x"}}}, nil
}

func (h *historian) Progress() connect.Progress {
	return connect.Progress{Time: time.Now().Add(-time.Hour).UnixMilli(), Snapshot: connect.Snapshot{TablesLeft: 2}}
}

func TestASourceIsBehindByWhatItReportsUntilNothingIsLeft(t *testing.T) {
	s, h := spec(t, fake(t, "out")), &historian{}
	s.Plugin = connect.Plugin{Source: func() connect.Source { return h }}
	h.busy.Store(true)
	defer running(t, s)()
	testkit.Until(t, "it is an hour behind", func() bool {
		return s.Counters.late.Load() >= time.Hour.Milliseconds() && s.Counters.Behind() >= time.Hour
	})
	if got := s.Counters.Snapshot.Load(); got == nil || got.TablesLeft != 2 {
		t.Errorf("its snapshot: %v", got)
	}
	h.busy.Store(false)
	testkit.Until(t, "it has caught up", func() bool { return s.Counters.Behind() == 0 })
}

func TestASinkThatIsRefusedIsBehindAndSaysWhy(t *testing.T) {
	t.Parallel()
	client := fake(t, "in")
	hourAgo := time.Now().Add(-time.Hour)
	raw(t, client, &kgo.Record{Topic: "in", Value: []byte("unreadable"), Timestamp: hourAgo}, &kgo.Record{Topic: "in", Value: []byte("x"), Timestamp: hourAgo})
	s, to := spec(t, client), newTable()
	var open atomic.Bool
	to.fail = func(int, []connect.Record) error {
		if open.Load() {
			return nil
		}
		return connect.Retriable(errors.New("sesame is not the password"))
	}
	with(s.Config, "topics", "in", "errors.tolerance", "all")
	s.Plugin, s.Hide = connect.Plugin{Sink: func() connect.Sink { return to }}, strings.NewReplacer("sesame", "${env:P}").Replace
	defer running(t, s)()
	testkit.Until(t, "it tries again", func() bool { return s.Counters.Retries.Load() > 1 })
	if got := s.Counters.Retrying.Load(); got == nil || !strings.Contains(got.What, "${env:P} is not") || s.Counters.Behind() < time.Hour {
		t.Errorf("%v, %v behind", got, s.Counters.Behind())
	}
	if got := s.Counters.LastSkipped.Load(); got == nil || !strings.Contains(got.What, "this cannot be read") {
		t.Errorf("skipped: %v", got)
	}
	open.Store(true)
	testkit.Until(t, "it has caught up", func() bool {
		return s.Counters.Behind() == 0 && s.Counters.Retrying.Load() == nil
	})
}
