package releases

import (
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

func TestGoAPI(t *testing.T) {
	t.Parallel()
	released := release(t, latest).source
	promised := readPromise(t)
	for _, change := range apiChanges(t, released, current(t).source, supportedPackages(t, released)...) {
		if promised.covers(changedName(change)...) {
			t.Errorf("incompatible with the manual of %s: %s", latest, change)
		}
	}
}

var packagePath = regexp.MustCompile("`([a-z/]+)`")

// supportedPackages returns the first column of the manual's table of supported packages.
func supportedPackages(t *testing.T, root string) (out []string) {
	_, section, _ := strings.Cut(readFile(t, filepath.Join(root, "docs/go-api.md")), "## Supported packages")
	section, _, _ = strings.Cut(section, "\n#")
	for _, line := range lines(section) {
		if row, ok := strings.CutPrefix(line, "|"); ok {
			cell, _, _ := strings.Cut(row, "|")
			for _, m := range packagePath.FindAllStringSubmatch(cell, -1) {
				out = append(out, "./"+m[1])
			}
		}
	}
	if len(out) == 0 {
		t.Fatal("docs/go-api.md lists no supported packages")
	}
	return out
}

// apiChanges returns the incompatible changes between the packages of the modules in two directories.
func apiChanges(t *testing.T, old, now string, packages ...string) []string {
	apidiff := exec.Command(variable(t, "APIDIFF"), append([]string{old, now}, packages...)...)
	return lines(run(t, apidiff)) // it exits with 0 even if it finds a break
}

var exportedName = regexp.MustCompile(`\b[A-Z]\w*`)

// changedName returns the declaration that a line of apidiff is about, and its field or method if it has one.
func changedName(change string) []string {
	subject, _, _ := strings.Cut(change, ": ")
	subject, _, _ = strings.Cut(subject, ", method set of")
	if names := exportedName.FindAllString(subject, -1); names != nil {
		return names
	}
	return []string{path.Base(subject)} // a whole package
}

func TestChangedName(t *testing.T) {
	for change, want := range map[string]string{
		"- ./a.Max: value changed from Two to Three":     "Max",
		"- ./a/b.(*T).Method: removed":                   "T Method",
		"- ./a.T.Method, method set of *Outer: removed":  "T Method",
		"- package example.com/m/actors/client: removed": "client",
	} {
		if got := strings.Join(changedName(change), " "); got != want {
			t.Errorf("%s: got %q, want %q", change, got, want)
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
				got := strings.Join(apiChanges(t, writeModule(t, old, "", ""), now, "./..."), "\n")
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
	if got := apiChanges(t, old, writeModule(t, files, "internal/v", "internal/w/v"), "./..."); len(got) != 0 {
		t.Errorf("a moved type: got %q", got)
	}
	if got := apiChanges(t, old, writeModule(t, files, "v.U", "v.Other"), "./..."); len(got) != 1 {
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
