package admin

import (
	"strconv"
	"strings"
	"time"

	"github.com/troupe-broker/troupe/actors/configrules"
	"github.com/troupe-broker/troupe/transport/admin/problem"
)

type BoundKind uint8

const (
	BoundOpen   BoundKind = iota // no bound
	BoundStart                   // n after the log start
	BoundEnd                     // n (zero or negative) before the high watermark
	BoundOffset                  // exactly n
	BoundTime                    // the first record at or after at
)

// Bound is one end of what to consume, before it is known what the partitions hold.
type Bound struct {
	Kind BoundKind
	N    int64
	At   time.Time
}

// timestamp is the time of b as brokers take it. Those below zero are no times to them (-1 is the end of the log), and no record is older than 1970.
func (b Bound) timestamp() int64 { return max(0, b.At.UnixMilli()) }

// OffsetRange is what to consume of each partition: from until to, exclusive.
type OffsetRange struct {
	From, To Bound
	// AtEnd stops where the partitions end now, if that is before to.
	AtEnd bool
}

// ParseRange reads one or more -o values; the later ones overrule the bounds they name.
func ParseRange(values []string, now time.Time) (OffsetRange, error) {
	var out OffsetRange
	for _, v := range values {
		r, err := parseOne(v, now)
		if err != nil {
			return out, err
		}
		if r.From.Kind != BoundOpen {
			out.From = r.From
		}
		if r.To.Kind != BoundOpen {
			out.To = r.To
		}
	}
	return out, nil
}

func parseOne(s string, now time.Time) (OffsetRange, error) {
	if t, ok := strings.CutPrefix(s, "s@"); ok {
		from, err := parseTime(t, now)
		return OffsetRange{From: from}, err
	}
	if t, ok := strings.CutPrefix(s, "e@"); ok {
		to, err := parseTime(t, now)
		return OffsetRange{To: to}, err
	}
	if t, ok := strings.CutPrefix(s, "@"); ok {
		return parseTimes(t, now)
	}
	first, last, ranged := strings.Cut(s, ":")
	from, err := parseOffset(first)
	if err != nil {
		return OffsetRange{}, err
	}
	to, err := parseOffset(last)
	if err != nil {
		return OffsetRange{}, err
	}
	if s == "" || ranged && first == "" && last == "" {
		return OffsetRange{}, badOffset(s)
	}
	return OffsetRange{From: from, To: to}, nil
}

func badOffset(s string) error {
	return problem.Usage("troupe consume --help explains offsets", "%q is not a valid offset", s)
}

// parseOffset reads one bound that is not a time; empty is open.
func parseOffset(s string) (Bound, error) {
	switch s {
	case "":
		return Bound{}, nil
	case "start", "beginning", "earliest", "oldest":
		return Bound{Kind: BoundStart}, nil
	case "end", "latest", "newest":
		return Bound{Kind: BoundEnd}, nil
	}
	n, err := strconv.ParseInt(s, 10, 64)
	if err != nil {
		return Bound{}, badOffset(s)
	}
	switch s[0] {
	case '+':
		return Bound{Kind: BoundStart, N: n}, nil
	case '-':
		return Bound{Kind: BoundEnd, N: n}, nil
	}
	return Bound{Kind: BoundOffset, N: n}, nil
}

// parseTimes reads T, T1:, :T2 or T1:T2. Times hold colons themselves, so every colon is tried as the one in the middle.
func parseTimes(s string, now time.Time) (OffsetRange, error) {
	if from, err := parseTime(s, now); err == nil {
		return OffsetRange{From: from}, nil
	}
	for i := range len(s) {
		if s[i] != ':' {
			continue
		}
		r, err := parseTimePair(s[:i], s[i+1:], now)
		if err == nil && r != (OffsetRange{}) {
			return r, nil
		}
	}
	return OffsetRange{}, problem.Usage("@2026-05-01T10:00:00Z, @-1h, @-2d:-1d, @2026-05-01:1h", "%q is not a valid time or time range", "@"+s)
}

func parseTimePair(first, last string, now time.Time) (out OffsetRange, err error) {
	if first != "" {
		if out.From, err = parseTime(first, now); err != nil {
			return out, err
		}
	}
	switch {
	case last == "":
	case last == "end":
		out.To = Bound{Kind: BoundEnd}
	case first != "" && isLength(last):
		length, _ := configrules.ParseDuration(last)
		out.To = Bound{Kind: BoundTime, At: out.From.At.Add(length)}
	default:
		out.To, err = parseTime(last, now)
	}
	return out, err
}

// isLength reports whether s is a duration without sign.
func isLength(s string) bool {
	_, err := configrules.ParseDuration(s)
	return err == nil && s[0] != '-' && s[0] != '+'
}

// parseTime reads a point in time. A duration, with or without its minus, is that long before now.
func parseTime(s string, now time.Time) (Bound, error) {
	at, err := ParseTime(s, now)
	if err != nil {
		return Bound{}, err
	}
	return Bound{Kind: BoundTime, At: at}, nil
}
