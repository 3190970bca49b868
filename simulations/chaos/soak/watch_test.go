package main

import (
	"bytes"
	"io"
	"slices"
	"testing"
	"time"
)

func TestHealthMustNotPassWhileACanaryWaits(t *testing.T) {
	for name, c := range map[string]struct {
		command            string // in place of troupe
		waited, lastFailed time.Duration
		expectedFindings   int
	}{
		"passes during a stall":    {"true", 2 * stallMax, time.Hour, 1},
		"fails during a stall":     {"false", 2 * stallMax, time.Hour, 0},
		"passes in a short wait":   {"true", time.Second, time.Hour, 0},
		"has only just recovered":  {"true", 2 * stallMax, time.Second, 0},
		"has recovered long since": {"true", 3 * stallMax, 2 * stallMax, 1},
	} {
		w := &world{ctx: t.Context(), dir: t.TempDir(), planted: newPlanted()}
		w.prod = &cluster{w: w, binary: c.command}
		w.prod.publish()
		w.watch = &watch{w: w, healthLog: io.Discard, lastFailure: time.Now().Add(-c.lastFailed)}
		w.watch.waiting[1] = time.Now().Add(-c.waited)
		attempt(w.watch.checkHealth)
		if len(w.findings) != c.expectedFindings {
			t.Errorf("health %s: the findings are %q", name, w.findings)
		}
	}
}

func TestOnlyRowsThatCountForTheVerdictAreFailing(t *testing.T) {
	const output = `[
		{"check": "brokers", "status": "ok"},
		{"check": "backup", "status": "fail", "condition": "backup-fails"},
		{"check": "connect", "status": "warn", "condition": "connector-retrying"},
		{"check": "later", "status": "warn", "condition": "of-another-release"},
		{"check": "unnamed", "status": "fail"},
		{"check": "groups", "status": "warn", "condition": "group-behind"},
		{"check": "groups", "status": "warn", "detail": "and 5 more findings of group-behind"},
		{"check": "redundancy", "status": "warn", "detail": "settings not checked"}
	]`
	var checks []string
	for _, row := range failing(result{code: 4, stdout: output}) {
		checks = append(checks, row.Check)
	}
	if want := []string{"backup", "connect", "later", "unnamed"}; !slices.Equal(checks, want) {
		t.Errorf("the failing checks are %q, want %q", checks, want)
	}
}

func TestALogMustHaveNoFalseAlarmAndNoFlood(t *testing.T) {
	line := func(second, message string) []byte {
		return []byte(`{"time":"2020-01-01T00:00:` + second + `.5Z","level":"ERROR","msg":"` + message + `"}` + "\n")
	}
	for name, c := range map[string]struct {
		text             []byte
		expectedFindings int
	}{
		"a flood":       {bytes.Repeat(line("01", "a"), floodLines), 1},
		"two seconds":   {bytes.Repeat(append(line("01", "a"), line("02", "a")...), floodLines-1), 0},
		"two messages":  {bytes.Repeat(append(line("01", "a"), line("01", "b")...), floodLines-1), 0},
		"a false alarm": {line("01", "the log has lost records"), 1},
	} {
		w := &world{ctx: t.Context(), dir: t.TempDir(), planted: newPlanted(), prod: &cluster{}}
		attempt(func() { w.checkAlarms("node.log", c.text) })
		if len(w.findings) != c.expectedFindings {
			t.Errorf("%s: the findings are %q", name, w.findings)
		}
	}
}
