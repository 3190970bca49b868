package configrules

import (
	"fmt"
	"math"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/dustin/go-humanize"

	"github.com/troupe-broker/troupe/actors/protocol"
)

const day = 24 * time.Hour

var (
	durationPart = regexp.MustCompile(`^(\d+(?:\.\d*)?|\.\d+) ?([a-zµ]+) ?`)

	// A month has no unit, and neither has M, which some take for one.
	timeUnits = map[string]time.Duration{
		"ns": time.Nanosecond, "us": time.Microsecond, "µs": time.Microsecond, "ms": time.Millisecond,
		"s": time.Second, "sec": time.Second, "second": time.Second, "seconds": time.Second,
		"m": time.Minute, "min": time.Minute, "minute": time.Minute, "minutes": time.Minute,
		"h": time.Hour, "hour": time.Hour, "hours": time.Hour,
		"d": day, "day": day, "days": day,
		"w": 7 * day, "week": 7 * day, "weeks": 7 * day,
	}
)

// ParseDuration reads a duration such as 90s, -1h30m or 7 days. A number without a unit is an error.
func ParseDuration(text string) (time.Duration, error) {
	invalid := fmt.Errorf("%q is not a duration such as 500ms, 30s, 15m, 12h or 7d", text)
	rest, negative := strings.CutPrefix(text, "-")
	if !negative {
		rest = strings.TrimPrefix(text, "+")
	}
	var total time.Duration
	for first := true; first || rest != ""; first = false {
		part := durationPart.FindStringSubmatch(rest)
		if part == nil {
			return 0, invalid
		}
		unit, known := timeUnits[part[2]]
		count, err := strconv.ParseFloat(part[1], 64)
		nanos := math.Round(count * float64(unit))
		if !known || err != nil || nanos >= float64(math.MaxInt64-total) {
			return 0, invalid
		}
		total += time.Duration(nanos)
		rest = rest[len(part[0]):]
	}
	if negative {
		return -total, nil
	}
	return total, nil
}

var (
	hasUnit = regexp.MustCompile(`^[\d.].*[a-zA-Z]$`)
	sizeKey = regexp.MustCompile(`(\.bytes|\.bytes\.per\.second|\.buffer\.size|\.throttled\.rate|_byte_rate)$`)
	size    = regexp.MustCompile(`^\d+(\.\d+)? ?[a-zA-Z]+$`) // without a comma, which is a decimal point to some

	keyUnits = map[string]time.Duration{
		"ms": time.Millisecond, "seconds": time.Second, "minutes": time.Minute, "hours": time.Hour,
	}
)

// Plain converts the value of a setting or quota to the unit that its name ends with: 7d for retention.ms is
// 604800000. Values without a unit, and those of other keys, are returned as they are.
func Plain(key, value string) (string, error) {
	text := strings.TrimSpace(value)
	if !hasUnit.MatchString(text) {
		return value, nil
	}
	if sizeKey.MatchString(key) {
		bytes, err := humanize.ParseBytes(text)
		if err != nil || !size.MatchString(text) {
			return "", fmt.Errorf("%s: %q is not a size such as 1048576, 10MB or 1GiB", key, text)
		}
		return strconv.FormatUint(bytes, 10), nil
	}
	suffix := key[strings.LastIndexByte(key, '.')+1:]
	unit, isDuration := keyUnits[suffix]
	if !isDuration {
		return value, nil
	}
	duration, err := ParseDuration(text)
	if err != nil {
		return "", fmt.Errorf("%s: %w", key, err)
	}
	if duration%unit != 0 {
		return "", fmt.Errorf("%s: %s is not a whole number of %s", key, text, suffix)
	}
	return strconv.FormatInt(int64(duration/unit), 10), nil
}

// PlainSettings returns a copy of settings with Plain values.
func PlainSettings(entries []protocol.ConfigEntry) ([]protocol.ConfigEntry, error) {
	out := slices.Clone(entries)
	for i, e := range out {
		plain, err := Plain(e.Key, e.Value)
		if err != nil {
			return nil, err
		}
		out[i].Value = plain
	}
	return out, nil
}
