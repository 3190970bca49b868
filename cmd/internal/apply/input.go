package apply

import (
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/troupe-broker/troupe/actors/env/bounded"
	"github.com/troupe-broker/troupe/cmd/internal/apply/internal/manifest"
	"github.com/troupe-broker/troupe/cmd/internal/shell"
	"github.com/troupe-broker/troupe/transport/admin/problem"
)

// referencedFileMax bounds a schema or a secret that a manifest names, in bytes.
const referencedFileMax = 16 << 20

func (f *flags) readManifest(a *shell.App) (*manifest.Manifest, error) {
	if len(f.files) == 0 {
		return nil, problem.Usage("-f FILE, -f DIRECTORY, or -f - for standard input", "no input")
	}
	in := input{app: a, seen: map[string]bool{}}
	for _, path := range f.files {
		if found, err := in.add(path); err != nil {
			return nil, err
		} else if !found {
			return nil, problem.Usage("", "%s has no files that end in .yaml or .yml", path)
		}
	}
	return manifest.Parse(in.files, manifest.Source{
		Getenv: a.Getenv, SecretsDir: f.secretsDir, StrimziCluster: f.strimziCluster,
		ReadFile: func(path string) ([]byte, error) { return bounded.ReadFile(path, referencedFileMax) },
	})
}

// input collects files. One that several paths lead to is read once.
type input struct {
	app   *shell.App
	files []manifest.File
	seen  map[string]bool // whether a real path is or holds a file
}

// add reads a file, or those below a directory, and reports whether there was one.
func (in *input) add(path string) (found bool, _ error) {
	key := path
	if path != "-" {
		if absolute, err := filepath.Abs(path); err == nil {
			key = absolute
		}
		if real, err := filepath.EvalSymlinks(key); err == nil { // a pipe has none
			key = real
		}
	}
	if found, seen := in.seen[key]; seen {
		return found, nil
	}
	in.seen[key] = false
	if path == "-" || !isDir(path) {
		data, err := in.app.FileOrInput(path)
		in.files = append(in.files, manifest.File{Name: shell.InputName(path), Dir: filepath.Dir(path), Data: data})
		in.seen[key] = true
		return true, err
	}
	entries, err := os.ReadDir(path)
	if err != nil {
		return false, err
	}
	for _, e := range entries {
		child := filepath.Join(path, e.Name())
		isYAML := slices.Contains([]string{".yaml", ".yml"}, strings.ToLower(filepath.Ext(child)))
		if _, broken := os.Stat(child); strings.HasPrefix(e.Name(), ".") { // .git, and ..data of a mounted ConfigMap
			continue
		} else if broken != nil { // it may have led to manifests, which --prune would miss
			return false, broken
		} else if !isYAML && !isDir(child) {
			continue
		}
		below, err := in.add(child)
		if err != nil {
			return false, err
		}
		in.seen[key] = in.seen[key] || below
	}
	return in.seen[key], nil
}

func isDir(path string) bool {
	info, err := os.Stat(path)
	return err == nil && info.IsDir()
}
