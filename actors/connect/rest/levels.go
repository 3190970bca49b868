package rest

import (
	"context"
	"log/slog"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"
)

// rootLogger decides for every line that no connector's logger decides for.
const rootLogger = "root"

// levelNames are Kafka's names of levels, from the one that writes the least. Nothing is logged as FATAL or TRACE.
var levelNames = []struct {
	name  string
	level slog.Level
}{
	{"OFF", slog.LevelError + 8}, {"FATAL", slog.LevelError + 4}, {"ERROR", slog.LevelError}, {"WARN", slog.LevelWarn}, {"INFO", slog.LevelInfo}, {"DEBUG", slog.LevelDebug}, {"TRACE", slog.LevelDebug - 4},
}

// Levels are the loggers of a worker: root, and one for each connector, by its name, which decides for the lines that have the attribute connector. One
// without a level of its own has root's. Levels are not kept over a restart. The zero value writes from INFO on, and is safe on any goroutine.
type Levels struct {
	mu  sync.Mutex
	own map[string]level
}

type level struct {
	from slog.Level
	set  time.Time
}

// Set gives a logger a level. It is false, and does nothing, if there is no level of this name.
func (l *Levels) Set(logger, name string) bool {
	for _, known := range levelNames {
		if strings.EqualFold(known.name, name) {
			l.mu.Lock()
			defer l.mu.Unlock()
			own := maps.Clone(l.own)
			if own == nil || logger == rootLogger {
				own = map[string]level{} // root's level is from now on everybody's
			}
			own[logger] = level{known.level, time.Now()}
			l.own = own
			return true
		}
	}
	return false
}

func (l *Levels) of(logger string) level {
	l.mu.Lock()
	defer l.mu.Unlock()
	if own, ok := l.own[logger]; ok {
		return own
	}
	return l.own[rootLogger]
}

// form is what people see of a logger.
func (l *Levels) form(logger string) Level {
	own := l.of(logger)
	out := Level{Level: "INFO"}
	for _, known := range levelNames {
		if known.level == own.from {
			out.Level = known.name
		}
	}
	if !own.set.IsZero() {
		at := own.set.UnixMilli()
		out.Modified = &at
	}
	return out
}

// Handler passes on to next what is to be written.
func (l *Levels) Handler(next slog.Handler) slog.Handler { return leveled{l, rootLogger, next} }

type leveled struct {
	levels *Levels
	logger string
	next   slog.Handler
}

// Enabled implements slog.Handler.
func (h leveled) Enabled(_ context.Context, level slog.Level) bool {
	return level >= h.levels.of(h.logger).from
}

// Handle implements slog.Handler.
func (h leveled) Handle(ctx context.Context, r slog.Record) error { return h.next.Handle(ctx, r) }

// WithAttrs implements slog.Handler.
func (h leveled) WithAttrs(attrs []slog.Attr) slog.Handler {
	if i := slices.IndexFunc(attrs, func(a slog.Attr) bool { return a.Key == "connector" }); i >= 0 {
		h.logger = attrs[i].Value.String()
	}
	h.next = h.next.WithAttrs(attrs)
	return h
}

// WithGroup implements slog.Handler.
func (h leveled) WithGroup(name string) slog.Handler {
	h.next = h.next.WithGroup(name)
	return h
}
