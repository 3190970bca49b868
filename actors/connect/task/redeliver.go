package task

import (
	"context"
	"errors"

	"github.com/troupe-broker/troupe/actors/connect"
)

// runSinkWithRedelivery restarts a sink at its committed offsets whenever it returns connect.ErrRedeliver.
func runSinkWithRedelivery(ctx context.Context, s Spec) error {
	for pause := pollPause; ; pause = min(2*pause, pollPauseMax) {
		err := runSink(ctx, s)
		if !errors.Is(err, connect.ErrRedeliver) {
			return err
		}
		s.Log.Warn("the sink lost uncommitted records; restarting at the committed offsets",
			"error", err, "after", pause)
		s.retry(err)
		if !sleep(ctx, pause) {
			return nil
		}
	}
}
