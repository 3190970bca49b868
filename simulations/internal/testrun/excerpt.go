package main

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
)

const (
	excerptLines = 4
	excerptWidth = 200
)

var (
	crashLine = regexp.MustCompile(`^(panic: |fatal error: |WARNING: DATA RACE)`)
	ownFrame  = regexp.MustCompile(`^\s+` + regexp.QuoteMeta(module) + `\S+\.go:\d+`)
)

// excerpt returns a few indented lines that say why a test failed: a crash with its first frames, or else the first
// and last messages.
func excerpt(output []string) string {
	lines := matching(output, logLine)
	if crash := slices.IndexFunc(output, crashLine.MatchString); crash >= 0 {
		lines = append([]string{output[crash]}, matching(output[crash:], ownFrame)...)
		lines = lines[:min(len(lines), excerptLines)]
	}
	if len(lines) > excerptLines {
		lines = slices.Delete(lines, excerptLines/2, len(lines)-excerptLines/2)
	}
	var text strings.Builder
	for _, line := range lines {
		fmt.Fprintf(&text, "      %.*s\n", excerptWidth, strings.TrimSpace(line))
	}
	return text.String()
}

func matching(lines []string, pattern *regexp.Regexp) []string {
	return slices.DeleteFunc(slices.Clone(lines), func(line string) bool { return !pattern.MatchString(line) })
}
