package connect

import (
	"fmt"
	"strconv"
	"strings"
	"time"
)

// DateFormat writes and reads times in UTC by a pattern of Java's SimpleDateFormat, as settings of Kafka Connect have them: yyyy-MM-dd'T'HH:mm:ss.SSSXXX.
type DateFormat struct {
	pattern string
	pieces  []datePiece
}

// datePiece is a letter that stands n times, or a text (letter 0).
type datePiece struct {
	letter byte
	n      int
	text   string
}

// dateLetters are what a pattern may have.
const dateLetters = "GyYMwWDdFEuaHkKhmsSzZX"

// isNumber reports whether a piece is written in digits.
func (p datePiece) isNumber() bool {
	return strings.IndexByte("yYwWDdFuHkKhmsS", p.letter) >= 0 || p.letter == 'M' && p.n < 3
}

// ParseDateFormat refuses a pattern that Java does.
func ParseDateFormat(pattern string) (*DateFormat, error) {
	f := &DateFormat{pattern: pattern}
	for rest := pattern; rest != ""; {
		c := rest[0]
		n := len(rest) - len(strings.TrimLeft(rest, string(c)))
		switch {
		case c == '\'':
			text, length, ok := quoted(rest)
			if !ok {
				return nil, fmt.Errorf("date format %q has an unterminated quote", pattern)
			}
			f.pieces, n = append(f.pieces, datePiece{text: text}), length
		case c|0x20 < 'a' || c|0x20 > 'z':
			f.pieces, n = append(f.pieces, datePiece{text: rest[:1]}), 1
		case strings.IndexByte(dateLetters, c) < 0:
			return nil, fmt.Errorf("date format %q has the unknown pattern letter %c; quote literal text: 'T'", pattern, c)
		default:
			f.pieces = append(f.pieces, datePiece{letter: c, n: n})
		}
		rest = rest[n:]
	}
	return f, nil
}

// quoted reads a text in quotes, in which two quotes are one; ” alone is one too.
func quoted(s string) (text string, length int, ok bool) {
	if strings.HasPrefix(s, "''") {
		return "'", 2, true
	}
	for i := 1; i < len(s); i++ {
		if s[i] == '\'' && !strings.HasPrefix(s[i+1:], "'") {
			return strings.ReplaceAll(s[1:i], "''", "'"), i + 1, true
		}
		if s[i] == '\'' {
			i++
		}
	}
	return "", 0, false
}

// Format is t as the pattern says.
func (f *DateFormat) Format(t time.Time) string {
	t = t.UTC()
	var b []byte
	for _, p := range f.pieces {
		b = p.append(b, t)
	}
	return string(b)
}

func (p datePiece) append(b []byte, t time.Time) []byte {
	if p.letter == 0 {
		return append(b, p.text...)
	}
	if p.isNumber() {
		n := p.number(t)
		if p.n == 2 && (p.letter == 'y' || p.letter == 'Y') {
			n %= 100
		}
		return fmt.Appendf(b, "%0*d", p.n, n)
	}
	switch {
	case p.letter == 'G':
		return append(b, "AD"...)
	case p.letter == 'a':
		return t.AppendFormat(b, "PM")
	case p.letter == 'E' && p.n > 3:
		return t.AppendFormat(b, "Monday")
	case p.letter == 'E':
		return t.AppendFormat(b, "Mon")
	case p.letter == 'M' && p.n > 3:
		return t.AppendFormat(b, "January")
	case p.letter == 'M':
		return t.AppendFormat(b, "Jan")
	case p.letter == 'z':
		return append(b, "UTC"...)
	case p.letter == 'Z':
		return append(b, "+0000"...)
	}
	return append(b, 'Z')
}

// number is what a letter counts. Weeks begin on Sunday, and the first of a year has its first day.
func (p datePiece) number(t time.Time) int {
	saturday := t.AddDate(0, 0, 6-int(t.Weekday()))
	switch p.letter {
	case 'y':
		return t.Year()
	case 'Y':
		return saturday.Year()
	case 'M':
		return int(t.Month())
	case 'w':
		return (saturday.YearDay()-1)/7 + 1
	case 'W':
		return (t.Day()+5-int(t.Weekday()))/7 + 1
	case 'D':
		return t.YearDay()
	case 'd':
		return t.Day()
	case 'F':
		return (t.Day()-1)/7 + 1
	case 'u':
		return (int(t.Weekday())+6)%7 + 1
	case 'H':
		return t.Hour()
	case 'k':
		return (t.Hour()+23)%24 + 1
	case 'K':
		return t.Hour() % 12
	case 'h':
		return (t.Hour()+11)%12 + 1
	case 'm':
		return t.Minute()
	case 's':
		return t.Second()
	}
	return t.Nanosecond() / int(time.Millisecond)
}

// Parse reads a time. What the pattern does not have is as in 1970-01-01T00:00:00Z, and what follows is ignored, as in Java. Years of two digits begin in 1969.
func (f *DateFormat) Parse(text string) (time.Time, error) {
	r := dateReader{rest: text, month: 1, day: 1, year: 1970}
	for i, p := range f.pieces {
		next := i+1 < len(f.pieces) && f.pieces[i+1].isNumber()
		if !r.read(p, next) {
			return time.Time{}, fmt.Errorf("Could not parse timestamp: value (%s) does not match pattern (%s)", text, f.pattern)
		}
	}
	if r.afternoon {
		r.hour += 12
	}
	return time.Date(r.year, time.Month(r.month), r.day, r.hour, r.minute, r.second, 0, time.UTC).Add(time.Duration(r.milli)*time.Millisecond - r.zone), nil
}

type dateReader struct {
	rest                                          string
	year, month, day, hour, minute, second, milli int
	afternoon                                     bool
	zone                                          time.Duration
}

// read takes a piece from the text. Where a number follows, this one has as many digits as the pattern has letters.
func (r *dateReader) read(p datePiece, numberFollows bool) bool {
	if p.letter == 0 {
		rest, ok := strings.CutPrefix(r.rest, p.text)
		r.rest = rest
		return ok
	}
	if !p.isNumber() {
		return r.word(p)
	}
	digits := len(r.rest) - len(strings.TrimLeft(r.rest, "0123456789"))
	if numberFollows {
		digits = min(digits, p.n)
	}
	n, err := strconv.Atoi(r.rest[:digits])
	if err != nil {
		return false
	}
	r.rest = r.rest[digits:]
	return r.number(p, n, digits)
}

func (r *dateReader) number(p datePiece, n, digits int) bool {
	switch p.letter {
	case 'y':
		if r.year = n; p.n <= 2 && digits == 2 {
			r.year = 1969 + (n+31)%100
		}
	case 'M':
		r.month = n
	case 'd', 'D':
		r.day = n
	case 'H':
		r.hour = n
	case 'k':
		r.hour = n % 24
	case 'K', 'h':
		r.hour = n % 12
	case 'm':
		r.minute = n
	case 's':
		r.second = n
	case 'S':
		r.milli = n
	default:
		return false // weeks
	}
	return true
}

func (r *dateReader) word(p datePiece) bool {
	switch p.letter {
	case 'G':
		_, ok := r.oneOf([]string{"AD"})
		return ok
	case 'a':
		i, ok := r.oneOf([]string{"AM", "PM"})
		r.afternoon = i == 1
		return ok
	case 'E':
		_, ok := r.oneOf(names(7, func(i int) string { return time.Weekday(i).String() }))
		return ok
	case 'M':
		i, ok := r.oneOf(names(12, func(i int) string { return time.Month(i + 1).String() }))
		r.month = i%12 + 1
		return ok
	}
	return r.readZone()
}

// names has the long ones first, and then their first three letters.
func names(n int, name func(int) string) []string {
	all := make([]string, 2*n)
	for i := range n {
		all[i], all[n+i] = name(i), name(i)[:3]
	}
	return all
}

// oneOf takes one of words from the text, and has its index.
func (r *dateReader) oneOf(words []string) (int, bool) {
	for i, word := range words {
		if len(r.rest) >= len(word) && strings.EqualFold(r.rest[:len(word)], word) {
			r.rest = r.rest[len(word):]
			return i, true
		}
	}
	return 0, false
}

// readZone takes Z, UTC, GMT, and ±hh, ±hhmm or ±hh:mm, also behind GMT.
func (r *dateReader) readZone() bool {
	_, named := r.oneOf([]string{"UTC", "GMT", "Z"})
	for _, layout := range []string{"-07:00", "-0700", "-07"} {
		if len(r.rest) < len(layout) {
			continue
		}
		if t, err := time.Parse(layout, r.rest[:len(layout)]); err == nil {
			_, seconds := t.Zone()
			r.zone, r.rest = time.Duration(seconds)*time.Second, r.rest[len(layout):]
			return true
		}
	}
	return named
}
