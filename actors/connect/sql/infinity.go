package sql

import (
	"strings"
	"time"

	"github.com/troupe-broker/troupe/actors/connect"
	"github.com/troupe-broker/troupe/actors/connect/internal/placeholder"
)

const secondsPerDay = 24 * 60 * 60

// infinityOf returns "infinity" or "-infinity" if a value stands for that, and otherwise "".
func infinityOf(s *connect.Schema, value any) string {
	if k := kindOf(s); k != dates && k != timestamps {
		return ""
	}
	switch placeholder.Infinity(value) {
	case 1:
		return "infinity"
	case -1:
		return "-infinity"
	}
	return ""
}

// infinite is the value that stands for infinity or -infinity in a column that the source reads.
func (r *reading) infinite(text string) any {
	millis, days := int64(placeholder.FutureMillis), int64(placeholder.FutureDays)
	if strings.HasPrefix(text, "-") {
		millis, days = placeholder.PastMillis, placeholder.PastDays
	}
	switch {
	case r.kind == dates:
		return time.Unix(days*secondsPerDay, 0).UTC()
	case r.unit != 0:
		return millis
	}
	return time.UnixMilli(millis).UTC()
}
