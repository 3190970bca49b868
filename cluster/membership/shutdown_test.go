package membership

import (
	"testing"
	"testing/synctest"
	"time"
)

// The survivors stop in every phase of probing a dead node. synctest fails the test if a goroutine is left.
func TestStopEndsProbesInFlight(t *testing.T) {
	for after := time.Duration(0); after < 40*time.Second; after += 300 * time.Millisecond {
		synctest.Test(t, func(t *testing.T) {
			w, _ := cluster(t, 4)
			w.stop(1)
			time.Sleep(after)
			w.end()
		})
	}
}
