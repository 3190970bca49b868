package main

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"regexp"
	"strings"
	"sync"
	"time"
)

// script is commands.sh, which has what the operator and the faults have done.
type script struct {
	mu   sync.Mutex
	file *os.File
}

func (s *script) line(format string, args ...any) {
	s.mu.Lock()
	defer s.mu.Unlock()
	_, _ = fmt.Fprintf(s.file, format+"\n", args...)
}

var plainWord = regexp.MustCompile(`^[\w./:=,@+-]+$`)

func quoted(args []string) string {
	var words []string
	for _, arg := range args {
		if !plainWord.MatchString(arg) {
			arg = "'" + strings.ReplaceAll(arg, "'", `'\''`) + "'"
		}
		words = append(words, arg)
	}
	return strings.Join(words, " ")
}

func shellName(name string) string { return strings.ReplaceAll(name, "-", "_") }

// write replaces a file in the run's directory.
func (w *world) write(name, content string) {
	w.script.line("cat >%s <<'EOF'\n%s\nEOF", name, strings.TrimSuffix(content, "\n"))
	w.must(os.WriteFile(w.path(name+".new"), []byte(content), 0o600))
	w.must(os.Rename(w.path(name+".new"), w.path(name)))
}

// shell runs a line of the script. Everything that touches a node's disk does so here, since a thread of this process
// that waits for the disk, which this process serves, could not be killed.
func (w *world) shell(format string, args ...any) {
	line := fmt.Sprintf(format, args...)
	w.script.line("%s", line)
	cmd := exec.CommandContext(w.ctx, "sh", "-ec", line)
	cmd.Dir = w.dir
	if out, err := cmd.CombinedOutput(); err != nil {
		w.fail(harness, "%s: %v: %s", line, err, out)
	}
}

// result is what a troupe command has done.
type result struct {
	line           string
	code           int
	stdout, stderr string
}

func (r result) String() string {
	text := strings.TrimSpace(r.stdout + r.stderr)
	if limit := 4000; len(text) > limit {
		text = text[:limit/2] + "\n...\n" + text[len(text)-limit/2:]
	}
	return fmt.Sprintf("`troupe %s` exits with %d:\n%s", r.line, r.code, text)
}

func (r result) err() error {
	if r.code == 0 {
		return nil
	}
	return errors.New(r.String())
}

// command prepares a troupe command with the cluster's profile and release.
func (c *cluster) command(ctx context.Context, args ...string) *exec.Cmd {
	cmd := exec.CommandContext(ctx, c.view().binary, args...)
	cmd.Dir = c.w.dir
	cmd.Env = []string{
		"HOME=" + c.w.dir, "XDG_CONFIG_HOME=" + c.w.dir, "TROUPE_PROFILE=" + c.name, "AWS_EC2_METADATA_DISABLED=true",
		"TROUPE_CONNECT=" + c.view().worker,
	}
	return cmd
}

// query runs a command that changes nothing, and leaves it out of the script. Any goroutine may call it.
func (c *cluster) query(line string) result {
	ctx, cancel := context.WithTimeout(c.w.ctx, patience+time.Minute) // ends a command that hangs
	defer cancel()
	var stdout, stderr bytes.Buffer
	cmd := c.command(ctx, strings.Fields(line)...)
	cmd.Stdout, cmd.Stderr = &stdout, &stderr
	if err := cmd.Run(); cmd.ProcessState == nil {
		c.w.must(err)
	}
	r := result{line: line, code: cmd.ProcessState.ExitCode(), stdout: stdout.String(), stderr: stderr.String()}
	c.w.scan("the output of `troupe "+line+"`", append(stdout.Bytes(), stderr.Bytes()...))
	return r
}

// try runs a command of the operator. Its arguments are separated by spaces.
func (c *cluster) try(format string, args ...any) result {
	line := fmt.Sprintf(format, args...)
	c.w.script.line("TROUPE_PROFILE=%s troupe %s", c.name, quoted(strings.Fields(line)))
	began := c.w.clock()
	r := c.query(line)
	log := c.w.openLog("operator")
	defer func() { _ = log.Close() }()
	_, _ = fmt.Fprintf(log, "%s %s: troupe %s\n%s%s%s exit code %d\n\n", began, c.name, line, r.stdout, r.stderr,
		c.w.clock(), r.code)
	return r
}

// troupe runs a command of a runbook, which must succeed.
func (c *cluster) troupe(format string, args ...any) string {
	r := c.try(format, args...)
	if r.code != 0 {
		c.w.fail(commands, "on %s, %v", c.name, r)
	}
	return r.stdout
}

// decode runs a command that must succeed, and decodes its JSON output.
func (c *cluster) decode(into any, format string, args ...any) {
	c.w.must(json.Unmarshal([]byte(c.troupe(format+" -o json", args...)), into))
}

// background starts a troupe command that runs until it is stopped.
func (c *cluster) background(name string, host int, env []string, line string) *daemon {
	args := strings.Fields(line)
	where := c.w.site.Hosts[host].Addr
	words := quoted(append(env, c.view().binary))
	c.w.script.line("%s %s 2>>logs/%s.log & %s=$!  # on %v", words, quoted(args), name, shellName(name), where)
	cmd := c.command(context.Background(), args...)
	cmd.Env = append(cmd.Env, env...)
	return c.w.startDaemon(name, host, cmd)
}

// awaitHealth is the step of the runbooks that waits until the cluster is healthy.
func (c *cluster) awaitHealth() {
	if r := c.try("cluster health --wait %v", patience.Round(time.Second)); r.code != 0 {
		c.w.fail(health, "%s does not recover: %v", c.name, r)
	}
	if c.w.beforeUpgrade() {
		c.awaitWorkers() // for which the last release's health does not wait
	}
}
