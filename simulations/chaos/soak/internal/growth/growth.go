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

// Judge compares the medians of the three thirds of the points from a time on, which ignores spikes and the sawtooth of
// a clean-up. A series grows if it rises in both steps, by more than slack and a tenth in all. A single step, as when a
// cache fills, is no growth.
func Judge(points []Point, from time.Duration, slack float64) (judged bool, _ error) {
	points = slices.DeleteFunc(slices.Clone(points), func(p Point) bool { return p.At < from })
	if len(points) < 3 || points[len(points)-1].At-points[0].At < SpanMin {
		return false, nil
	}
	third := len(points) / 3
	early, middle, late := median(points[:third]), median(points[third:2*third]), median(points[2*third:])
	allowed := slack + share*early
	if late-early > allowed && min(middle-early, late-middle) > (late-early)/4 {
		span := (points[len(points)-1].At - points[0].At).Round(time.Second)
		return true, fmt.Errorf("its median rises from %.0f through %.0f to %.0f in %v", early, middle, late, span)
	}
	return true, nil
}

func median(points []Point) float64 {
	var values []float64
	for _, p := range points {
		values = append(values, p.Value)
	}
	slices.Sort(values)
	return values[len(values)/2]
}
