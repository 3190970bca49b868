package main

import (
	"slices"
	"strings"
)

// deferredMark ends the reason of a skip that leaves a test to the full level.
const deferredMark = "run by make test-long"

// testID names a test or subtest. pkg is relative to the module.
type testID struct{ pkg, name string }

func (id testID) String() string { return strings.TrimSpace(id.pkg + " " + id.name) }

// within reports whether id is parent or one of its subtests.
func (id testID) within(parent testID) bool {
	return id.pkg == parent.pkg && strings.HasPrefix(id.name+"/", parent.name+"/")
}

// skipPolicy decides which skips fail a run.
type skipPolicy struct {
	strict  bool
	allowed []testID
	full    bool // the tests may use more than Go
}

func (p skipPolicy) permits(id testID, reason string) bool {
	return !p.strict || slices.ContainsFunc(p.allowed, id.within) ||
		!p.full && strings.HasSuffix(reason, deferredMark)
}

// parseAllowlist reads lines of a package and its tests. A comment begins with #.
func parseAllowlist(text string) (out []testID) {
	for line := range strings.Lines(text) {
		line, _, _ = strings.Cut(line, "#")
		fields := strings.Fields(line)
		for i := 1; i < len(fields); i++ {
			out = append(out, testID{fields[0], fields[i]})
		}
	}
	return out
}
