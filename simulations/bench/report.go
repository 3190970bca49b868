package main

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"math"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"text/tabwriter"
)

// sample is one measurement: metric → value.
type sample map[string]float64

// report collects samples by row and subject and writes them as data and as pictures.
type report struct {
	Commit  string `json:"-"`
	Machine string `json:"machine"`
	Peer    string `json:"peer"`
	// Sync and SyncBusy are those of syncLatency.
	Sync     [2]float64                     `json:"fdatasync_4k_p50_p99_ms"`
	SyncBusy [2]float64                     `json:"fdatasync_4k_busy_core_p50_p99_ms"`
	Rows     map[string]map[string][]sample `json:"rows"`
	Order    []string                       `json:"order"`
	// Commits say by row what was measured, Notes what else there is to know.
	Commits map[string]string                  `json:"commits"`
	Notes   map[string]string                  `json:"notes"`
	WarmUps map[string]map[string]warmUpResult `json:"warm_ups,omitempty"`
	// Runs describes the host and build behind a value of Commits. It is written by hand in bench.json.
	Runs map[string]string `json:"runs,omitempty"`
}

func newReport(peer string) *report {
	return &report{Commit: commit(), Machine: machine(), Peer: peer, Rows: map[string]map[string][]sample{}, Commits: map[string]string{}, Notes: map[string]string{}}
}

func (r *report) add(row, subject string, s sample) {
	if r.Rows[row] == nil {
		r.Rows[row] = map[string][]sample{}
		r.Order, r.Commits[row] = append(r.Order, row), r.Commit
	}
	for metric, v := range s {
		s[metric] = math.Round(v*1000) / 1000
	}
	r.Rows[row][subject] = append(r.Rows[row][subject], s)
}

func (r *report) addWarmUp(row, subject string, w warmUpResult) {
	if r.WarmUps == nil {
		r.WarmUps = map[string]map[string]warmUpResult{}
	}
	if r.WarmUps[row] == nil {
		r.WarmUps[row] = map[string]warmUpResult{}
	}
	r.WarmUps[row][subject] = w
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
	slices.Sort(values)
	return quantile(values, 0.5), values[0], values[len(values)-1], true
}

// quantile of values; sorts them.
func quantile(values []float64, q float64) float64 {
	slices.Sort(values)
	return values[min(len(values)-1, int(q*float64(len(values))))]
}

// metrics come first in a row, in this order; whatever else a row has follows by name.
var metrics = []string{"MB/s", "of limit", "M records/s", "M records/CPU s", "per s", "CPU s/GB", "CPU us each", "p50 ms", "p99 ms", "p999 ms", "writes ms", "start ms",
	"made ms", "after kill -9 ms", "RSS MB", "more RSS MB", "idle CPU %", "stolen %"}

// metricsOf are the metrics of a row as they are shown.
func metricsOf(row map[string][]sample) (out []string) {
	has := map[string]bool{}
	for _, samples := range row {
		for _, s := range samples {
			for m := range s {
				has[m] = true
			}
		}
	}
	for _, m := range metrics {
		if has[m] {
			out = append(out, m)
			delete(has, m)
		}
	}
	return append(out, slices.Sorted(maps.Keys(has))...)
}

// print writes the medians as a table, with (low–high) where rounds differ.
func (r *report) print(w io.Writer) {
	fmt.Fprintf(w, "commit %s on %s, peer %s; medians (lowest–highest round)\n", r.Commit, r.Machine, r.Peer)
	fmt.Fprintf(w, "one writer that syncs 4 KiB at a time: p50 %.2f p99 %.2f ms; beside a busy core: p50 %.2f p99 %.2f ms\n", r.Sync[0], r.Sync[1], r.SyncBusy[0], r.SyncBusy[1])
	for _, row := range r.Order {
		fmt.Fprintf(w, "\n%s\n", row)
		t := tabwriter.NewWriter(w, 2, 0, 2, ' ', 0)
		for _, subject := range subjectsOf(r.Rows[row]) {
			fmt.Fprintf(t, "  %s", subject)
			for _, m := range metricsOf(r.Rows[row]) {
				if mid, low, high, ok := median(r.Rows[row][subject], m); ok {
					fmt.Fprintf(t, "\t%s %.3g (%.3g–%.3g)", m, mid, low, high)
				}
			}
			fmt.Fprintln(t)
		}
		t.Flush()
	}
}

func subjectsOf(row map[string][]sample) []string {
	var out []string
	for s := range row {
		out = append(out, s)
	}
	slices.Sort(out)
	return out
}

// write stores bench.json, a picture of every row and the page in dir. Rows that an earlier run on this machine left there stay, unless they were measured again.
func (r *report) write(dir string) error {
	all := newReport("")
	if raw, err := os.ReadFile(filepath.Join(dir, "bench.json")); err != nil || json.Unmarshal(raw, all) != nil || all.Machine != r.Machine {
		all = newReport(r.Peer)
	}
	for _, row := range r.Order {
		if all.Rows[row] == nil {
			all.Order = append(all.Order, row)
		}
		all.Rows[row], all.Commits[row], all.Sync, all.SyncBusy = r.Rows[row], r.Commit, r.Sync, r.SyncBusy
	}
	maps.Copy(all.Notes, r.Notes)
	raw, err := json.Marshal(all)
	if err != nil {
		return err
	}
	files := map[string]string{"bench.json": string(raw) + "\n", "README.md": all.page(), "summary.svg": all.summary()}
	for _, row := range all.Order {
		files[fileOf(row)] = all.svg(row)
	}
	err = os.MkdirAll(dir, 0o755)
	for name, text := range files {
		err = errors.Join(err, os.WriteFile(filepath.Join(dir, name), []byte(text), 0o644))
	}
	return err
}

// fileOf is the name of a row's picture.
func fileOf(row string) string {
	words := strings.FieldsFunc(strings.ToLower(strings.ReplaceAll(row, ",000", "000")), func(c rune) bool { return (c < 'a' || c > 'z') && (c < '0' || c > '9') })
	return strings.Join(words, "-") + ".svg"
}

func commit() string {
	out, err := exec.Command("git", "describe", "--always", "--dirty", "--abbrev=12").Output()
	if err != nil {
		return "unknown"
	}
	return strings.TrimSpace(string(out))
}

func machine() string {
	model := "unknown CPU"
	if raw, err := os.ReadFile("/proc/cpuinfo"); err == nil {
		for _, line := range strings.Split(string(raw), "\n") {
			if k, v, ok := strings.Cut(line, ":"); ok && strings.TrimSpace(k) == "model name" {
				model = strings.TrimSpace(v)
				break
			}
		}
	}
	return fmt.Sprintf("%d × %s, %s/%s, %s", runtime.NumCPU(), model, runtime.GOOS, runtime.GOARCH, runtime.Version())
}
