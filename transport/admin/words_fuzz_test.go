package admin

import (
	"testing"
	"time"

	"github.com/troupe-broker/troupe/actors/configrules"
	"github.com/troupe-broker/troupe/actors/fuzztest"
)

// FuzzPlaces has an offset, a time or a range of them, for each command that takes one. A length never leads back, nor does "so long ago" lead ahead.
func FuzzPlaces(f *testing.F) {
	for _, s := range []string{"+5:-2", "beginning:", "s@1.5d", "@2026-05-01T10:00:00Z:1h", "@:end", "@1700000000000", "max-timestamp", "1e9d", "NaNd"} {
		f.Add(s)
	}
	now := time.Date(2026, 5, 1, 0, 0, 0, 0, time.UTC)
	fuzztest.Run(f, func(t *testing.T, s string) {
		if len(s) > 100 { // each colon is tried as the one between two times
			return
		}
		ParseRange([]string{s}, now)
		ParseSeekTarget(s, now)
		parseQuestion(s, now)
		ParseTrim(s, time.Now())
		if _, err := configrules.ParseDuration(s); err != nil {
			return
		}
		if ago, err := parseTime(s, now); err != nil || ago.At.After(now) {
			t.Errorf("%q ago is %v: %v", s, ago.At, err)
		}
		if r, err := parseOne("@2026-05-01:"+s, now); isLength(s) && (err != nil || r.To.At.Before(r.From.At)) {
			t.Errorf("%q from %v on ends at %v: %v", s, r.From.At, r.To.At, err)
		}
	})
}
