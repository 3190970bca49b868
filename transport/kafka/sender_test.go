package kafka

import (
	"context"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/testkit"
)

func TestASenderThatRestsAnswersAgainAndEndsWithItsListener(t *testing.T) {
	t.Parallel()
	l := listen(t, newLiveWorld(t, quiet()), ListenerConfig{})
	rests := func() (yes bool) {
		l.mu.Lock()
		defer l.mu.Unlock()
		for c := range l.conns {
			yes = c.resting.Load()
		}
		return yes
	}
	nc := dial(t, l)
	for _, requests := range []int{1, 100, 1} {
		for range requests {
			exchange(t, nc, 0, kmsg.NewPtrApiVersionsRequest())
		}
		testkit.Until(t, "a silent connection releases its sender", rests)
	}
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	if err := l.Close(ctx); err != nil {
		t.Fatal(err)
	}
}
