package releases

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"testing"
)

const (
	latest      = "0.5.0"
	latestLevel = 5
)

// version is a release or the current tree.
type version struct{ binary, source string }

const currentSource = "../../.."

func current(t *testing.T) version { return version{variable(t, "TEST_BINARY"), currentSource} }

func release(t *testing.T, number string) version {
	dir := filepath.Join(variable(t, "TROUPE_RELEASES"), number)
	return version{filepath.Join(dir, "troupe"), filepath.Join(dir, "src")}
}

func variable(t *testing.T, name string) string {
	value := os.Getenv(name)
	if value == "" {
		t.Skip("run by make compat")
	}
	return value
}

var (
	scratch string   // a directory that all tests share
	builds  sync.Map // source directory and program name to a function that builds the program once
)

func TestMain(m *testing.M) {
	var err error
	if scratch, err = os.MkdirTemp("", "releases-"); err != nil {
		panic(err)
	}
	defer func() { _ = os.RemoveAll(scratch) }()
	m.Run()
}

// program returns the binary of a directory in testdata, built against the source of v.
func (v version) program(t *testing.T, name string) string {
	binary, err := v.build(name)
	check(t, err)
	return binary
}

func (v version) build(name string) (string, error) {
	build, _ := builds.LoadOrStore([2]string{v.source, name}, sync.OnceValues(func() (string, error) {
		text, err := os.ReadFile(filepath.Join("testdata", name, "main.go"))
		if err != nil {
			return "", err
		}
		if v.source != currentSource { // the constructor that every release has
			text = bytes.ReplaceAll(text, []byte("streams.NewBuilder("), []byte("streams.New("))
		}
		dir, err := os.MkdirTemp(scratch, "")
		if err != nil {
			return "", err
		}
		main := filepath.Join(dir, "main.go")
		if err := os.WriteFile(main, text, 0o644); err != nil {
			return "", err
		}
		binary := filepath.Join(dir, name)
		cmd := exec.Command("go", "build", "-C", v.source, "-ldflags=-s", "-o", binary)
		if v.source != currentSource { // the flags of the Makefile, so that the release's packages are in the cache
			cmd.Args = append(cmd.Args, "-gcflags=./...=-l -dwarf=false")
		}
		cmd.Args = append(cmd.Args, main)
		_, err = output(cmd)
		return binary, err
	}))
	return build.(func() (string, error))()
}

// command prepares a run of the binary. Arguments are separated by spaces.
func (v version) command(ctx context.Context, line string) *exec.Cmd {
	cmd := exec.CommandContext(ctx, v.binary, strings.Fields(line)...)
	cmd.Env = environment()
	return cmd
}

// environment hides the user's profiles, and TROUPE_ variables, which a broker reads as settings.
func environment() []string { return []string{"HOME=" + scratch} }

// output returns the standard output of cmd. An error includes its standard error.
func output(cmd *exec.Cmd) (string, error) {
	out, err := cmd.Output()
	if exit, ok := errors.AsType[*exec.ExitError](err); ok {
		err = fmt.Errorf("%s: %w\n%s", cmd, err, exit.Stderr)
	}
	return string(out), err
}

func run(t *testing.T, cmd *exec.Cmd) string {
	t.Helper()
	out, err := output(cmd)
	check(t, err)
	return out
}

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func readFile(t *testing.T, name string) string {
	t.Helper()
	text, err := os.ReadFile(name)
	check(t, err)
	return string(text)
}

// lines returns the lines of text that are neither empty nor comments.
func lines(text string) (out []string) {
	for line := range strings.Lines(text) {
		if line = strings.TrimSpace(line); line != "" && line[0] != '#' {
			out = append(out, line)
		}
	}
	return out
}
