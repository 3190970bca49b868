// Package growth decides whether a series of measurements levels off.
package growth

import (
	"fmt"
	"slices"
	"time"
)

const (
	// SpanMin is the shortest series that is judged. Its thirds must each be longer than the cycles of a clean-up.
	SpanMin = 270 * time.Second
	// share is the growth that counts as noise, in addition to a series' own slack.
	share = 0.1
)

// Point is a measurement, at a time since the start of the run.
type Point struct {
	At    time.Duration
	Value float64
}

// Judge compares the medians of the three thirds of the points from a time on, which ignores spikes. A series grows if
// it rises in both steps, and ends more than slack and a tenth above the first third's upper quartile. So neither the
// sawtooth of a clean-up is growth, nor a single step, as when a cache fills.
func Judge(points []Point, from time.Duration, slack float64) (judged bool, _ error) {
	points = slices.DeleteFunc(slices.Clone(points), func(p Point) bool { return p.At < from })
	if len(points) < 3 || points[len(points)-1].At-points[0].At < SpanMin {
		return false, nil
	}
	third := len(points) / 3
	early := quantile(points[:third], 0.5)
	middle := quantile(points[third:2*third], 0.5)
	late := quantile(points[2*third:], 0.5)
	limit := quantile(points[:third], 0.75) + slack + share*early
	if late > limit && min(middle-early, late-middle) > (late-early)/4 {
		span := (points[len(points)-1].At - points[0].At).Round(time.Second)
		return true, fmt.Errorf("its median rises from %.0f through %.0f to %.0f in %v", early, middle, late, span)
	}
	return true, nil
}

func quantile(points []Point, q float64) float64 {
	var values []float64
	for _, p := range points {
		values = append(values, p.Value)
	}
	slices.Sort(values)
	return values[int(q*float64(len(values)))]
}
