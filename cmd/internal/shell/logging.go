package shell

import (
	"log/slog"
	"time"

	"github.com/lmittmann/tint"
)

// Handler writes on standard error: for people on a terminal, JSON for machines otherwise. It takes every level. A write that fails, on a
// terminal that is gone or a full disk, loses its line and nothing else.
func (t Terminal) Handler() slog.Handler {
	lowest := slog.Level(-100)
	out := t.Err
	if t.logs != nil {
		out = t.logs
	}
	if t.ErrTTY {
		return tint.NewTextHandler(out, &tint.Options{Level: lowest, TimeFormat: time.TimeOnly + ".000", NoColor: !t.colour})
	}
	return slog.NewJSONHandler(out, &slog.HandlerOptions{Level: lowest})
}

// FlushLogs waits a little for the log lines that standard error has not yet taken.
func (t Terminal) FlushLogs() {
	const limit = 2 * time.Second
	if t.logs != nil {
		t.logs.Flush(limit)
	}
}
