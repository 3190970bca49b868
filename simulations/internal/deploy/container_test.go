package deploy

import (
	"bytes"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/troupe-broker/troupe/simulations/internal/wire"
)

// As in the Dockerfile.
const (
	entrypoint = "/usr/bin/troupe"
	imageUser  = 10001
)

// container is a broker that sees only the binary and its volumes, and can write only to those.
type container struct {
	t          *testing.T
	name, root string // the name is in DNS
	dir        string // the working directory
	args, env  []string
	host       int
	process    *exec.Cmd
}

func newContainer(t *testing.T, name string) *container {
	c := &container{t: t, name: name, dir: "/", root: t.TempDir()}
	c.write("/etc/resolv.conf", []byte("nameserver "+needNetwork(t).Hosts[0].Addr.String()))
	c.write(entrypoint, nil)
	must(t, os.Mkdir(c.root+"/proc", 0o755))
	for target, source := range map[string]string{entrypoint: os.Getenv("TEST_BINARY"), "/proc": "/proc"} {
		must(t, syscall.Mount(source, c.root+target, "", syscall.MS_BIND, ""))
		t.Cleanup(func() { must(t, wire.Unmount(c.root+target)) })
	}
	t.Cleanup(func() {
		c.stop(syscall.SIGKILL)
		if t.Failed() {
			log := c.output()
			t.Logf("%s:\n%s", name, log[max(0, len(log)-4000):])
		}
	})
	return c
}

func (c *container) write(path string, content []byte) {
	must(c.t, os.MkdirAll(c.root+filepath.Dir(path), 0o755))
	must(c.t, os.WriteFile(c.root+path, content, 0o644))
}

func (c *container) volume(path string) {
	must(c.t, os.MkdirAll(c.root+path, 0o755))
	must(c.t, os.Chown(c.root+path, imageUser, imageUser))
}

func (c *container) spawn(output io.Writer, argv ...string) *exec.Cmd {
	cmd := &exec.Cmd{Path: argv[0], Args: argv, Dir: c.dir, Stdout: output, Stderr: output}
	dockerfile, err := os.ReadFile("../../../Dockerfile")
	must(c.t, err)
	for line := range strings.Lines(string(dockerfile)) {
		if variables, ok := strings.CutPrefix(line, "ENV "); ok {
			cmd.Env = append(cmd.Env, strings.Fields(variables)...)
		}
	}
	cmd.Env = append(cmd.Env, c.env...)
	user := &syscall.Credential{Uid: imageUser, Gid: imageUser}
	cmd.SysProcAttr = &syscall.SysProcAttr{Chroot: c.root, Credential: user, Setpgid: true}
	needNetwork(c.t).Hosts[c.host].On(func() { err = cmd.Start() })
	must(c.t, err)
	return cmd
}

// exec runs a command in the container.
func (c *container) exec(argv ...string) error {
	var output bytes.Buffer
	if err := c.spawn(&output, argv...).Wait(); err != nil {
		return fmt.Errorf("%v: %w: %s", argv, err, &output)
	}
	return nil
}

func (c *container) start() { c.run(append([]string{entrypoint}, c.args...)...) }

// run starts the container with a command.
func (c *container) run(argv ...string) {
	c.host = int(hostsUsed.Add(1))
	if c.host >= len(needNetwork(c.t).Hosts) {
		c.t.Fatal("the network has no unused address: lower -count")
	}
	log, err := os.OpenFile(c.root+"/log", os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o600)
	must(c.t, err)
	defer func() { _ = log.Close() }()
	c.process = c.spawn(log, argv...)
	c.publish(c.name)
}

func (c *container) output() string {
	text, _ := os.ReadFile(c.root + "/log")
	return string(text)
}

func (c *container) ip() net.IP { return needNetwork(c.t).Hosts[c.host].Addr.AsSlice() }

func (c *container) publish(name string) { addresses.Store(name+".", c.ip()) }

// stop ends the process. Like that of a deleted pod, its address then drops packets instead of refusing connections.
func (c *container) stop(signal syscall.Signal) {
	if c.process == nil {
		return
	}
	_ = syscall.Kill(-c.process.Process.Pid, signal) // with the children of a shell
	if err := c.process.Wait(); err != nil && signal == syscall.SIGTERM {
		c.t.Errorf("stopping %s: %v", c.name, err)
	}
	c.process = nil
	w := needNetwork(c.t)
	for from := range w.Hosts {
		w.Set(from, c.host, wire.Way{Cut: true})
	}
}

type endpoint struct {
	Path string
	Port int
}

// get returns nil for status 200.
func (c *container) get(e endpoint) error {
	client := http.Client{Timeout: 5 * time.Second, Transport: &http.Transport{DisableKeepAlives: true}}
	response, err := client.Get(fmt.Sprintf("http://%s:%d%s", c.ip(), e.Port, e.Path))
	if err != nil {
		return err
	}
	defer func() { _ = response.Body.Close() }()
	if body, _ := io.ReadAll(response.Body); response.StatusCode != http.StatusOK {
		return fmt.Errorf("%s%s: %s: %s", c.name, e.Path, response.Status, body)
	}
	return nil
}
