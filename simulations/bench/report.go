package main

import (
	"cmp"
	"fmt"
	"io"
	"maps"
	"math"
	"slices"
	"text/tabwriter"
)

// sample is one measurement: metric → value.
type sample map[string]float64

// report collects the samples of one run by workload and subject.
type report struct {
	origin
	Seconds float64  `json:"seconds"`          // spent in rows
	Failed  []string `json:"failed,omitempty"` // rows
	// Sync and SyncBusy are those of syncLatency.
	Sync     [2]float64                         `json:"fdatasync_4k_p50_p99_ms"`
	SyncBusy [2]float64                         `json:"fdatasync_4k_busy_core_p50_p99_ms"`
	Rows     map[string]map[string][]sample     `json:"rows"`
	Order    []string                           `json:"order"`
	Notes    map[string]string                  `json:"notes"`
	WarmUps  map[string]map[string]warmUpResult `json:"warm_ups"`

	measured map[string]bool // workloads of this process, as opposed to resumed ones
}

func newReport(o origin) *report {
	return &report{
		origin: o, Rows: map[string]map[string][]sample{}, Notes: map[string]string{},
		WarmUps: map[string]map[string]warmUpResult{}, measured: map[string]bool{},
	}
}

// add appends a round. The first one of a workload replaces its resumed results for all subjects.
func (r *report) add(workload, subject string, s sample) {
	if !r.measured[workload] {
		r.measured[workload], r.Rows[workload] = true, map[string][]sample{}
	}
	if !slices.Contains(r.Order, workload) {
		r.Order = append(r.Order, workload)
	}
	for metric, v := range s {
		if s[metric] = math.Round(v*1000) / 1000; math.IsNaN(v) || math.IsInf(v, 0) { // JSON has neither
			delete(s, metric)
		}
	}
	r.Rows[workload][subject] = append(r.Rows[workload][subject], s)
}

func (r *report) addWarmUp(workload, subject string, w warmUpResult) {
	if r.WarmUps[workload] == nil {
		r.WarmUps[workload] = map[string]warmUpResult{}
	}
	r.WarmUps[workload][subject] = w
}

func (r *report) median(c cellOf) (float64, bool) {
	mid, _, _, ok := median(r.Rows[c.workload][c.subject], c.metric)
	return mid, ok
}

// median is the middle of one metric over the rounds, with its spread.
func median(samples []sample, metric string) (mid, low, high float64, ok bool) {
	var values []float64
	for _, s := range samples {
		if v, there := s[metric]; there {
			values = append(values, v)
		}
	}
	if len(values) == 0 {
		return 0, 0, 0, false
	}
	return quantile(values, 0.5), slices.Min(values), slices.Max(values), true
}

// quantile of values; sorts them.
func quantile(values []float64, q float64) float64 {
	slices.Sort(values)
	return values[min(len(values)-1, int(q*float64(len(values))))]
}

// These metrics and subjects come first, in this order. The others follow by name.
var (
	metricOrder = []string{
		"highest records/s", "MB/s", "of fio", ofCopy, "of limit", "M records/s", "M records/CPU s", "per s",
		"CPU s/GB", ofSmallScale, "machine CPU s/GB", "CPU us/record", "machine CPU us/record", "CPU us each",
		"broker cores", "JIT cores", "client cores", "p50 ms", "p99 ms", "writes ms", "start ms", "RSS MB",
		"stolen %",
	}
	subjectOrder = []string{
		troupeDisk, troupeOS, "troupe", baselineDisk, baselineOS, defaultKafka, flushingKafka,
		"100 partitions", "100 connections",
	}
)

func inOrder(names, first []string) []string {
	rank := func(name string) int {
		if i := slices.Index(first, name); i >= 0 {
			return i
		}
		return len(first)
	}
	slices.SortFunc(names, func(a, b string) int { return cmp.Or(rank(a)-rank(b), cmp.Compare(a, b)) })
	return slices.Compact(names)
}

func metricsOf(results map[string][]sample) (names []string) {
	for _, samples := range results {
		for _, s := range samples {
			names = slices.AppendSeq(names, maps.Keys(s))
		}
	}
	return inOrder(names, metricOrder)
}

func subjectsOf(results map[string][]sample) []string {
	return inOrder(slices.Collect(maps.Keys(results)), subjectOrder)
}

// print writes the medians and the measured targets as text.
func (r *report) print(w io.Writer) error {
	text := fmt.Sprintf("commit %s on %s, peer %s; medians (lowest–highest round)\n", r.Commit, r.Machine, r.Peer)
	text += fmt.Sprintf("a 4 KiB write and sync: p50 %.2f p99 %.2f ms; beside a busy core: p50 %.2f p99 %.2f ms\n",
		r.Sync[0], r.Sync[1], r.SyncBusy[0], r.SyncBusy[1])
	for _, workload := range r.Order {
		text += "\n" + workload + "\n"
		results := r.Rows[workload]
		for _, subject := range subjectsOf(results) {
			text += "  " + subject
			for _, metric := range metricsOf(results) {
				text += "\t"
				if shown := cell(results[subject], metric); shown != "" {
					text += metric + " " + shown
				}
			}
			text += "\n"
		}
	}
	text += "\n"
	for _, t := range targets() {
		if v := r.judge(t); v.result != "" {
			text += fmt.Sprintf("%s\t%s\t%s\t%s\n", v.measurement, v.target, v.result, v.met)
		}
	}
	table := tabwriter.NewWriter(w, 2, 0, 2, ' ', 0)
	if _, err := io.WriteString(table, text); err != nil {
		return err
	}
	return table.Flush()
}
