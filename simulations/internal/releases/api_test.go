package releases

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

func TestGoAPI(t *testing.T) {
	t.Parallel()
	changes := apiChanges(t, release(t, latest).source, current(t).source)
	for _, problem := range apiProblems(changes, lines(readFile(t, "testdata/changed-constants.txt"))) {
		t.Error(problem)
	}
}

// apiChanges returns the incompatible changes between the modules in two directories.
func apiChanges(t *testing.T, old, now string) []string {
	return lines(run(t, exec.Command(variable(t, "APIDIFF"), old, now))) // it exits with 0 even if it finds a break
}

var changedConstant = regexp.MustCompile(`^- \S+: value changed from .+ to .+$`)

func apiProblems(changes, allowed []string) (out []string) {
	for _, line := range allowed {
		if !changedConstant.MatchString(line) {
			out = append(out, "only a changed constant value may be allowlisted: "+line)
		} else if !slices.Contains(changes, line) {
			out = append(out, "allowlisted, but not reported by apidiff: "+line)
		}
	}
	for _, line := range changes {
		if !slices.Contains(allowed, line) {
			out = append(out, "incompatible with "+latest+": "+line)
		}
	}
	return out
}

func TestOnlyConstantValuesCanBeAllowlisted(t *testing.T) {
	value, removal := []string{"- ./a.Max: value changed from 2 to 3"}, []string{"- ./a.Max: removed"}
	for _, c := range []struct {
		changes, allowed []string
		problems         int
	}{{value, value, 0}, {value, nil, 1}, {nil, value, 1}, {removal, nil, 1}, {removal, removal, 1}} {
		if got := apiProblems(c.changes, c.allowed); len(got) != c.problems {
			t.Errorf("%+v: got %q", c, got)
		}
	}
}

func TestMovedTypesAreStillCompared(t *testing.T) {
	t.Parallel()
	const declared = `
type T struct{ Field int; Next *U }
type U struct{ Field int }
func (T) Value() {}
func (*T) Pointer(U) {}
`
	released := map[string]string{
		"a/a.go": "package a" + declared,
		"b/b.go": `package b; import "m/a"; func Use(map[string]*a.T) {}`,
	}
	moved := map[string]string{
		"a/a.go":            `package a; import "m/a/internal/v"; type T = v.T; type U = v.U`,
		"a/internal/v/v.go": "package v" + declared + "type Other struct{ Field int }",
		"b/b.go":            released["b/b.go"],
	}
	for _, c := range []struct{ name, from, to, want string }{
		{name: "only moved"},
		{"field added", "Next *U", "Next *U; More int", ""},
		{"field removed", "Field int; ", "", "./a.T.Field: removed"},
		{"field changed", "Field int; ", "Field int64; ", "./a.T.Field: changed"},
		{"field of a similar type", "Next *U", "Next *Other", "./a.T.Next: changed"},
		{"method removed", "func (T) Value() {}", "", "a.T.Value: removed"},
		{"method changed", "Pointer(U)", "Pointer(*U)", "Pointer: changed"},
		{"not comparable", "Next *U", "Next *U; more []int", "./a.T: old is comparable"},
		{"alias removed", "; type U = v.U", "", "./a.U: removed"},
		{"alias of another type", "U = v.U", "U = v.Other", "./a.T.Next: changed"},
		{"signature in another package", "*a.T", "*a.U", "./b.Use: changed"},
	} {
		t.Run(c.name, func(t *testing.T) {
			now := writeModule(t, moved, c.from, c.to)
			for i, old := range []map[string]string{released, moved} { // the next release has the aliases
				got := strings.Join(apiChanges(t, writeModule(t, old, "", ""), now), "\n")
				if (got == "") != (c.want == "") || !strings.Contains(got, c.want) {
					t.Errorf("release %d: got %q, want %q", i, got, c.want)
				}
			}
		})
	}
}

func TestInternalTypesMayMove(t *testing.T) {
	t.Parallel()
	const declared = "package v; type U struct{}; type Other struct{}"
	files := map[string]string{
		"a/a.go":              `package a; import "m/a/internal/v"; type T struct{ Field []v.U }`,
		"a/internal/v/v.go":   declared,
		"a/internal/w/v/v.go": declared,
	}
	old := writeModule(t, files, "", "")
	if got := apiChanges(t, old, writeModule(t, files, "internal/v", "internal/w/v")); len(got) != 0 {
		t.Errorf("a moved type: got %q", got)
	}
	if got := apiChanges(t, old, writeModule(t, files, "v.U", "v.Other")); len(got) != 1 {
		t.Errorf("another type: got %q", got)
	}
}

// writeModule returns the directory of a module m with these files, after one replacement in each.
func writeModule(t *testing.T, files map[string]string, from, to string) string {
	dir := t.TempDir()
	check(t, os.WriteFile(filepath.Join(dir, "go.mod"), []byte("module m\ngo 1.24\n"), 0o644))
	for name, text := range files {
		name = filepath.Join(dir, name)
		check(t, os.MkdirAll(filepath.Dir(name), 0o755))
		check(t, os.WriteFile(name, []byte(strings.Replace(text, from, to, 1)), 0o644))
	}
	return dir
}
