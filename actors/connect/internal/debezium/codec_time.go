package debezium

import (
	"fmt"
	"math"
	"strconv"
	"strings"
	"time"

	"github.com/troupe-broker/troupe/actors/connect"
)

// What stands for infinite times, in the units that events have. Source: PGStatement.DATE_POSITIVE_INFINITY, as Debezium hands it on.
const (
	infinityDays   = 2146033979
	infinityMillis = 9223372036825200000
	pastDays       = -2147472691
	pastMillis     = -9223372036832400000
)

// Units of times.
const (
	MicrosPerDay = 24 * 60 * 60 * 1_000_000
	AnyPrecision = 6 // digits behind the seconds, if the type does not say
)

// timeForm is how a kind of time goes into events: in units of so many microseconds, or of a thousandth of one if unit is 0.
type timeForm struct {
	name string
	t    connect.Type
	unit int64
}

var (
	// clockForms and stampForms are the forms of the modes that do not look at the precision.
	clockForms = map[string]timeForm{
		"connect":                    {connect.TimeName, connect.TypeInt32, 1000},
		"adaptive_time_microseconds": {"io.debezium.time.MicroTime", connect.TypeInt64, 1},
		"microseconds":               {"io.debezium.time.MicroTime", connect.TypeInt64, 1},
		"nanoseconds":                {"io.debezium.time.NanoTime", connect.TypeInt64, 0},
	}
	stampForms = map[string]timeForm{
		"connect":      {connect.TimestampName, connect.TypeInt64, 1000},
		"microseconds": {"io.debezium.time.MicroTimestamp", connect.TypeInt64, 1},
		"nanoseconds":  {"io.debezium.time.NanoTimestamp", connect.TypeInt64, 0},
	}
)

// Date is for time.precision.mode.
func Date(mode string) Codec {
	if mode == "isostring" {
		return Codec{Named(connect.TypeString, "io.debezium.time.IsoDate"), isoDate, "1970-01-01Z"}
	}
	form := timeForm{"io.debezium.time.Date", connect.TypeInt32, MicrosPerDay}
	if mode == "connect" {
		form.name = connect.DateName
	}
	return form.codec(parseTimestamp, infinityDays, pastDays)
}

// TimeOfDay is for time.precision.mode; precision is how many digits the seconds have.
func TimeOfDay(mode string, precision int) Codec {
	if mode == "isostring" {
		return Codec{Named(connect.TypeString, "io.debezium.time.IsoTime"), isoTime, "00:00:00Z"}
	}
	form, ok := clockForms[mode]
	switch {
	case ok:
	case precision <= 3:
		form = timeForm{"io.debezium.time.Time", connect.TypeInt32, 1000}
	default:
		form = timeForm{"io.debezium.time.MicroTime", connect.TypeInt64, 1}
	}
	return form.codec(parseClock, 0, 0)
}

// Timestamp is a day and a time of it, without a zone.
func Timestamp(mode string, precision int) Codec {
	if mode == "isostring" {
		return Codec{Named(connect.TypeString, "io.debezium.time.IsoTimestamp"), isoTimestamp(AnyPrecision), "1970-01-01T00:00:00.000000Z"}
	}
	form, ok := stampForms[mode]
	switch {
	case ok:
	case precision <= 3:
		form = timeForm{"io.debezium.time.Timestamp", connect.TypeInt64, 1000}
	default:
		form = timeForm{"io.debezium.time.MicroTimestamp", connect.TypeInt64, 1}
	}
	if form.unit == 1000 {
		return form.codec(parseTimestamp, infinityMillis, pastMillis)
	}
	return form.codec(parseTimestamp, math.MaxInt64, math.MinInt64)
}

func (f timeForm) codec(parse func(string) (int64, error), infinity, past int64) Codec {
	convert := func(s string) (any, error) {
		switch s {
		case "infinity":
			return f.value(infinity), nil
		case "-infinity":
			return f.value(past), nil
		}
		micros, err := parse(s)
		if err != nil {
			return nil, err
		}
		if f.unit == 0 {
			if micros > math.MaxInt64/1000 || micros < math.MinInt64/1000 {
				return nil, fmt.Errorf("%s is out of range for nanoseconds", s)
			}
			return f.value(micros * 1000), nil
		}
		return f.value(floor(micros, f.unit)), nil
	}
	return Codec{Named(f.t, f.name), convert, f.value(0)}
}

// value is the Go value of so many units.
func (f timeForm) value(n int64) any {
	switch {
	case f.name == connect.DateName:
		return time.Unix(n*24*60*60, 0).UTC()
	case f.name == connect.TimeName || f.name == connect.TimestampName:
		return time.UnixMilli(n).UTC()
	case f.t == connect.TypeInt32:
		return int32(n)
	}
	return n
}

func floor(a, b int64) int64 {
	if a < 0 {
		return -((b - 1 - a) / b)
	}
	return a / b
}

// Instant is a point in time as text, with as many digits as the type has.
func Instant(precision int) Codec {
	return Codec{Named(connect.TypeString, "io.debezium.time.ZonedTimestamp"), isoTimestamp(precision), "1970-01-01T00:00:00" + fraction(0, precision) + "Z"}
}

// ZonedTime is a time of day as text, in UTC.
func ZonedTime() Codec {
	return Codec{Named(connect.TypeString, "io.debezium.time.ZonedTime"), isoTime, "00:00:00Z"}
}

// isoTimestamp makes 2024-02-29T11:14:15.123456Z of 2024-02-29 11:14:15.123456+00.
func isoTimestamp(precision int) func(string) (any, error) {
	return func(s string) (any, error) {
		if strings.HasSuffix(s, "infinity") {
			return s, nil
		}
		micros, err := parseTimestamp(s)
		if err != nil {
			return nil, err
		}
		t := time.UnixMicro(micros).UTC()
		year := fmt.Sprintf("%04d", t.Year())
		switch {
		case t.Year() < 0:
			year = fmt.Sprintf("-%04d", -t.Year())
		case t.Year() > 9999:
			year = "+" + year
		}
		return year + t.Format("-01-02T15:04:05") + fraction(micros, precision) + "Z", nil
	}
}

func isoDate(s string) (any, error) {
	if strings.HasSuffix(s, "infinity") {
		return s, nil
	}
	text, err := isoTimestamp(0)(s)
	if err != nil {
		return nil, err
	}
	day, _, _ := strings.Cut(text.(string), "T")
	return day + "Z", nil
}

// isoTime is a time of day in UTC, with no more digits than it needs.
func isoTime(s string) (any, error) {
	micros, err := parseClock(s)
	if err != nil {
		return nil, err
	}
	seconds := micros / 1_000_000
	text := fmt.Sprintf("%02d:%02d:%02d", seconds/3600, seconds/60%60, seconds%60)
	if micros%1_000_000 != 0 {
		text += strings.TrimRight(fraction(micros, 6), "0")
	}
	return text + "Z", nil
}

func fraction(micros int64, digits int) string {
	if digits == 0 {
		return ""
	}
	return fmt.Sprintf(".%06d", (micros%1_000_000+1_000_000)%1_000_000)[:1+min(digits, 6)]
}

const yearMax = 294_246

// parseTimestamp has the microseconds since 1970 of 2024-02-29, 2024-02-29 13:14:15.123456 or that with +00, with BC behind them for years before the first.
func parseTimestamp(s string) (int64, error) {
	whole := s
	s, before := strings.CutSuffix(s, " BC")
	day, clock, _ := strings.Cut(s, " ")
	year, rest, _ := strings.Cut(day, "-")
	y, err := strconv.Atoi(year)
	if err != nil || len(rest) != 5 || !digits(rest[:2]) || !digits(rest[3:]) {
		return 0, fmt.Errorf("%q is not an ISO 8601 timestamp", whole)
	}
	if y > yearMax {
		return 0, fmt.Errorf("years after %d are out of range for microseconds", yearMax)
	}
	if before {
		y = 1 - y
	}
	micros := days(y, two(rest), two(rest[3:])) * MicrosPerDay
	if clock == "" {
		return micros, nil
	}
	ofDay, err := parseClock(clock)
	return micros + ofDay, err
}

// days since 1970 in the calendar of Gregory, also for times before him. Years begin in March here, so that the day that is not always there is the last.
func days(year, month, day int) int64 {
	if month <= 2 {
		year--
		month += 12
	}
	era := int(floor(int64(year), 400))
	ofEra := year - era*400
	ofYear := (153*(month-3)+2)/5 + day - 1
	return int64(era)*146097 + int64(ofEra*365+ofEra/4-ofEra/100+ofYear) - 719468
}

// parseClock has the microseconds since midnight of 13:14:15.123456, in UTC if an offset is behind it, as in 13:14:15+02 or 13:14:15-07:30.
func parseClock(s string) (int64, error) {
	clock, offset := s, int64(0)
	if at := strings.IndexAny(s, "+-"); at >= 0 {
		clock = s[:at]
		padded := s[at+1:] + ":00:00:00"
		if !digits(padded[:2]) || !digits(padded[3:5]) || !digits(padded[6:8]) {
			return 0, fmt.Errorf("%q has no valid ISO 8601 UTC offset", s)
		}
		offset = int64(two(padded)*3600+two(padded[3:])*60+two(padded[6:])) * 1_000_000
		if s[at] == '-' {
			offset = -offset
		}
	}
	if len(clock) < 8 || !digits(clock[:2]) || !digits(clock[3:5]) || !digits(clock[6:8]) {
		return 0, fmt.Errorf("%q is not an ISO 8601 time of day", s)
	}
	micros := int64(two(clock)*3600+two(clock[3:])*60+two(clock[6:])) * 1_000_000
	for i, unit := 9, int64(100_000); i < len(clock); i, unit = i+1, unit/10 {
		micros += int64(clock[i]-'0') * unit
	}
	if offset == 0 {
		return micros, nil
	}
	return ((micros-offset)%MicrosPerDay + MicrosPerDay) % MicrosPerDay, nil
}

func digits(s string) bool { return s[0] >= '0' && s[0] <= '9' && s[1] >= '0' && s[1] <= '9' }

func two(s string) int { return int(s[0]-'0')*10 + int(s[1]-'0') }

// ParseHours has the microseconds of 838:59:59.5, with any number of hours.
func ParseHours(s string) (int64, error) {
	hours, rest, _ := strings.Cut(s, ":")
	h, err := strconv.ParseInt(hours, 10, 64)
	if err != nil {
		return 0, err
	}
	micros, err := parseClock("00:" + rest)
	return h*3_600_000_000 + micros, err
}
