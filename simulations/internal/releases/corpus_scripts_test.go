package releases

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/rogpeppe/go-internal/testscript"

	"github.com/troupe-broker/troupe/actors/testkit"
)

// Each script runs with the release that its directory names, which proves that it was valid, and with today's code.
func TestCorpusScripts(t *testing.T) {
	t.Parallel()
	for _, commit := range commitsFrom(level1) {
		for name, v := range map[string]version{"release": release(t, commit), "today": current(t)} {
			t.Run(commit+"/"+name, func(t *testing.T) {
				t.Parallel()
				testscript.Run(t, testscript.Params{
					Dir: filepath.Join("testdata/corpus", commit), Setup: v.setUpScript,
					Condition: func(condition string) (bool, error) {
						if condition != "release" && condition != "today" {
							return false, fmt.Errorf("unknown condition %q", condition)
						}
						return condition == name, nil
					},
					Cmds: map[string]func(*testscript.TestScript, bool, []string){
						"await": awaitCommand, "envfile": envfileCommand, "http": httpCommand,
						"certificate": certificateCommand, "token": tokenCommand, "program": v.programCommand,
					},
				})
			})
		}
	}
}

func (v version) setUpScript(env *testscript.Env) error {
	first, release, err := testkit.Claim(portsEach)
	if err != nil {
		return err
	}
	env.Defer(func() { _ = release() })
	for i, name := range []string{"BROKER", "SECURE", "HTTP", "REGISTRY", "CONNECT"} {
		env.Setenv(name, fmt.Sprint("127.0.0.1:", first+i))
	}
	env.Setenv("HOME", env.WorkDir)
	env.Setenv("PATH", env.WorkDir)
	env.Setenv("TROUPE_BROKERS", env.Getenv("BROKER"))
	file := filepath.Join(env.WorkDir, "server.properties")
	own, err := os.ReadFile(file)
	if err != nil && !os.IsNotExist(err) {
		return err
	}
	const defaults = "log.dirs=$WORK/data\nlisteners=PLAINTEXT://$BROKER\nhttp.listener=$HTTP\n" +
		"offsets.topic.num.partitions=1\ntransaction.state.log.num.partitions=1\ngroup.initial.rebalance.delay.ms=0\n"
	if err := os.WriteFile(file, []byte(expand(defaults+string(own), env.Getenv)), 0o600); err != nil {
		return err
	}
	return os.Symlink(v.binary, filepath.Join(env.WorkDir, "troupe"))
}

// expand replaces only the script's own variables, because passwords and principal rules have dollar signs too.
func expand(text string, get func(string) string) string {
	for _, name := range []string{"WORK", "BROKER", "SECURE", "HTTP", "REGISTRY", "CONNECT"} {
		text = strings.ReplaceAll(text, "$"+name, get(name))
	}
	return text
}

// await URL [TEXT] waits for status 200 with the text. It fails at once if a background command has exited.
func awaitCommand(ts *testscript.TestScript, _ bool, args []string) {
	for deadline := time.Now().Add(time.Minute); ; time.Sleep(20 * time.Millisecond) {
		response, err := httpText("GET", args[0], "")
		if err == nil && strings.Contains(response, strings.Join(args[1:], " ")) {
			return
		}
		for _, cmd := range ts.BackgroundCmds() {
			if cmd.Process.Signal(syscall.Signal(0)) != nil {
				ts.Fatalf("%s has exited", cmd)
			}
		}
		if time.Now().After(deadline) {
			ts.Fatalf("timed out: %s (%v)", response, err)
		}
	}
}

// http METHOD URL [BODY] expects a status of success, and prints the Warning headers and the body.
func httpCommand(ts *testscript.TestScript, _ bool, args []string) {
	response, err := httpText(args[0], args[1], strings.Join(args[2:], " "))
	ts.Check(err)
	_, err = io.WriteString(ts.Stdout(), response)
	ts.Check(err)
}

func httpText(method, url, body string) (string, error) {
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	response, text, err := send(ctx, method, "http://"+url, body)
	if err != nil {
		return "", err
	}
	if response.StatusCode >= http.StatusMultipleChoices {
		return "", fmt.Errorf("%s: %s", response.Status, text)
	}
	return strings.Join(append(response.Header.Values("Warning"), text), "\n"), nil
}

// envfile NAME FILE [SEPARATOR] sets a variable to the text of a file. A separator replaces the line breaks.
func envfileCommand(ts *testscript.TestScript, _ bool, args []string) {
	text := expand(ts.ReadFile(args[1]), ts.Getenv)
	if len(args) > 2 {
		text = strings.ReplaceAll(text, "\n", args[2])
	}
	ts.Setenv(args[0], text)
}

// program NAME [ARGUMENT...] runs testdata/NAME, built against the source of v.
func (v version) programCommand(ts *testscript.TestScript, _ bool, args []string) {
	binary, err := v.build(args[0])
	ts.Check(err)
	ts.Check(ts.Exec(binary, args[1:]...))
}
