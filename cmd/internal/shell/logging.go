package shell

import (
	"log/slog"
	"time"

	"github.com/lmittmann/tint"

	"github.com/troupe-broker/troupe/cmd/node"
)

// Handler writes on standard error: for people on a terminal, JSON for machines otherwise. It takes every level. A write that fails, on a
// terminal that is gone or a full disk, loses its line and nothing else.
func (t Terminal) Handler() slog.Handler {
	lowest := slog.Level(-100)
	if t.ErrTTY {
		return tint.NewTextHandler(t.Err, &tint.Options{Level: lowest, TimeFormat: time.TimeOnly + ".000", NoColor: !t.colour})
	}
	return withErrorKey{slog.NewJSONHandler(t.Err, &slog.HandlerOptions{Level: lowest})}
}

// Logger writes what the loggers let through.
func (t Terminal) Logger(loggers *node.Loggers) *slog.Logger {
	return slog.New(loggers.Handler(t.Handler()))
}
