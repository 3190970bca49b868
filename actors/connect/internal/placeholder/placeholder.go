// Package placeholder recognizes what a Debezium event has for a large value that an update did not change, and that
// PostgreSQL's log therefore lacks.
package placeholder

import (
	"crypto/md5"
	"slices"

	"github.com/google/uuid"
)

// Text is the placeholder in a string.
const Text = "__debezium_unavailable_value"

// inUUIDs is the placeholder in an array of UUIDs: version 3 of that name.
var inUUIDs = func() string {
	sum := md5.Sum([]byte(Text))
	sum[6], sum[8] = sum[6]&0x0f|0x30, sum[8]&0x3f|0x80
	return uuid.UUID(sum).String()
}()

// Is reports whether a value is the placeholder of its type.
func Is(value any) bool {
	switch v := value.(type) {
	case string:
		return v == Text
	case []byte:
		return string(v) == Text
	case map[string]any:
		return len(v) == 1 && v[Text] == Text
	case []any:
		return len(v) == 1 && (Is(v[0]) || v[0] == inUUIDs) ||
			slices.EqualFunc(v, []byte(Text), func(n any, letter byte) bool {
				return n == int16(letter) || n == int32(letter) || n == int64(letter)
			})
	}
	return false
}
