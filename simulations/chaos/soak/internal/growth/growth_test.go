package growth

import (
	"math"
	"testing"
	"time"
)

func TestOnlyLastingGrowthFails(t *testing.T) {
	for name, test := range map[string]struct {
		at    func(seconds float64) float64
		grows bool
	}{
		"constant":           {at: func(float64) float64 { return 100 }},
		"sawtooth":           {at: func(s float64) float64 { return 100 + 5*math.Mod(s, 60) }},
		"a cache that fills": {at: func(s float64) float64 { return 100 + min(s, 220) }},
		"a late step":        {at: func(s float64) float64 { return 100 + 100*math.Floor(s/450) }},
		"leak":               {at: func(s float64) float64 { return 100 + s/10 }, grows: true},
		"leak in a sawtooth": {at: func(s float64) float64 { return 100 + s/4 + math.Mod(s, 60) }, grows: true},
	} {
		var points []Point
		for s := range 600 {
			points = append(points, Point{time.Duration(s) * time.Second, test.at(float64(s))})
		}
		if judged, err := Judge(points, 0, 10); !judged || (err != nil) != test.grows {
			t.Errorf("%s: judged %v, %v", name, judged, err)
		}
		if judged, _ := Judge(points, 600*time.Second-SpanMin, 10); judged {
			t.Errorf("%s: a short series was judged", name)
		}
	}
}
