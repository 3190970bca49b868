package sql

import (
	"math"
	"strings"
	"time"

	"github.com/troupe-broker/troupe/actors/connect"
)

// What pgJDBC and Debezium have for infinite timestamps and dates.
const (
	infinityMillis, pastMillis = 9223372036825200000, -9223372036832400000
	infinityDays, pastDays     = 2146033979, -2147472691
	secondsPerDay              = 24 * 60 * 60
)

// infinityOf returns "infinity" or "-infinity" if a value stands for that, and otherwise "".
func infinityOf(s *connect.Schema, value any) string {
	if k := kindOf(s); k != dates && k != timestamps {
		return ""
	}
	var future, past bool
	switch v := value.(type) {
	case int32:
		future, past = v >= infinityDays, v <= pastDays
	case int64:
		future, past = v == infinityMillis || v == math.MaxInt64, v == pastMillis || v == math.MinInt64
	case time.Time:
		future, past = v.Unix() >= infinityDays*secondsPerDay, v.Unix() <= pastDays*secondsPerDay
	}
	switch {
	case future:
		return "infinity"
	case past:
		return "-infinity"
	}
	return ""
}

// infinite is the value that stands for infinity or -infinity in a column that the source reads.
func (r *reading) infinite(text string) any {
	millis, days := int64(infinityMillis), int64(infinityDays)
	if strings.HasPrefix(text, "-") {
		millis, days = pastMillis, pastDays
	}
	switch {
	case r.kind == dates:
		return time.Unix(days*secondsPerDay, 0).UTC()
	case r.unit != 0:
		return millis
	}
	return time.UnixMilli(millis).UTC()
}
