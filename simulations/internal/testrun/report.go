package main

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"regexp"
	"slices"
	"strings"
)

const (
	module = "github.com/troupe-broker/troupe/"
	// slowSeconds is the duration from which a passing test is printed.
	slowSeconds = 10
)

// event is a line of `go test -json`.
type event struct {
	Action, Package, Test, Output string
	Elapsed                       float64
}

// report prints a line for each package, the output of failed tests, and a summary.
type report struct {
	out     io.Writer
	policy  skipPolicy
	output  map[testID][]string // of the tests and packages that have not ended
	passed  int
	failed  []string
	causes  map[string]string   // excerpts of the output, by entry of failed
	skipped map[string][]testID // by reason

	expected []string // the tests that must still pass, so that a renamed one is not left out silently
}

func newReport(out io.Writer, policy skipPolicy) *report {
	return &report{
		out: out, policy: policy,
		output: map[testID][]string{}, causes: map[string]string{}, skipped: map[string][]testID{},
	}
}

func (r *report) printf(format string, args ...any) { _, _ = fmt.Fprintf(r.out, format, args...) }

func (r *report) read(events io.Reader) error {
	decoder := json.NewDecoder(events)
	for {
		var e event
		if err := decoder.Decode(&e); errors.Is(err, io.EOF) {
			return nil
		} else if err != nil {
			return fmt.Errorf("reading the output of go test: %w", err)
		}
		r.add(e)
	}
}

func (r *report) add(e event) {
	id := testID{strings.TrimPrefix(e.Package, module), e.Test}
	switch e.Action {
	case "build-output":
		r.printf("%s", e.Output)
	case "output":
		r.output[id] = append(r.output[id], e.Output)
	case "pass", "fail", "skip":
		if e.Test == "" {
			r.endPackage(id, e)
		} else {
			r.endTest(id, e)
		}
		delete(r.output, id)
	}
}

func (r *report) endTest(id testID, e event) {
	switch e.Action {
	case "pass":
		r.passed++
		r.expected = slices.DeleteFunc(r.expected, func(name string) bool { return name == id.name })
		if e.Elapsed >= slowSeconds && !strings.Contains(id.name, "/") {
			r.printf("slow  %s %.0fs\n", id, e.Elapsed)
		}
	case "fail":
		r.fail(id)
	case "skip":
		if reason := skipReason(r.output[id]); r.policy.permits(id, reason) {
			r.skipped[reason] = append(r.skipped[reason], id)
		} else {
			r.failed = append(r.failed, fmt.Sprintf("%s: skipped, and not in %s: %s", id, allowlistFile, reason))
		}
	}
}

func (r *report) endPackage(id testID, e event) {
	switch e.Action {
	case "pass":
		if slices.ContainsFunc(r.output[id], func(line string) bool { return strings.Contains(line, "\t(cached)") }) {
			r.printf("ok    %s (cached)\n", id)
		} else {
			r.printf("ok    %s %.1fs\n", id, e.Elapsed)
		}
	case "fail":
		for running := range r.output { // a panic or a timeout ends no test
			if running.pkg == id.pkg && running != id {
				r.fail(running)
			}
		}
		r.fail(id)
	}
}

func (r *report) fail(id testID) {
	r.printf("%s", strings.Join(r.output[id], ""))
	r.failed = append(r.failed, id.String())
	r.causes[id.String()] = excerpt(r.output[id])
}

// failures lists the failed tests and packages with their causes.
func (r *report) failures() string {
	var text strings.Builder
	for _, failure := range r.failed {
		fmt.Fprintf(&text, "FAIL  %s\n%s", failure, r.causes[failure])
	}
	return text.String()
}

var logLine = regexp.MustCompile(`^\s+\S+\.go:\d+: (.+)`)

// skipReason is the first line of the last message that a test logged.
func skipReason(output []string) string {
	for _, line := range slices.Backward(output) {
		if m := logLine.FindStringSubmatch(line); m != nil {
			return m[1]
		}
	}
	return "no reason given"
}

// finish prints the skips, the failures and the summary line, which it also returns.
func (r *report) finish() string {
	skipped := 0
	for _, reason := range slices.Sorted(maps.Keys(r.skipped)) {
		r.printf("skipped: %s\n", reason)
		for _, id := range r.skipped[reason] {
			r.printf("    %s\n", id)
			skipped++
		}
	}
	for _, name := range r.expected {
		r.failed = append(r.failed, name+" did not pass")
	}
	if r.passed+len(r.failed) == 0 {
		r.failed = append(r.failed, "no test ran")
	}
	r.printf("%s", r.failures())
	summary := fmt.Sprintf("%d passed, %d failed, %d skipped", r.passed, len(r.failed), skipped)
	r.printf("%s\n", summary)
	return summary
}
