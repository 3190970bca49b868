// Command testrun runs `go test` and reports what was skipped and why. Run it in the root of the repository:
//
//	testrun [-full] [-only 'TEST...'] [-totals FILE] -- [flags of go test] [packages]
//
// With -full the tests may use more than Go (see package need). With CI=true a skip fails the run, unless
// .ci/allowed-skips lists the test.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"slices"
	"strings"

	"github.com/troupe-broker/troupe/simulations/internal/need"
)

const allowlistFile = ".ci/allowed-skips"

func main() {
	full := flag.Bool("full", false, "let the tests download and run Java programs")
	only := flag.String("only", "", "run only these `tests`, separated by spaces, and fail unless each of them passes")
	totals := flag.String("totals", "", "append the failures and the summary line to this `file`")
	flag.Parse()
	failed, err := run(*full, strings.Fields(*only), *totals, flag.Args())
	if err != nil {
		fmt.Fprintln(os.Stderr, "testrun:", err)
	}
	if failed || err != nil {
		os.Exit(1)
	}
}

func run(full bool, only []string, totals string, args []string) (failed bool, err error) {
	allowlist, err := os.ReadFile(allowlistFile)
	if err != nil {
		return false, err
	}
	policy := skipPolicy{strict: os.Getenv("CI") == "true", full: full, allowed: parseAllowlist(string(allowlist))}
	level := ""
	if full {
		if err := need.Download(context.Background()); err != nil {
			return false, err
		}
		level = need.Full
	}
	r := newReport(os.Stdout, policy)
	if len(only) > 0 {
		r.expected = slices.Clone(only)
		args = append([]string{"-run", "^(" + strings.Join(only, "|") + ")$"}, args...)
	}
	if err := goTest(r, level, args); err != nil {
		return false, err
	}
	summary := r.finish()
	if totals != "" {
		err = appendLine(totals, r.failures()+summary)
	}
	return len(r.failed) > 0, err
}

func goTest(r *report, level string, args []string) error {
	cmd := exec.Command("go", append([]string{"test", "-json"}, args...)...)
	cmd.Env, cmd.Stderr = append(os.Environ(), need.LevelVariable+"="+level), os.Stderr
	if slices.Contains(args, "-race") {
		cmd.Env = append(cmd.Env, "CGO_ENABLED=1") // the race detector needs it
	}
	events, err := cmd.StdoutPipe()
	if err != nil {
		return err
	}
	if err := cmd.Start(); err != nil {
		return err
	}
	if err := r.read(events); err != nil {
		return errors.Join(err, cmd.Process.Kill())
	}
	if err := cmd.Wait(); err != nil && len(r.failed) == 0 {
		return fmt.Errorf("go test: %w", err)
	}
	return nil
}

func appendLine(name, line string) error {
	f, err := os.OpenFile(name, os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o644)
	if err != nil {
		return err
	}
	_, err = fmt.Fprintln(f, line)
	return errors.Join(err, f.Close())
}
