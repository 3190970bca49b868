package task

import (
	"context"
	"sync/atomic"
	"testing"

	"github.com/troupe-broker/troupe/actors/connect"
	"github.com/troupe-broker/troupe/actors/testkit"
)

// lingerer is a source whose Poll never ends by itself.
type lingerer struct {
	numbers
	polls atomic.Int32
}

func (l *lingerer) Poll(ctx context.Context) ([]connect.Record, error) {
	l.polls.Add(1)
	<-ctx.Done()
	return nil, ctx.Err()
}

func TestASourceThatLingersPausesAtOnce(t *testing.T) {
	s, l := spec(t, fake(t, "out")), &lingerer{}
	var paused atomic.Bool
	s.Plugin, s.Pause, s.Turned = connect.Plugin{Source: func() connect.Source { return l }, Lingers: true}, &Pause{}, paused.Store
	stop := running(t, s)
	defer stop()
	testkit.Until(t, "it is polled", func() bool { return l.polls.Load() == 1 })
	s.Pause.Set(true)
	testkit.Until(t, "it pauses", paused.Load)
	s.Pause.Set(false)
	testkit.Until(t, "it is polled again", func() bool { return l.polls.Load() == 2 })
	if err := stop(); err != nil {
		t.Error(err)
	}
}
