// Package placeholder recognizes what a Debezium event has in place of a value: a large one that an update did not
// change, and that PostgreSQL's log therefore lacks, or an infinite time.
package placeholder

import (
	"crypto/md5"
	"encoding/base64"
	"math"
	"slices"
	"strings"
	"time"
	"uuid"
)

// Text is the placeholder in a string.
const Text = "__debezium_unavailable_value"

// inUUIDs is the placeholder in an array of UUIDs: version 3 of that name.
var inUUIDs = func() string {
	sum := md5.Sum([]byte(Text))
	sum[6], sum[8] = sum[6]&0x0f|0x30, sum[8]&0x3f|0x80
	return uuid.UUID(sum).String()
}()

// inBase64 is the placeholder in bytes that have passed through JSON without a schema.
var inBase64 = base64.StdEncoding.EncodeToString([]byte(Text))

// IsMentioned reports whether JSON text has the placeholder of a string, of bytes or of a list of numbers.
func IsMentioned(text string) bool {
	const firstLetters = "[95,95,100,101,98,101,122,105,117,109,"
	return strings.Contains(text, Text) || strings.Contains(text, inBase64) || strings.Contains(text, firstLetters)
}

// Is reports whether a value is the placeholder of its type, also after JSON without a schema has lost that.
func Is(value any) bool {
	switch v := value.(type) {
	case string:
		return v == Text || v == inBase64
	case []byte:
		return string(v) == Text
	case map[string]any:
		return len(v) == 1 && v[Text] == Text
	case []any:
		return len(v) == 1 && (Is(v[0]) || v[0] == inUUIDs) ||
			slices.EqualFunc(v, []byte(Text), func(n any, letter byte) bool {
				return n == int16(letter) || n == int32(letter) || n == int64(letter) || n == float64(letter)
			})
	}
	return false
}

// What pgJDBC and Debezium have for infinite timestamps and dates.
const (
	FutureMillis, PastMillis = 9223372036825200000, -9223372036832400000
	FutureDays, PastDays     = 2146033979, -2147472691
)

// Infinity returns 1 or -1 if the value of a date or a timestamp stands for infinity, and otherwise 0.
func Infinity(value any) int {
	const day = 24 * 60 * 60
	var future, past bool
	switch v := value.(type) {
	case int32:
		future, past = v >= FutureDays, v <= PastDays
	case int64:
		future, past = v == FutureMillis || v == math.MaxInt64, v == PastMillis || v == math.MinInt64
	case time.Time:
		future, past = v.Unix() >= FutureDays*day, v.Unix() <= PastDays*day
	case string:
		future, past = v == "infinity", v == "-infinity"
	}
	if future {
		return 1
	} else if past {
		return -1
	}
	return 0
}
