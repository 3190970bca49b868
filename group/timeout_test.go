package group_test

import (
	"log/slog"
	"strings"
	"testing"
	"time"
)

func TestOnlyAnAbortAtTheTimeoutIsLogged(t *testing.T) {
	var log strings.Builder
	w := newWorld(t)
	w.logger = slog.New(slog.NewTextHandler(&log, nil))
	w.kill()
	slow, quick := w.producer("slow"), w.producer("quick")
	_ = slow.add(w.offsetsOf("g"))
	_ = quick.add(w.offsetsOf("g"))
	quick.end(false, false)
	w.sim.RunFor(2 * time.Minute)
	got := log.String()
	if strings.Count(got, "aborted a transaction") != 1 || !strings.Contains(got, "transactional_id=slow timeout=1m") {
		t.Error(got)
	}
}
