package connect

import (
	"strings"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/troupe-broker/troupe/actors/fuzztest"
)

// The formats themselves are compared with SimpleDateFormat in package transform.
func TestDatesComeBack(t *testing.T) {
	for _, pattern := range []string{"yyyy-MM-dd'T'HH:mm:ss.SSSXXX", "EEE, d MMM yyyy kk:mm:ss S Z", "yyyyMMddhhmmssSSSa", "yyyy-D K:m:s,S a z"} {
		f, err := ParseDateFormat(pattern)
		if err != nil {
			t.Fatal(err)
		}
		rapid.Check(t, func(t *rapid.T) {
			at := time.UnixMilli(rapid.Int64Range(0, 4e12).Draw(t, "milliseconds")).UTC()
			if back, err := f.Parse(f.Format(at)); err != nil || !back.Equal(at) {
				t.Fatalf("%s: %v became %q, and that %v (%v)", pattern, at, f.Format(at), back, err)
			}
		})
	}
}

func FuzzDateFormat(f *testing.F) {
	f.Add("yyyy-MM-dd'T'HH:mm:ssX", "2020-01-02T03:04:05+02:30")
	f.Add("'"+strings.Repeat("x", 5000)+"'", "") // took the square of its length
	fuzztest.Run(f, func(t *testing.T, pattern, text string) {
		if format, err := ParseDateFormat(pattern); err == nil {
			_, _ = format.Parse(text)
		}
	})
}
