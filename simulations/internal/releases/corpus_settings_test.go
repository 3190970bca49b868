package releases

import (
	"bytes"
	"encoding/json"
	"io/fs"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// setting is an input of testdata/settings.
type setting struct{ Scope, Key, Value string }

// assignment matches key=value in a manual or a command line, and "key": "value" or "key", "value" in a test.
var assignment = regexp.MustCompile("([a-z][a-z0-9]*(?:\\.[a-z0-9]+)+)(?:=([^\\s\"'`]*)|\"[:,] +\"([^\"\\\\]*)\")")

// A release decides which of the values in its tests and manual it accepts. Today's code must accept those too.
func TestCorpusSettings(t *testing.T) {
	t.Parallel()
	corrections := lines(readFile(t, "testdata/corrected-settings.txt"))
	refused := map[string]bool{}
	for _, commit := range commitsFrom(level2) {
		older := release(t, commit)
		settings, accepted := older.sampleSettings(t), 0
		before, now := older.validateSettings(t, settings), current(t).validateSettings(t, settings)
		for i, s := range settings {
			if before[i] != "" {
				continue
			}
			accepted++
			refused[s.Key] = refused[s.Key] || now[i] != ""
			if now[i] != "" && !slices.Contains(corrections, s.Key) {
				t.Errorf("%s accepts the %s setting %s=%s; now: %s", commit, s.Scope, s.Key, s.Value, now[i])
			}
		}
		requireSize(t, "settings of "+commit, accepted, 1000)
	}
	for _, key := range corrections {
		if !refused[key] {
			t.Errorf("%s is listed as corrected, but no value is refused", key)
		}
	}
}

// requireSize fails if so few inputs were found that their extraction must be broken.
func requireSize(t *testing.T, what string, found, least int) {
	t.Helper()
	t.Logf("%s: %d", what, found)
	if found < least {
		t.Errorf("found %d %s, want at least %d", found, what, least)
	}
}

// sampleSettings returns each setting with its default, the usual values of its type, and those that the source names.
func (v version) sampleSettings(t *testing.T) (out []setting) {
	named := v.assignedValues(t)
	docs := run(t, v.command(t.Context(), "config docs -o json"))
	for _, s := range decode[[]struct{ Scope, Key, Type, Default string }](t, docs) {
		values := append(named[s.Key].under(""), s.Default)
		switch s.Type {
		case "BOOLEAN":
			values = append(values, "true", "false")
		case "SHORT", "INT", "LONG":
			values = append(values, "-1", "0", "1", "2147483647")
		default:
			values = append(values, "com.example.Name")
		}
		slices.Sort(values)
		for _, value := range slices.Compact(values) {
			out = append(out, setting{s.Scope, s.Key, value})
		}
	}
	return out
}

// assignedValues returns the values that the tests, the manual and the packaged files give to each key.
func (v version) assignedValues(t *testing.T) map[string]facts {
	files := regexp.MustCompile(`(_test\.go|\.md|\.properties|\.yaml)$`)
	values := map[string]facts{}
	check(t, filepath.WalkDir(v.source, func(name string, _ fs.DirEntry, err error) error {
		if err != nil || !files.MatchString(name) {
			return err
		}
		for line := range strings.Lines(readFile(t, name)) {
			if strings.HasSuffix(name, ".go") && !strings.ContainsAny(line, "\"`") {
				continue
			}
			for _, m := range assignment.FindAllStringSubmatch(line, -1) {
				if values[m[1]] == nil {
					values[m[1]] = facts{}
				}
				values[m[1]].add(m[2] + m[3])
			}
		}
		return nil
	}))
	return values
}

func (v version) validateSettings(t *testing.T, settings []setting) []string {
	input, err := json.Marshal(settings)
	check(t, err)
	cmd := exec.Command(v.program(t, "settings"))
	cmd.Stdin = bytes.NewReader(input)
	return decode[[]string](t, run(t, cmd))
}
