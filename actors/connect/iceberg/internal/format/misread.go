package format

import (
	"strconv"
	"strings"
	"unicode"
)

// MisreadBy returns a test for the values that DuckDB 1.5 transforms otherwise than Iceberg's specification, or nil
// if there are none. When it filters on such a value, it skips the file that has it.
func MisreadBy(transform string, source Kind) func(notNull any) bool {
	base, argument, _ := strings.Cut(strings.TrimSuffix(transform, "]"), "[")
	switch {
	case (base == "day" || base == "month") && (source == Timestamp || source == TimestampTZ):
		return func(v any) bool { return v.(int64) < 0 }
	case base == "truncate" && source == String: // it counts grapheme clusters, and not code points
		width, _ := strconv.Atoi(argument)
		return func(v any) bool {
			text := v.(string)
			return len(prefix(text, width)) < len(text) && strings.ContainsFunc(prefix(text, width+1), combines)
		}
	}
	return nil
}

// combines reports whether a code point usually is part of a longer grapheme cluster.
func combines(r rune) bool {
	const joiner, firstSkinTone, lastSkinTone = 0x200d, 0x1f3fb, 0x1f3ff
	isSkinTone := r >= firstSkinTone && r <= lastSkinTone
	return r == joiner || isSkinTone || unicode.In(r, unicode.M, unicode.Regional_Indicator)
}
