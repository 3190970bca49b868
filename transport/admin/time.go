package admin

import (
	"cmp"
	"fmt"
	"regexp"
	"strconv"
	"strings"
	"time"

	"github.com/troupe-broker/troupe/actors/configrules"
)

// isoTime matches a date with a time of day, in ISO 8601's extended or basic format.
var isoTime = regexp.MustCompile(`^(\d{4})-?(\d\d)-?(\d\d)(?:T| +)` + // year, month, day
	`(?:(\d\d):?|(\d):)(\d\d)(?::?(\d\d(?:[.,]\d+)?))? *` + // hour with two digits or one, minute, second
	`(?:Z|(?:UTC|GMT)?(?:([+-]\d\d)(?::?(\d\d))?(?: [A-Z]{3,5})?)?)$`) // hours and minutes of the offset

// ParseTime reads every time that a user types:
//
//   - an age, with or without a minus: 90m, -1h30m, 7d
//   - Unix seconds, or milliseconds from 12 digits on
//   - a date: 2026-05-01
//   - a date and a time: 2026-05-01T10:00:00.000Z, 2026-05-01 10:00, 2026-05-01T12:00+02, 20260501T100000Z
//   - RFC 1123 in UTC: Fri, 01 May 2026 10:00:00 UTC
//
// A time without a zone is UTC. A time of day alone is refused: a guess of its day could select the wrong records.
func ParseTime(text string, now time.Time) (time.Time, error) {
	if age, err := configrules.ParseDuration(text); err == nil {
		return now.Add(-age.Abs()), nil
	}
	if n, err := strconv.ParseInt(text, 10, 64); err == nil && n > 0 {
		if len(text) >= 12 {
			return time.UnixMilli(n), nil
		}
		return time.Unix(n, 0), nil
	}
	normal := normalizeTime(text)
	// The zones are literal text, because time.RFC1123 takes any unknown abbreviation for UTC.
	const rfc1123 = "Mon, 02 Jan 2006 15:04:05 "
	for _, layout := range []string{time.RFC3339, time.DateOnly, rfc1123 + "UTC", rfc1123 + "GMT"} {
		if at, err := time.Parse(layout, normal); err == nil {
			return at, nil
		}
	}
	return time.Time{}, fmt.Errorf("%q is not a valid time", text)
}

// normalizeTime rewrites what isoTime matches as RFC 3339. It checks no ranges.
func normalizeTime(text string) string {
	text = strings.ToUpper(strings.TrimSpace(text))
	m := isoTime.FindStringSubmatch(text)
	if m == nil {
		return text
	}
	zone := "Z"
	if m[8] != "" {
		zone = m[8] + ":" + cmp.Or(m[9], "00")
	}
	return fmt.Sprintf("%s-%s-%sT%s:%s:%s%s", m[1], m[2], m[3], m[4]+m[5], m[6], cmp.Or(m[7], "00"), zone)
}
