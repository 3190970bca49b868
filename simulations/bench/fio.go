package main

import (
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"slices"
	"time"

	"golang.org/x/sys/unix"
)

const fioLabel = "fio"

// fioModes both write durably: 1 MiB blocks with a flush after every 8 MiB, through the page cache or past it.
var fioModes = map[string][]string{
	"buffered MB/s": {"--direct=0"},
	"direct MB/s":   {"--direct=1"},
}

func requireFio() error {
	if _, err := exec.LookPath("fio"); err != nil {
		return fmt.Errorf("the disk's limit is measured with fio: install it, or omit it with -subjects: %w", err)
	}
	return nil
}

// bestOfFio measures eight writers of new files in each mode. MB/s is the better result.
func bestOfFio(dir string, span time.Duration) (sample, error) {
	s := sample{}
	for metric, mode := range fioModes {
		rate, err := runFio(dir, span, mode)
		if err != nil {
			return nil, err
		}
		s[metric], s["MB/s"] = rate, max(s["MB/s"], rate)
	}
	return s, nil
}

// runFio returns MB/s, including the time for the last flush. The size is more than a job writes, so that it never
// overwrites; the files are not preallocated.
func runFio(dir string, span time.Duration, mode []string) (float64, error) {
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return 0, err
	}
	defer func() { _ = os.RemoveAll(dir); unix.Sync() }()
	fio := exec.Command("fio", slices.Concat([]string{
		"--name=limit", "--numjobs=8", "--thread", "--rw=write", "--bs=1M", "--size=16G", "--ioengine=psync",
		"--fallocate=none", "--create_on_open=1", "--fdatasync=8", "--end_fsync=1", "--group_reporting",
		"--output-format=json", fmt.Sprintf("--runtime=%dms", span.Milliseconds()),
	}, mode)...)
	fio.Dir, fio.Stderr = dir, os.Stderr
	out, err := fio.Output()
	if err != nil {
		return 0, fmt.Errorf("running fio: %w", err)
	}
	var result struct {
		Jobs []struct {
			Write struct {
				BytesPerSecond float64 `json:"bw_bytes"`
			}
		}
	}
	if err := json.Unmarshal(out, &result); err != nil {
		return 0, fmt.Errorf("reading fio's output: %w", err)
	}
	if len(result.Jobs) != 1 || result.Jobs[0].Write.BytesPerSecond == 0 {
		return 0, errors.New("fio reports no writes")
	}
	return result.Jobs[0].Write.BytesPerSecond / 1e6, nil
}
