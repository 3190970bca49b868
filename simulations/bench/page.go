package main

import (
	"fmt"
	"html"
	"math"
	"slices"
	"strings"
)

// line is one metric of a row, as the page has it.
type line struct {
	row, metric string
	// disk and os are how many times better than Apache Kafka troupe is with each durability; 0: there is nothing to compare.
	disk, os float64
}

// unjudged are the metrics that say something about a subject itself.
var unjudged = []string{"of limit", "of plaintext", "of ten", "of ten deep", "stolen %"}

// lines are the metrics of a row that tell something: a load that goes as fast as it can makes its own latency.
func (r *report) lines(row string) (out []line) {
	all := metricsOf(r.Rows[row])
	for _, metric := range all {
		if slices.Contains(all, "CPU s/GB") && slices.Contains([]string{"M records/s", "p50 ms", "p99 ms"}, metric) || metric == "p999 ms" {
			continue
		}
		out = append(out, line{row, metric, max(r.better(row, "troupe disk", metric), r.better(row, "troupe", metric)), r.better(row, "troupe os", metric)})
	}
	return out
}

// better is how many times better than Apache Kafka a subject is; 0 if that cannot be said.
func (r *report) better(row, subject, metric string) float64 {
	ours, _, _, ok := median(r.Rows[row][subject], metric)
	theirs, _, _, too := median(r.Rows[row]["kafka"], metric)
	switch {
	case !ok || !too || ours <= 0 || theirs <= 0 || slices.Contains(unjudged, metric):
		return 0
	case strings.HasSuffix(metric, "/s") || strings.HasSuffix(metric, " s") && strings.Contains(metric, "/") || metric == "per s":
		return ours / theirs
	}
	return theirs / ours
}

// reasons say why troupe is behind, by how the row begins and the metric, or any. The first that fits counts.
var reasons = []struct{ row, metric, why string }{
	{"end to end", "p99 ms", "a record waits for a flush. A virtual machine may also be stopped for the work that its host has with flushes: see what was stolen"},
	{"end to end", "", "from the disk a record waits for a flush; Kafka does not flush"},
	{"fetch", "", "both leave the bytes to sendfile. The machine's limit changes from minute to minute by more than they differ"},
	{"a live tail", "", "the tail is flushed to the disk that is being read; Kafka does not flush"},
	{"franz-go producer", "MB/s", "the client is the bound, and changes from minute to minute: compare what each has of the limit"},
	{"10,000 idle", "more RSS MB", "a goroutine for each; Kafka has a selector, and a heap that was there before"},
}

// verdict is empty where troupe wins with both durabilities.
func (l line) verdict() string {
	if (l.disk == 0 || l.disk >= 1) && (l.os == 0 || l.os >= 1) {
		return ""
	}
	for _, r := range reasons {
		if strings.HasPrefix(l.row, r.row) && (r.metric == "" || r.metric == l.metric) {
			return r.why
		}
	}
	if l.metric == "MB/s" && l.os >= 1 {
		return "from the disk every batch waits for a flush; Kafka does not flush"
	}
	return "**behind, and nobody has said why**"
}

// page is all rows in Markdown.
func (r *report) page() string {
	var b strings.Builder
	fmt.Fprintf(&b, "# Side by side with Apache Kafka\n\nMade by `make side-by-side`, on any machine. This one: %s, shared by brokers and clients. The peer is %s; it acknowledges from the page cache, or, flushing, with `flush.messages=1`. "+
		"One writer that syncs 4 KiB at a time takes %.2f ms (p99 %.2f), beside a busy core %.2f (%.2f). Commit %s.\n\n", r.Machine, r.Peer, r.Sync[0], r.Sync[1], r.SyncBusy[0], r.SyncBusy[1], r.commits())
	b.WriteString("![How many times better than Apache Kafka](summary.svg)\n\nMedians, with the lowest and the highest round. Each name leads to a picture; all figures are in [bench.json](bench.json).\n\n")
	b.WriteString("| | | troupe, disk | troupe, page cache | Apache Kafka | the same, flushing | where troupe is behind |\n|---|---|--:|--:|--:|--:|---|\n")
	var others []string
	for _, row := range r.Order {
		subjects := r.Rows[row]
		if subjects["troupe"] == nil && subjects["troupe disk"] == nil {
			others = append(others, row)
			continue
		}
		name := fmt.Sprintf("[%s](%s)", row, fileOf(row))
		for _, l := range r.lines(row) {
			disk := cell(slices.Concat(subjects["troupe"], subjects["troupe disk"]), l.metric)
			fmt.Fprintf(&b, "| %s | %s | %s | %s | %s | %s | %s |\n", name, l.metric, disk, cell(subjects["troupe os"], l.metric), cell(subjects["kafka"], l.metric),
				cell(subjects[flushingKafka], l.metric), l.verdict())
			name = ""
		}
	}
	for _, row := range others {
		metrics := metricsOf(r.Rows[row])
		fmt.Fprintf(&b, "\n| [%s](%s) | %s |\n|---|%s\n", row, fileOf(row), strings.Join(metrics, " | "), strings.Repeat("--:|", len(metrics)))
		for _, subject := range subjectsOf(r.Rows[row]) {
			fmt.Fprintf(&b, "| %s |", subject)
			for _, m := range metrics {
				fmt.Fprintf(&b, " %s |", cell(r.Rows[row][subject], m))
			}
			b.WriteString("\n")
		}
	}
	for _, row := range r.Order {
		if note := r.Notes[row]; note != "" {
			fmt.Fprintf(&b, "\n%s: %s\n", row, note)
		}
	}
	return b.String()
}

// commits are those that were measured, each once.
func (r *report) commits() string {
	var all []string
	for _, row := range r.Order {
		if !slices.Contains(all, r.Commits[row]) {
			all = append(all, r.Commits[row])
		}
	}
	return strings.Join(all, ", ")
}

func cell(samples []sample, metric string) string {
	mid, low, high, ok := median(samples, metric)
	switch {
	case !ok:
		return ""
	case figure(low) == figure(high):
		return figure(mid)
	}
	return fmt.Sprintf("%s (%s–%s)", figure(mid), figure(low), figure(high))
}

// figure has about three digits, and no exponent.
func figure(v float64) string {
	if math.Abs(v) >= 100 {
		return fmt.Sprintf("%.0f", v)
	}
	return fmt.Sprintf("%.3g", v)
}

// summary draws for every row how many times better troupe is: in its first metric, or in the tail where it is about latency. The scale is logarithmic.
func (r *report) summary() string {
	var all []line
	for _, row := range r.Order {
		lines := slices.DeleteFunc(r.lines(row), func(l line) bool { return l.disk == 0 })
		if at := slices.IndexFunc(lines, func(l line) bool { return l.metric == "p99 ms" }); len(lines) > 0 {
			all = append(all, lines[max(0, at)])
		}
	}
	const left, perDouble, height, least, most = 360, 52, 24, 0.25, 64
	x := func(times float64) float64 { return left + perDouble*math.Log2(min(max(times, least), most)/least) }
	var b strings.Builder
	bottom := 76 + height*len(all)
	fmt.Fprintf(&b, `<svg xmlns="http://www.w3.org/2000/svg" width="%.0f" height="%d" font-family="sans-serif" font-size="12"><rect width="100%%" height="100%%" fill="white"/>`+"\n", x(most)+60, bottom+10)
	fmt.Fprintf(&b, `<text x="12" y="24" font-size="16" font-weight="bold">How many times better than Apache Kafka</text><text x="12" y="44" fill="%s">■ troupe from the disk</text>`+
		`<text x="170" y="44" fill="%s">■ from the page cache, as Kafka</text>`+"\n", colour("troupe"), paler)
	for times := least; times <= most; times *= 2 {
		fmt.Fprintf(&b, `<line x1="%.0[1]f" x2="%.0[1]f" y1="68" y2="%[2]d" stroke="#e3e6e8"/><text x="%.0[1]f" y="62" text-anchor="middle" fill="#555">%[3]g×</text>`+"\n", x(times), bottom, times)
	}
	for i, l := range all {
		y := 76 + i*height
		fmt.Fprintf(&b, `<text x="%d" y="%d" text-anchor="end">%s, %s</text>`, left-12, y+13, html.EscapeString(l.row), html.EscapeString(l.metric))
		for j, times := range []float64{l.disk, l.os} {
			if times > 0 {
				fmt.Fprintf(&b, `<rect x="%.1f" y="%d" width="%.1f" height="9" fill="%s"/><text x="%.1f" y="%d" font-size="10">%s</text>`,
					min(x(1), x(times)), y+10*j, math.Abs(x(times)-x(1)), []string{colour("troupe"), paler}[j], max(x(1), x(times))+4, y+10*j+8, factor(times))
			}
		}
		b.WriteString("\n")
	}
	fmt.Fprintf(&b, `<line x1="%.0[1]f" x2="%.0[1]f" y1="68" y2="%[2]d" stroke="black"/></svg>`+"\n", x(1), bottom)
	return b.String()
}

// factor has two digits, or all that are before the point.
func factor(times float64) string {
	if times >= 10 {
		return fmt.Sprintf("%.0f", times)
	}
	return fmt.Sprintf("%.2g", times)
}

// paler is the colour of durability=os.
const paler = "#6fb89e"
