package display

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/dustin/go-humanize"
)

// Bytes is a size for people; a negative one is unknown.
func Bytes(n int64) string {
	if n < 0 {
		return "-"
	}
	return humanize.IBytes(uint64(n))
}

func OrDash(s string) string {
	if s == "" {
		return "-"
	}
	return s
}

func OrEmpty(s *string) string {
	if s == nil {
		return ""
	}
	return *s
}

// Age shows seconds with the two largest units.
func Age(seconds *float64) string {
	if seconds == nil {
		return "-"
	}
	n := int64(*seconds)
	switch {
	case n < 60:
		return fmt.Sprintf("%ds", n)
	case n < 3600:
		return fmt.Sprintf("%dm%ds", n/60, n%60)
	case n < 86400:
		return fmt.Sprintf("%dh%dm", n/3600, n%3600/60)
	}
	return fmt.Sprintf("%dd%dh", n/86400, n%86400/3600)
}

func Are(n int, noun string) string {
	if n == 1 {
		return "1 " + noun + " is"
	}
	return Count(n, noun) + " are"
}

// Distinct is sorted, and never nil.
func Distinct(names []string) []string {
	return append([]string{}, slices.Compact(slices.Sorted(slices.Values(names)))...)
}

func ErrorText(err error) string {
	if err == nil {
		return ""
	}
	return err.Error()
}

func Decimal[N int32 | int64 | int16 | int](n N) string { return strconv.FormatInt(int64(n), 10) }

func List(ids []int32) string {
	out := make([]string, len(ids))
	for i, id := range ids {
		out[i] = Decimal(id)
	}
	return strings.Join(out, ",")
}

// WouldBe is what was done or, in a dry run, what would be.
func WouldBe(done string, dry bool) string {
	if dry && done != "" {
		return "would be " + done
	}
	return done
}

func Count(n int, noun string) string {
	if n == 1 {
		return "1 " + noun
	}
	return fmt.Sprintf("%d %ss", n, noun)
}

func Ago(age *float64) string {
	if age == nil {
		return "-"
	}
	return Age(age) + " ago"
}
