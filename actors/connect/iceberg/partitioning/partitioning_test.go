package partitioning

import (
	"slices"
	"testing"
)

func TestParse(t *testing.T) {
	for text, want := range map[string][]Term{
		" none ":            nil,
		"`a b`, day(`c,d`)": {{"identity", "a b"}, {"day", "c,d"}},
		Default:             {{"hour", "_kafka_timestamp"}},
		"DAY( a.b ), bucket(16, id),region , truncate(2,name)": {
			{"day", "a.b"}, {"bucket[16]", "id"}, {"identity", "region"}, {"truncate[2]", "name"},
		},
	} {
		if got, err := Parse(text); err != nil || !slices.Equal(got, want) {
			t.Errorf("%q: got %v, %v; want %v", text, got, err, want)
		}
	}
	for _, text := range []string{
		"", "a,", "a b", "day(a", "week(a)", "day(2, a)", "bucket(a)", "bucket(0, a)", "bucket(9999999999, a)",
		"a, a", "day(a), hour(a)", "a,b,c,d,e,f,g,h,i",
	} {
		if got, err := Parse(text); err == nil {
			t.Errorf("%q: got %v, want an error", text, got)
		}
	}
}
