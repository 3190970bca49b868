package admin

import (
	"testing"
	"time"

	"github.com/troupe-broker/troupe/actors/fuzztest"
)

func TestParseTarget(t *testing.T) {
	now := noon()
	for s, want := range map[string]SeekTarget{
		"earliest":   {Bound: Bound{Kind: BoundStart}},
		"end":        {Bound: Bound{Kind: BoundEnd}},
		"0":          {Bound: Bound{Kind: BoundOffset}},
		"42":         {Bound: Bound{Kind: BoundOffset, N: 42}},
		"+1":         {Bound: Bound{N: 1}, shift: true},
		"-5":         {Bound: Bound{N: -5}, shift: true},
		"-1h":        {Bound: Bound{Kind: BoundTime, At: now.Add(-time.Hour)}},
		"2d":         {Bound: Bound{Kind: BoundTime, At: now.Add(-48 * time.Hour)}},
		"2026-05-01": {Bound: Bound{Kind: BoundTime, At: now.Add(-12 * time.Hour)}},
	} {
		got, err := ParseSeekTarget(s, now)
		if err != nil || got.Kind != want.Kind || got.N != want.N || got.shift != want.shift || !got.At.Equal(want.At) {
			t.Errorf("%s: %+v, %v", s, got, err)
		}
	}
	for _, s := range []string{"", "+", "-", "+1h", "1x", "@", "later", "99999999999999999999", "--1"} {
		if got, err := ParseSeekTarget(s, now); err == nil {
			t.Errorf("%q is taken as %+v", s, got)
		}
	}
}

func FuzzParseExported(f *testing.F) {
	for _, s := range []string{"g,t,0,1", "t,0,1\nt,1,2", `[{"group":"g","topic":"t","partition":0,"offset":1}]`, `{"group":"g","topic":"t","offset":1}` + "\n" + `{}`, "\"", "a,b,c,d,e", "[", "{"} {
		f.Add([]byte(s))
	}
	fuzztest.Run(f, func(t *testing.T, raw []byte) {
		rows, err := ParseExported(raw, "")
		for _, r := range rows {
			if err != nil || r.Group == "" || r.Topic == "" || r.Partition < 0 || r.Offset < 0 {
				t.Fatalf("%+v, %v", r, err)
			}
		}
	})
}
