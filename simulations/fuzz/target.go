package main

import (
	"bytes"
	"context"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"sync"
)

// target is a function FuzzX of the package in a directory.
type target struct {
	Dir  string `json:"dir"`
	Name string `json:"target"`
}

func (t target) String() string { return t.Dir + " " + t.Name }

var declared = regexp.MustCompile(`(?m)^func (Fuzz\w*)\(\w+ \*testing\.F\)`)

func targetsBelow(roots []string) (out []target, err error) {
	for _, root := range roots {
		err := filepath.WalkDir(root, func(path string, _ fs.DirEntry, err error) error {
			if err != nil || !strings.HasSuffix(path, "_test.go") {
				return err
			}
			text, err := os.ReadFile(path)
			for _, m := range declared.FindAllSubmatch(text, -1) {
				out = append(out, target{filepath.Dir(path), string(m[1])})
			}
			return err
		})
		if err != nil {
			return nil, err
		}
	}
	return out, nil
}

// shop builds the test of a package when it is first wanted, and runs it.
type shop struct {
	corpus, binaries string   // absolute
	guided           []string // flags of go test

	mu    sync.Mutex        // one build at a time: two would both compile what they share
	built map[string]string // guarded by mu: binaries by directory
}

func newShop(home string, ours bool) (s *shop, err error) {
	s = &shop{guided: []string{"-fuzz", ".", "-tags=invariants"}, built: map[string]string{}}
	if ours {
		module, err := exec.Command("go", "list", "-m").Output()
		if err != nil {
			return nil, fmt.Errorf("go list -m: %w", err)
		}
		s.guided = []string{"-gcflags=" + strings.TrimSpace(string(module)) + "/...=-d=libfuzzer"}
	}
	if home, err = filepath.Abs(home); err != nil {
		return nil, err
	}
	s.corpus = filepath.Join(home, "corpus")
	if err := os.MkdirAll(s.corpus, 0o755); err != nil {
		return nil, err
	}
	s.binaries, err = os.MkdirTemp(home, "tests")
	return s, err
}

func (s *shop) close() { os.RemoveAll(s.binaries) }

func (s *shop) build(dir string) (string, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.built[dir] == "" {
		binary := filepath.Join(s.binaries, strconv.Itoa(len(s.built))+".test")
		cmd := exec.Command("go", append([]string{"test", "-c", "-vet=off", "-ldflags=-w", "-o", binary}, s.guided...)...)
		cmd.Dir = dir
		if said, err := cmd.CombinedOutput(); err != nil {
			return "", fmt.Errorf("building %s: %w\n%s", dir, err, said)
		}
		s.built[dir] = binary
	}
	return s.built[dir], nil
}

var (
	progress = regexp.MustCompile(`execs: (\d+) \(\d+/sec\)(?:, new interesting: (\d+))?`)
	// ranOut is all that Go's fuzzer says now and then when its time is over. It has no input to blame.
	ranOut = regexp.MustCompile(`(?m)^--- FAIL: \w+ \(.*\)\n\s+context deadline exceeded\nFAIL\n`)
)

// fuzz gives a target one turn. The error has what the test said. When ctx ends, so does the turn, in good order.
func (s *shop) fuzz(ctx context.Context, t target, length string) (turn, error) {
	out := turn{target: t}
	binary, err := s.build(t.Dir)
	if err != nil {
		return out, err
	}
	// Go would take up to a minute to shorten every input that is new.
	cmd := exec.CommandContext(ctx, binary, "-test.run=^$", "-test.fuzz=^"+t.Name+"$", "-test.fuzztime="+length, "-test.fuzzminimizetime=20x", "-test.parallel=1",
		"-test.fuzzcachedir="+filepath.Join(s.corpus, t.Dir))
	cmd.Dir, cmd.Cancel = t.Dir, func() error { return cmd.Process.Signal(os.Interrupt) }
	said, err := cmd.CombinedOutput()
	if p := cmd.ProcessState; p != nil {
		out.Seconds = (p.UserTime() + p.SystemTime()).Seconds() // with the worker, for which it has waited
	}
	for _, m := range progress.FindAllSubmatch(said, -1) {
		out.Inputs, _ = strconv.ParseInt(string(m[1]), 10, 64)
		out.New, _ = strconv.ParseInt(string(m[2]), 10, 64)
	}
	if err == nil || ranOut.Match(said) || ctx.Err() != nil && !bytes.Contains(said, []byte("--- FAIL")) {
		return out, nil
	}
	return out, fmt.Errorf("%s: %w\n%s", t, err, said[max(0, bytes.Index(said, []byte("--- FAIL"))):])
}
