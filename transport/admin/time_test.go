package admin

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"
)

func TestEveryPositionAcceptsTheSameTimes(t *testing.T) {
	want := time.Date(2026, 5, 1, 9, 0, 0, 0, time.UTC)
	now := want.Add(24 * time.Hour)
	for _, text := range []string{
		"1d", "-24h", fmt.Sprint(want.Unix()), fmt.Sprint(want.UnixMilli()),
		"2026-05-01T09:00:00Z", "2026-05-01T09:00:00", "2026-05-01T9:00", "2026-05-01  09:00:00,0",
		"2026-05-01 09:00:00.000Z", "2026-05-01 18:00:00.000+09:00", "2026-05-01 09:00", "2026-05-01t09:00z",
		"2026-05-01T11:00+02:00", "2026-05-01T11:00+02", "2026-05-01T05:30:00-0330", "2026-05-01 11:00 UTC+02:00",
		"20260501T090000Z", "20260501T0900", " 2026-05-01 09:00:00 UTC ", want.String(), want.Format(time.RFC1123),
	} {
		from, errFrom := ParseRange([]string{"@" + text}, now)
		span, errSpan := ParseRange([]string{"@" + text + ":" + strings.Replace(text, "1d", "-1d", 1)}, now)
		seek, errSeek := ParseSeekTarget("@"+text, now)
		trim, errTrim := ParseTrim("@"+text, now)
		if err := errors.Join(errFrom, errSpan, errSeek, errTrim); err != nil {
			t.Errorf("%q: %v", text, err)
		}
		for i, got := range []Bound{from.From, span.From, span.To, seek.Bound, trim} {
			if !got.At.Equal(want) {
				t.Errorf("%q: bound %d is %v", text, i, got.At)
			}
		}
	}
}

func TestInvalidAndAmbiguousTimesAreRefused(t *testing.T) {
	for _, text := range []string{
		"", "0", " 123", "10:00:00", "2026-02-30 10:00", "2026-05-01 25:00", "2026-05-01T10", "2026-05-01-10",
		"2026-05-01 10:00 CET", "2026-05-01 10:00+99", "Fri, 01 May 2026 10:00:00 EST", "01/05/2026",
	} {
		if at, err := ParseTime(text, time.Time{}); err == nil {
			t.Errorf("%q is read as %v", text, at)
		}
	}
}
