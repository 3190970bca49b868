package task

import (
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/troupe-broker/troupe/actors/connect"
)

func TestAttemptsWithoutEndKeepTheirPauses(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		patient, attempts, last := tolerance{timeout: -1, delayMax: time.Minute, counters: &Counters{}}, 0, time.Now()
		_ = patient.attempt(t.Context(), func() error {
			if attempts++; attempts > 10 && time.Since(last) != time.Minute {
				t.Fatalf("attempt %d comes after %v", attempts, time.Since(last))
			}
			if last = time.Now(); attempts == 100 {
				return nil
			}
			return connect.Retriable(errors.New("not yet"))
		})
	})
}
