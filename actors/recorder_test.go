package actors

import (
	"log/slog"
	"strings"
	"testing"
)

func TestTheFlightRecorderHasTypesInOrderAndNoContent(t *testing.T) {
	var log strings.Builder
	failed := make(chan Failure, 1)
	s := NewSystem(Config{Env: newRealEnv(), Recorded: 4, Logger: slog.New(slog.NewTextHandler(&log, nil)), OnFailure: func(f Failure) { failed <- f }})
	defer shutdown(t, s)
	pid := mustSpawn(t, s, spec("frail", func(_ *Context, msg any) {
		if msg == true {
			panic("too much")
		}
	}))
	for _, msg := range []any{int8(1), int16(1), int32(1), "a secret", 1.5, true} {
		s.Send(pid, msg)
	}
	<-failed
	var got []string
	for line := range strings.Lines(s.Recording().String()) {
		got = append(got, strings.Join(strings.Fields(line)[1:], " "))
	}
	if want := "frail int32, frail string, frail float64, frail bool"; strings.Join(got, ", ") != want {
		t.Errorf("%q", got)
	}
	if !strings.Contains(log.String(), `last="[int32 string float64 bool]"`) {
		t.Errorf("the log says %s", log.String())
	}
}
