// Package report draws the page of a run: its steps, latency, health and resources on one time axis.
package report

import (
	_ "embed"
	"fmt"
	"html/template"
	"io"
	"maps"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/troupe-broker/troupe/simulations/chaos/soak/internal/growth"
	"github.com/troupe-broker/troupe/simulations/chaos/soak/internal/pairs"
)

// The size of a chart, as in page.html.
const width, height = 1000, 100

//go:embed page.html
var page string

// Span is a step or a health check, in time since the start of the run.
type Span struct {
	From, To time.Duration
	Label    string
	Kind     string // a CSS class of page.html
}

// Chart has one line for each process or other subject.
type Chart struct {
	Title string
	Lines map[string][]growth.Point
	// Logarithmic keeps usual values visible beside rare large ones.
	Logarithmic bool
}

// Run is what the page shows.
type Run struct {
	Title, Summary, Replay string
	Length                 time.Duration
	Findings               []string
	Steps, Health          []Span
	Charts                 []Chart
	Operations             []string
	// Covered are the pairs of this run, and Total those of earlier runs too.
	Covered, Total pairs.Coverage
}

// Write writes a page that needs no other file.
func (r Run) Write(w io.Writer) error {
	t, err := template.New("page").Parse(page)
	if err != nil {
		return err
	}
	return t.Execute(w, r)
}

// X is the position of a time.
func (r Run) X(at time.Duration) float64 {
	return float64(at*width*10/max(r.Length, 1)) / 10
}

// Width is that of a span, which is always visible.
func (r Run) Width(s Span) float64 { return max(r.X(s.To-s.From), 0.5) }

// Clock formats a time since the start.
func (r Run) Clock(at time.Duration) string {
	return fmt.Sprintf("%d:%02d", at/time.Minute, at%time.Minute/time.Second)
}

// Ticks are the labelled times of the axis.
func (r Run) Ticks() (ticks []time.Duration) {
	step := (r.Length / 10).Truncate(time.Minute) + time.Minute
	for at := time.Duration(0); at < r.Length; at += step {
		ticks = append(ticks, at)
	}
	return ticks
}

// Line is a line of a chart, ready to draw.
type Line struct {
	Name, Points string
	Hue          int
}

// Top is the highest value.
func (c Chart) Top() (top float64) {
	for _, points := range c.Lines {
		for _, p := range points {
			top = max(top, p.Value)
		}
	}
	return top
}

// Draw scales the lines of a chart.
func (r Run) Draw(c Chart) (lines []Line) {
	scale := func(value float64) float64 { return value }
	if c.Logarithmic {
		scale = math.Log1p
	}
	top := scale(max(c.Top(), 1))
	for i, name := range slices.Sorted(maps.Keys(c.Lines)) {
		var points strings.Builder
		for _, p := range c.Lines[name] {
			fmt.Fprintf(&points, "%.1f,%.1f ", r.X(p.At), height-scale(p.Value)/top*(height-2))
		}
		lines = append(lines, Line{Name: name, Points: points.String(), Hue: (210 + i*137) % 360})
	}
	return lines
}

// Cell is a pair in the table of coverage.
type Cell struct {
	Kind  string
	Times int
}

// Cell says whether a pair is impossible, missing, or covered by this run or an earlier one.
func (r Run) Cell(first, second string) Cell {
	p := pairs.Pair{First: first, Second: second}
	times, possible := r.Total[p]
	switch {
	case !possible:
		return Cell{Kind: "impossible"}
	case r.Covered[p] > 0:
		return Cell{"passed", times}
	case times > 0:
		return Cell{"earlier", times}
	}
	return Cell{Kind: "missing"}
}
