package worker

import (
	"context"
	"log/slog"
	"maps"
	"slices"
	"strings"
	"sync"

	"github.com/troupe-broker/troupe/actors/connect"
)

// warningsMax bounds the distinct warnings that are remembered for a task. Further ones are only logged.
const warningsMax = 1000

// taskStatus publishes the state of a task together with the messages of connect.Warn.
type taskStatus struct {
	publish func(Activity)

	mu       sync.Mutex
	activity Activity
	warnings []string
}

func (s *taskStatus) set(a Activity) {
	s.mu.Lock()
	defer s.mu.Unlock()
	a.Warning = s.activity.Warning
	s.activity = a
	s.publish(a)
}

// warn reports whether the message is new.
func (s *taskStatus) warn(message string) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if slices.Contains(s.warnings, message) {
		return false
	}
	if len(s.warnings) < warningsMax {
		s.warnings = append(s.warnings, message)
	}
	if text := strings.TrimPrefix(s.activity.Warning+"\n"+message, "\n"); len(text) <= traceMax {
		s.activity.Warning = text
		if s.activity.State == StateRunning {
			s.publish(s.activity)
		}
	}
	return true
}

func (s *taskStatus) resolve(message string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.warnings = slices.DeleteFunc(s.warnings, func(has string) bool { return has == message })
	text := strings.Replace("\n"+s.activity.Warning+"\n", "\n"+message+"\n", "\n", 1)
	s.activity.Warning = strings.Trim(text, "\n")
	if s.activity.State == StateRunning {
		s.publish(s.activity)
	}
}

// statusHandler passes the records of connect.Warn to a taskStatus, whatever the log level is.
type statusHandler struct {
	slog.Handler
	status *taskStatus
	hide   func(string) string
}

// Enabled implements slog.Handler.
func (h statusHandler) Enabled(ctx context.Context, level slog.Level) bool {
	return level == slog.LevelWarn || level == slog.LevelInfo || h.Handler.Enabled(ctx, level)
}

// Handle implements slog.Handler.
func (h statusHandler) Handle(ctx context.Context, r slog.Record) error {
	for a := range r.Attrs {
		if a.Equal(slog.Bool(connect.StatusAttribute, true)) && !h.status.warn(h.hide(r.Message)) {
			return nil
		}
		if a.Key == connect.ResolvedAttribute {
			h.status.resolve(h.hide(a.Value.String()))
		}
	}
	if !h.Handler.Enabled(ctx, r.Level) {
		return nil
	}
	return h.Handler.Handle(ctx, r)
}

// WithAttrs implements slog.Handler.
func (h statusHandler) WithAttrs(attrs []slog.Attr) slog.Handler {
	return statusHandler{h.Handler.WithAttrs(attrs), h.status, h.hide}
}

// configWarnings has a line for each key of a stored connector that is not honoured. Such a connector starts even if
// validation would refuse it, since an earlier release or Kafka Connect may have stored it.
func (w *Worker) configWarnings(config connect.Config) string {
	plugin, ok := w.Config.Plugins.Connector(config["connector.class"])
	resolved, hide, err := w.secrets.Resolve(config)
	if !ok || err != nil {
		return "" // the connector fails with the reason
	}
	var lines []string
	for _, f := range w.review(plugin, resolved) {
		lines = append(lines, f.Message)
	}
	invalid := plugin.Settings.Check(plugin.Keys.Rename(resolved))
	for _, key := range slices.Sorted(maps.Keys(invalid)) {
		lines = append(lines, invalid[key]...)
	}
	text := discreet{hide: hide}.text(strings.Join(lines, "\n"))
	return text[:min(len(text), traceMax)]
}
