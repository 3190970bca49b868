package sql

import (
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/troupe-broker/troupe/actors/connect/internal/compare"
)

// canonical returns a text that is the same for equal values, whichever database and type they were read from.
// original is the column of the source, and c the one that was read.
func canonical(original, c *storedColumn, value any) string {
	switch v := value.(type) {
	case int64:
		return strconv.FormatInt(v, 10)
	case bool:
		return map[bool]string{false: "0", true: "1"}[v]
	case time.Time:
		if original.kind == dates {
			return calendarText(v, "")
		}
		return calendarText(v.UTC(), " 15:04:05.999999999")
	}
	s := text(value)
	if c.array {
		return s
	}
	if c.kind == float32s || c.kind == float64s {
		if f, err := strconv.ParseFloat(s, 64); err == nil {
			return strconv.FormatFloat(f+0, 'f', -1, map[kind]int{float32s: 32, float64s: 64}[c.kind])
		}
	}
	if (original.kind == timestamps || original.kind == instants) && strings.HasPrefix(s, "-") { // SQLite's years BC
		if t, err := time.Parse(time.DateTime, s[1:]); err == nil {
			return canonical(original, c, t.AddDate(-2*t.Year(), 0, 0))
		}
	}
	switch original.kind {
	case int64s, decimals, float32s, float64s, times, timestamps, instants:
		if strings.Contains(s, ".") {
			return strings.TrimSuffix(strings.TrimRight(s, "0"), ".")
		}
	case documents:
		return compare.CanonicalJSON(s)
	}
	if original.base == "character" || original.base == "char" || c.base == "character" {
		return strings.TrimRight(s, " ")
	}
	return s
}

// keyPart returns a canonical value as a parameter that every database takes, and as people read it.
func keyPart(original *storedColumn, text string) (parameter any, shown string) {
	switch n, err := strconv.ParseInt(text, 10, 64); {
	case original.kind == int64s && err == nil:
		return n, text
	case original.kind == binaries:
		return []byte(text), fmt.Sprintf("0x%x", text)
	}
	return text, strconv.Quote(text)
}
