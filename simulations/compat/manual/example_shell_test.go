package manual

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/troupe-broker/troupe/actors/testkit"
	"github.com/troupe-broker/troupe/simulations/process"
)

// anotherTerminal is the first line of a block whose one command runs a server.
const anotherTerminal = "# in another terminal\n"

// exampleShell runs a page's commands with the test's addresses and credentials. It inherits only PATH, so the commands
// cannot find the user's profiles or cloud keys. Copies are independent, and parallel tests can use them.
type exampleShell struct {
	dir          string
	env          []string
	replacements []string // pairs: the page's text, the test's text
	serverPort   int      // where the server of an anotherTerminal block listens
}

func newExampleShell(t *testing.T, binary string) exampleShell {
	dir := t.TempDir()
	path := filepath.Dir(binary) + ":" + os.Getenv("PATH")
	return exampleShell{dir: dir, env: []string{"PATH=" + path, "HOME=" + dir, "AWS_EC2_METADATA_DISABLED=true"}}
}

func (s exampleShell) replacing(pairs ...string) exampleShell {
	s.replacements = slices.Concat(s.replacements, pairs)
	return s
}

func (s exampleShell) withEnv(variables ...string) exampleShell {
	s.env = slices.Concat(s.env, variables)
	return s
}

// withExportsOf keeps a script's exported variables for later scripts. Their values must be plain words.
func (s exampleShell) withExportsOf(script string) exampleShell {
	for line := range strings.Lines(s.substitute(script)) {
		if variables, ok := strings.CutPrefix(line, "export "); ok {
			s = s.withEnv(strings.Fields(variables)...)
		}
	}
	return s
}

func (s exampleShell) substitute(script string) string {
	return strings.NewReplacer(s.replacements...).Replace(script)
}

func (s exampleShell) command(ctx context.Context, script string) *exec.Cmd {
	cmd := exec.CommandContext(ctx, "bash", "-eo", "pipefail", "-c", s.substitute(script))
	cmd.Dir = s.dir
	cmd.Env = s.env
	return cmd
}

// output returns the standard output of a script. It does not use the test's context, so it works in cleanups.
func (s exampleShell) output(script string) (string, error) {
	ctx, cancel := context.WithTimeout(context.Background(), testkit.Timeout)
	defer cancel()
	var stderr strings.Builder
	cmd := s.command(ctx, script)
	cmd.Stderr = &stderr
	// A timeout must also end the script's children, such as a consumer that still waits for records.
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	cmd.Cancel = func() error { return syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL) }
	out, err := cmd.Output()
	if err != nil {
		return "", fmt.Errorf("%s\n%w: %s%s", script, err, out, stderr.String())
	}
	return string(out), nil
}

func (s exampleShell) run(t *testing.T, script string) string {
	t.Helper()
	out, err := s.output(script)
	check(t, err)
	return out
}

// expect repeats a script until it prints want.
func (s exampleShell) expect(t *testing.T, script, want string) {
	t.Helper()
	testkit.Eventually(t, func() error {
		got, err := s.output(script)
		if err == nil && got != want {
			return fmt.Errorf("%sprinted %q, the page shows %q", script, got, want)
		}
		return err
	})
}

// serve runs an anotherTerminal block until the test ends, and waits for its port.
func (s exampleShell) serve(t *testing.T, script string) {
	t.Helper()
	subject := process.Subject{Name: "the example's server", Addr: testkit.Loopback(s.serverPort)}
	subject.Command = func(string, map[string]string) (*exec.Cmd, error) {
		return s.command(context.Background(), "exec "+strings.TrimPrefix(script, anotherTerminal)), nil
	}
	server, err := process.Start(subject, filepath.Join(t.TempDir(), "server"), nil)
	check(t, err)
	t.Cleanup(func() {
		server.Kill()
		if t.Failed() {
			t.Log(server.Tail())
		}
	})
}
