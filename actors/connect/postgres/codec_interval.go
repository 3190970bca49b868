package postgres

import (
	"fmt"
	"math"
	"strconv"
	"strings"

	"github.com/troupe-broker/troupe/actors/connect"
	"github.com/troupe-broker/troupe/actors/connect/internal/debezium"
)

// microsPerMonth is that of a twelfth of 365.25 days.
const microsPerMonth = debezium.MicrosPerDay * 36525 / 1200

// interval is a length of time: its microseconds, or text as ISO 8601 has it.
func interval(mode string) debezium.Codec {
	if mode == "string" {
		parse := func(s string) (any, error) {
			i, err := parseInterval(s)
			return i.String(), err
		}
		return debezium.NewCodec(debezium.Named(connect.TypeString, "io.debezium.time.Interval"), parse, "P0Y0M0DT0H0M0S")
	}
	parse := func(s string) (any, error) {
		i, err := parseInterval(s)
		return i.total(), err
	}
	return debezium.NewCodec(debezium.Named(connect.TypeInt64, "io.debezium.time.MicroDuration"), parse, int64(0))
}

type length struct{ months, days, micros int64 }

// parseInterval reads 1 year 2 mons -3 days 04:05:06.789, which is what the server writes with intervalstyle=postgres.
func parseInterval(s string) (length, error) {
	var l length
	words := strings.Fields(s)
	for i := 0; i < len(words); i++ {
		if strings.Contains(words[i], ":") {
			clock, negative := strings.CutPrefix(words[i], "-")
			micros, err := debezium.ParseHours(strings.TrimPrefix(clock, "+"))
			if err != nil {
				return l, err
			}
			if l.micros = micros; negative {
				l.micros = -micros
			}
			continue
		}
		n, err := strconv.ParseInt(words[i], 10, 64)
		if i++; err != nil || i == len(words) {
			return l, fmt.Errorf("%q is not a valid interval", s)
		}
		switch strings.TrimSuffix(words[i], "s") {
		case "year":
			l.months += 12 * n
		case "mon":
			l.months += n
		case "day":
			l.days += n
		}
	}
	return l, nil
}

// total is at most what an int64 can have.
func (l length) total() int64 {
	f := float64(l.months)*microsPerMonth + float64(l.days)*debezium.MicrosPerDay + float64(l.micros)
	switch {
	case f >= math.MaxInt64:
		return math.MaxInt64
	case f <= math.MinInt64:
		return math.MinInt64
	}
	return l.months*microsPerMonth + l.days*debezium.MicrosPerDay + l.micros
}

func (l length) String() string {
	seconds := strconv.FormatInt(l.micros/1_000_000%60, 10)
	if part := l.micros % 1_000_000; part != 0 {
		if part < 0 && seconds == "0" {
			seconds = "-0"
		}
		seconds += strings.TrimRight(fmt.Sprintf(".%06d", max(part, -part)), "0")
	}
	minutes := l.micros / 60_000_000
	return fmt.Sprintf("P%dY%dM%dDT%dH%dM%sS", l.months/12, l.months%12, l.days, minutes/60, minutes%60, seconds)
}
