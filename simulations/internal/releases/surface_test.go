package releases

import (
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/troupe-broker/troupe/actors/connect/worker"
)

const (
	surfaceFile   = "testdata/surface.txt"
	surfaceHeader = "# Recorded from the latest release. See ../doc.go.\n"
)

// facts is a set of lines of the recorded list.
type facts map[string]bool

func (f facts) add(words ...string) {
	f[strings.Join(strings.Fields(strings.Join(words, " ")), " ")] = true
}

// under returns the rest of each line that starts with prefix, sorted.
func (f facts) under(prefix string) (out []string) {
	for line := range f {
		if rest, ok := strings.CutPrefix(line, prefix); ok {
			out = append(out, rest)
		}
	}
	slices.Sort(out)
	return out
}

func TestSurface(t *testing.T) {
	t.Parallel()
	promised, listed := readPromise(t), facts{}
	for _, line := range lines(readFile(t, surfaceFile)) {
		listed.add(line)
	}
	found := surface(t, current(t), listed)
	for _, s := range worker.Settings {
		found.add("setting worker", s.Name, string(s.Type))
	}
	found.addHTTPAPI(t)
	for _, fact := range listed.under("") {
		if !found[fact] && promised.covers(factName(fact)) {
			t.Errorf("the manual of %s shows this, but it is removed or changed: %s", latest, fact)
		}
	}
	if os.Getenv("TROUPE_RECORD") == "1" && !t.Failed() {
		check(t, os.WriteFile(surfaceFile, []byte(surfaceHeader+strings.Join(found.under(""), "\n")+"\n"), 0o644))
	}
}

// factName returns the word by which the manual would show a fact.
func factName(fact string) string {
	words := strings.Fields(fact)
	switch words[0] {
	case "metric", "declared-metric", "list-flag", "plugin", "worker-key":
		return words[1]
	case "setting":
		return words[2]
	case "command", "json":
		return words[len(words)-1]
	case "flag":
		return words[slices.IndexFunc(words, func(word string) bool { return strings.HasPrefix(word, "--") })]
	}
	name := words[0]
	for _, word := range words {
		if parts := pathPart.FindAllString(word, -1); strings.ContainsAny(word[:1], "./?") && parts != nil {
			name = parts[len(parts)-1] // of a route, a query parameter or a JSON field
		}
	}
	return name
}

var pathPart = regexp.MustCompile(`\w[\w-]*`)

func TestFactName(t *testing.T) {
	for fact, want := range map[string]string{
		"flag troupe demo --port integer":                       "--port",
		"setting broker log.dirs LIST":                          "log.dirs",
		"api DELETE /groups/{} ?dry_run boolean":                "dry_run",
		"route broker DELETE /debug/log-level":                  "log-level",
		"output troupe consume .control.producer_epoch integer": "producer_epoch",
	} {
		if got := factName(fact); got != want {
			t.Errorf("%s: got %q, want %q", fact, got, want)
		}
	}
}

// surface derives the facts of a version. Known facts tell it what to probe besides what it can discover.
func surface(t *testing.T, v version, known facts) facts {
	found := facts{}
	literals := found.addSource(t, v.source)
	for _, key := range known.under("worker-key ") {
		if literals[key] {
			found.add("worker-key", key)
		}
	}
	if !t.Run("servers", func(t *testing.T) { found.addServers(t, v, known, literals) }) {
		t.FailNow()
	}
	cli := commandLine{version: v, t: t, known: known, found: found, types: map[string]string{}}
	cli.walk("", "")
	docs := run(t, v.command(t.Context(), "config docs -o json"))
	for _, s := range decode[[]struct{ Scope, Key, Type, Effect string }](t, docs) {
		found.add("setting", s.Scope, s.Key, s.Type)
		if s.Effect == "enforced" {
			found.add("setting", s.Scope, s.Key, s.Effect)
		}
	}
	return found
}
