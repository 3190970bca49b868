package instance

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/streams"
	"github.com/troupe-broker/troupe/actors/testkit"
)

func TestASeatEndsSomeTimeAfterAStop(t *testing.T) {
	s := newSeat()
	stopped, stop := context.WithCancel(t.Context())
	stop()
	if s.outlast(stopped, time.Millisecond); s.ctx.Err() == nil {
		t.Error("it has not ended")
	}
	s.outlast(t.Context(), time.Hour) // and nobody waits for a stop then
}

// TestAWorkerWaitsForRoomInItsProducerNoLongerThanItHasASeat, while the brokers take nothing.
func TestAWorkerWaitsForRoomInItsProducerNoLongerThanItHasASeat(t *testing.T) {
	broker, config := fake(t)
	config.AtLeastOnce = true
	w := byHand(t, copying(), config)
	w.options = append(w.options, kgo.MaxBufferedRecords(1))
	if err := w.connect(t.Context()); err != nil {
		t.Fatal(err)
	}
	defer w.disconnect()
	over, ended := errors.New("the group has given it up"), make(chan error, 1)
	broker.ControlKey(int16(kmsg.Produce), func(kmsg.Request) (kmsg.Response, error, bool) {
		broker.KeepControl()
		w.member.seat.end(over)
		return nil, errors.New("no answer"), true
	})
	go func() {
		result := streams.Output{Topic: names.Name}
		ended <- errors.Join(w.took(&work{}, nil, []streams.Output{result, result, result}, nil), w.abort(), w.take())
	}()
	select {
	case err := <-ended:
		if !errors.Is(err, over) {
			t.Errorf("it ends with %v", err)
		}
	case <-time.After(testkit.Timeout):
		t.Error("it still waits")
	}
}
