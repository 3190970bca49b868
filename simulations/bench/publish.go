package main

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
)

const resultsFile, summaryFile = "bench.json", "summary.svg"

// resume takes over the results in dir, for a run that repeats some rows. It refuses results from anywhere else:
// figures of different builds, hosts or boots cannot be compared.
func (r *report) resume(dir string) error {
	raw, err := os.ReadFile(filepath.Join(dir, resultsFile))
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	} else if err != nil {
		return err
	}
	earlier := newReport(origin{})
	if err := json.Unmarshal(raw, earlier); err != nil {
		return fmt.Errorf("reading %s in %s: %w", resultsFile, dir, err)
	}
	if earlier.origin != r.origin {
		return fmt.Errorf("%s holds another run, so selected rows cannot be added: run all rows, or use another -out"+
			"\n  there: %+v\n  here:  %+v", dir, earlier.origin, r.origin)
	}
	*r = *earlier
	return nil
}

// finishRow records the outcome of a row.
func (r *report) finishRow(name string, seconds float64, failed bool) {
	r.Seconds += seconds
	r.Failed = slices.DeleteFunc(r.Failed, func(row string) bool { return row == name })
	if failed {
		r.Failed = append(r.Failed, name)
	}
}

// write replaces the results, the page and the charts in dir.
func (r *report) write(dir string) error {
	raw, err := json.Marshal(r)
	if err != nil {
		return err
	}
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return err
	}
	entries, err := os.ReadDir(dir)
	for _, e := range entries {
		if filepath.Ext(e.Name()) == ".svg" {
			err = errors.Join(err, os.Remove(filepath.Join(dir, e.Name())))
		}
	}
	files := map[string]string{resultsFile: string(raw) + "\n", "README.md": r.page(), summaryFile: r.summary()}
	for name, text := range files {
		err = errors.Join(err, os.WriteFile(filepath.Join(dir, name), []byte(text), 0o644))
	}
	return err
}
