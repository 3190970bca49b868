package main

import (
	"fmt"
	"html"
	"math"
	"strings"
)

// charted are the metrics of the summary, and whether more is better. None is of threeJVMs.
var charted = []struct {
	workload, metric string
	more             bool
}{
	{largeBatches.name, "MB/s", true}, {largeBatches.name, "CPU s/GB", false},
	{smallBatches.name, "MB/s", true}, {smallBatches.name, "CPU s/GB", false},
	{manyPartitions.name, "MB/s", true}, {manyPartitions.name, "CPU s/GB", false},
	{beyondDirtyLimit, "MB/s", true},
	{lowRate.name, "p99 ms", false}, {highRate.name, "p99 ms", false},
	{cachedFetch, "MB/s", true},
	{emptyBroker, "start ms", false}, {emptyBroker, "RSS MB", false},
}

var chartedSubjects = []struct{ label, colour string }{{troupeDisk, "#2a7f62"}, {troupeOS, "#6fb89e"}}

// The summary's layout in pixels, and the range of its logarithmic scale.
const (
	chartLeft, chartTop, chartLine, chartPerDoubling = 320, 76, 24, 52
	chartLeast, chartMost                            = 0.25, 64
)

func chartX(times float64) float64 {
	return chartLeft + chartPerDoubling*math.Log2(min(max(times, chartLeast), chartMost)/chartLeast)
}

// summary draws how many times better than Kafka's default troupe is, as SVG.
func (r *report) summary() string {
	bars, bottom := r.summaryBars()
	var b strings.Builder
	fmt.Fprintf(&b, `<svg xmlns="http://www.w3.org/2000/svg" width="%.0f" height="%d" font-family="sans-serif" `+
		`font-size="12"><rect width="100%%" height="100%%" fill="white"/>`+"\n", chartX(chartMost)+60, bottom+10)
	b.WriteString(`<text x="12" y="24" font-size="16" font-weight="bold">` +
		"Times better than Apache Kafka's default, which does not flush</text>\n")
	for i, s := range chartedSubjects {
		fmt.Fprintf(&b, `<text x="%d" y="44" fill="%s">■ %s</text>`+"\n", 12+120*i, s.colour, s.label)
	}
	for times := chartLeast; times <= chartMost; times *= 2 {
		stroke := "#e3e6e8"
		if times == 1 {
			stroke = "black"
		}
		fmt.Fprintf(&b, `<line x1="%.0[1]f" x2="%.0[1]f" y1="68" y2="%[2]d" stroke="%[3]s"/>`+
			`<text x="%.0[1]f" y="62" text-anchor="middle" fill="#555">%[4]g×</text>`+"\n",
			chartX(times), bottom, stroke, times)
	}
	return b.String() + bars + "</svg>\n"
}

func (r *report) summaryBars() (svg string, bottom int) {
	var b strings.Builder
	y := chartTop
	for _, line := range charted {
		kafka, _ := r.median(cellOf{line.workload, defaultKafka, line.metric})
		if kafka <= 0 {
			continue
		}
		fmt.Fprintf(&b, `<text x="%d" y="%d" text-anchor="end">%s</text>`,
			chartLeft-12, y+13, html.EscapeString(line.workload+", "+line.metric))
		for i, s := range chartedSubjects {
			troupe, _ := r.median(cellOf{line.workload, s.label, line.metric})
			if troupe <= 0 {
				continue
			}
			times := kafka / troupe
			if line.more {
				times = troupe / kafka
			}
			from, to := min(chartX(1), chartX(times)), max(chartX(1), chartX(times))
			fmt.Fprintf(&b, `<rect x="%.1f" y="%d" width="%.1f" height="9" fill="%s"/>`+
				`<text x="%.1f" y="%d" font-size="10">%.1f</text>`,
				from, y+10*i, to-from, s.colour, to+4, y+10*i+8, times)
		}
		b.WriteString("\n")
		y += chartLine
	}
	return b.String(), y
}
