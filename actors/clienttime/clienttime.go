// Package clienttime refuses record timestamps outside the years 1677 to 2262, which overflow silently in clients that
// convert them to 64-bit nanoseconds, such as franz-go before v1.22.5. Such timestamps occur when a producer writes
// microseconds or nanoseconds by mistake.
package clienttime

import (
	"fmt"
	"math"
	"time"
)

// MaxMillis is the latest timestamp that the client reads and writes correctly.
const MaxMillis = math.MaxInt64 / int64(time.Millisecond)

// Check returns an error for a timestamp that the client would alter when it produces the record.
func Check(millis int64) error {
	if millis < -MaxMillis || millis > MaxMillis {
		return fmt.Errorf("the timestamp %d is outside the years 1677 to 2262; it must be in milliseconds", millis)
	}
	return nil
}
