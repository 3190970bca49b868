package connect

import (
	"fmt"
	"log/slog"
)

// StatusAttribute marks a log record whose message the worker also shows in the status of the task.
const StatusAttribute = "status"

// Warn reports that a task goes on although its data may be incomplete or inexact. log is that of the task. The worker
// logs each distinct message once and shows it in the task's status, so a message should not contain row values.
func Warn(log *slog.Logger, format string, args ...any) {
	if log != nil {
		log.Warn(fmt.Sprintf(format, args...), StatusAttribute, true)
	}
}

// ResolvedAttribute marks a log record that takes a message of Warn, which is its value, out of the status.
const ResolvedAttribute = "resolved"

// Resolve withdraws a message of [Warn] that no longer holds.
func Resolve(log *slog.Logger, message string) {
	if log != nil {
		log.Info("a warning no longer applies", ResolvedAttribute, message)
	}
}

// Warner is a Converter that reports the conversions in which a value changes.
type Warner interface {
	// WarnTo names the task's log, for [Warn]. It is called before the first record.
	WarnTo(log *slog.Logger)
}
