package manual

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/troupe-broker/troupe/actors/testkit"
	"github.com/troupe-broker/troupe/simulations/process"
)

const root = "../../.."

type block struct{ language, code string }

var fenced = regexp.MustCompile("(?ms)^```(\\w+)\n(.*?)^```")

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func read(t *testing.T, name string) string {
	t.Helper()
	text, err := os.ReadFile(filepath.Join(root, name))
	check(t, err)
	return string(text)
}

// blocks returns a page's code blocks in the given languages, separated by spaces.
func blocks(t *testing.T, page, languages string) (out []block) {
	for _, m := range fenced.FindAllStringSubmatch(read(t, "docs/"+page), -1) {
		if strings.Contains(" "+languages+" ", " "+m[1]+" ") {
			out = append(out, block{m[1], m[2]})
		}
	}
	return out
}

// terminal is a shell in an empty directory, whose troupe commands use the ports from port to port+2.
type terminal struct {
	t      *testing.T
	dir    string
	binary string
	port   int
}

func newTerminal(t *testing.T) *terminal {
	binary, err := process.Build(t.TempDir())
	check(t, err)
	return &terminal{t, t.TempDir(), binary, testkit.Ports(t, 3)}
}

func (s *terminal) address(n int) string { return "127.0.0.1:" + strconv.Itoa(s.port+n) }

func (s *terminal) command(ctx context.Context, script string) *exec.Cmd {
	cmd := exec.CommandContext(ctx, "bash", "-eo", "pipefail", "-c", script)
	cmd.Dir, cmd.WaitDelay = s.dir, time.Second
	cmd.Env = append(os.Environ(), "PATH="+filepath.Dir(s.binary)+":"+os.Getenv("PATH"),
		"TROUPE_BROKERS="+s.address(0), "TROUPE_CONNECT="+s.address(2), "TROUPE_PROFILES="+s.dir+"/profiles.yaml")
	return cmd
}

// run returns the standard output of a script, which must succeed.
func (s *terminal) run(script string) string {
	s.t.Helper()
	ctx, cancel := context.WithTimeout(s.t.Context(), 10*time.Minute)
	defer cancel()
	cmd := s.command(ctx, script)
	cmd.Stderr = s.t.Output()
	out, err := cmd.Output()
	if err != nil {
		s.t.Fatalf("%s\n%v: %s", script, err, out)
	}
	return string(out)
}

// serve runs a troupe dev command line until the test ends.
func (s *terminal) serve(line string) {
	line = fmt.Sprintf("exec %s --port %d --http-port %d", strings.TrimSpace(line), s.port, s.port+1)
	subject := process.Subject{Name: "troupe", Addr: s.address(0)}
	subject.Command = func(string, map[string]string) (*exec.Cmd, error) {
		return s.command(context.Background(), line), nil
	}
	broker, err := process.Start(subject, filepath.Join(s.dir, "troupe-data"), nil)
	check(s.t, err)
	s.t.Cleanup(broker.Stop)
}

// module makes the directory a Go module with this program. A workspace takes the place of go mod tidy, which would
// download the test dependencies of every library, and reuses troupe's compiled packages.
func (s *terminal) module(program string) {
	clone, err := filepath.Abs(root)
	check(s.t, err)
	version := regexp.MustCompile(`(?m)^go .*\n`).FindString(read(s.t, "go.mod"))
	for name, text := range map[string]string{
		"go.mod":  "module myapp\n" + version,
		"go.work": version + fmt.Sprintf("use .\nuse %q\n", clone),
		"main.go": program,
	} {
		check(s.t, os.WriteFile(filepath.Join(s.dir, name), []byte(text), 0o600))
	}
}

func TestQuickStart(t *testing.T) {
	s, steps := newTerminal(t), blocks(t, "quickstart.md", "sh text")
	s.serve(steps[0].code)
	output, compared := "", 0
	for _, step := range steps[1:] {
		if step.language == "sh" {
			output = s.run(step.code)
		} else {
			compared++
			if output != step.code {
				t.Errorf("printed %q, the page shows %q", output, step.code)
			}
		}
	}
	if compared == 0 {
		t.Error("the page shows no output")
	}
	s.module(strings.ReplaceAll(blocks(t, "quickstart.md", "go")[0].code, "localhost:9092", s.address(0)))
	if got := s.run("go run ."); got != "hello\n" {
		t.Errorf("the Go client printed %q", got)
	}
}

func TestAnotherModuleListsLag(t *testing.T) {
	s := newTerminal(t)
	s.serve("troupe dev")
	s.run("seq 10 | troupe produce orders; troupe group seek billing --topic orders --to 3")
	s.module(blocks(t, "admin-api.md", "go")[0].code)
	if got := s.run("go run . " + s.address(0)); got != "billing 7\n" {
		t.Errorf("printed %q", got)
	}
}

func TestAnotherModuleAddsAConnector(t *testing.T) {
	s, steps := newTerminal(t), blocks(t, "writing-a-connector.md", "go sh")
	s.module(steps[0].code)
	build, start, _ := strings.Cut(strings.TrimPrefix(steps[1].code, "go mod tidy\n"), "\n")
	s.run(build)
	s.serve(strings.TrimSpace(start) + " --set connect.listeners=http://" + s.address(2))
	s.run("until troupe connect list; do sleep 0.2; done")
	s.run(steps[2].code)
	if got := s.run("troupe consume numbers --committed -n 8"); got != "1\n2\n3\n4\n5\n6\n7\n8\n" {
		t.Errorf("the topic has %q", got)
	}
}
