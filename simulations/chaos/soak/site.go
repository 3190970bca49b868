package main

import (
	"context"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/troupe-broker/troupe/simulations/internal/wire"
)

// The hosts. Host 0 has the clients, the operator, MinIO and PostgreSQL.
const (
	productionHosts = 6 // hosts 1 to 6, so that a node can be replaced at a new address
	standbyHost     = productionHosts + 1
	spareHost       = productionHosts + 2 // for a branch, or the target of a migration
)

// goodLink gives a round trip of 2 ms.
var goodLink = wire.Way{Delay: time.Millisecond}

// site is the network and the object store.
type site struct {
	*wire.Network
	*store
}

func (w *world) startSite() {
	network, err := wire.New(spareHost, w.seed)
	w.must(err)
	w.site = &site{Network: network}
	w.site.repairLinks()
	w.site.store = w.startStore()
}

func (s *site) repairLinks() {
	for from := range s.Hosts {
		for to := range s.Hosts {
			s.Set(from, to, goodLink)
		}
	}
}

func (s *site) address(host, port int) string { return fmt.Sprintf("%v:%d", s.Hosts[host].Addr, port) }

// dialOn connects from a host, and so reaches its loopback listeners.
func (s *site) dialOn(host int) func(context.Context, string, string) (net.Conn, error) {
	return func(ctx context.Context, network, address string) (conn net.Conn, err error) {
		s.Hosts[host].On(func() { conn, err = (&net.Dialer{}).DialContext(ctx, network, address) })
		return conn, err
	}
}

// daemon is a process that must run until it is stopped.
type daemon struct {
	w      *world
	name   string
	cmd    *exec.Cmd
	ending atomic.Bool
	ended  chan struct{}
}

// startDaemon appends what cmd prints to logs/NAME.log, unless its output is taken.
func (w *world) startDaemon(name string, host int, cmd *exec.Cmd) *daemon {
	log := w.openLog(name)
	defer func() { _ = log.Close() }()
	cmd.Dir, cmd.Stderr = w.dir, log
	if cmd.Stdout == nil {
		cmd.Stdout = log
	}
	var err error
	w.site.Hosts[host].On(func() { err = cmd.Start() })
	w.must(err)
	d := &daemon{w: w, name: name, cmd: cmd, ended: make(chan struct{})}
	go func() {
		defer close(d.ended)
		err := cmd.Wait()
		if !d.ending.Load() {
			w.report(health, "%s has exited by itself (%v); its log ends:\n%s", name, err, tail(log.Name()))
		}
	}()
	return d
}

func (w *world) openLog(name string) *os.File {
	log, err := os.OpenFile(w.path("logs", name+".log"), os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o644)
	w.must(err)
	return log
}

func (w *world) path(elements ...string) string {
	return filepath.Join(w.dir, filepath.Join(elements...))
}

func tail(file string) string {
	text, _ := os.ReadFile(file)
	lines := strings.Split(strings.TrimSpace(string(text)), "\n")
	return strings.Join(lines[max(0, len(lines)-5):], "\n")
}

func (d *daemon) stop() {
	d.stopBy(func() { d.signal(syscall.SIGTERM) })
}

// stopBy asks the process to end, after which it must exit with 0.
func (d *daemon) stopBy(ask func()) {
	d.ending.Store(true)
	ask()
	select {
	case <-d.ended:
	case <-time.After(time.Minute):
		d.signal(syscall.SIGQUIT) // writes the stacks to its log
		d.w.fail(commands, "%s has not exited a minute after it was asked to", d.name)
	}
	if !d.cmd.ProcessState.Success() {
		d.w.fail(commands, "%s has ended with %v when it was asked to stop", d.name, d.cmd.ProcessState)
	}
}

func (d *daemon) kill() {
	d.signal(syscall.SIGKILL)
	<-d.ended
}

func (d *daemon) signal(s syscall.Signal) {
	d.ending.Store(true)
	if d.w.ctx.Err() == nil {
		d.w.script.line("kill -%d $%s", s, shellName(d.name))
	}
	_ = d.cmd.Process.Signal(s) // fails only if it has exited, which was reported
}

// mustRun ends the step if the process has exited, which was reported.
func (d *daemon) mustRun() {
	select {
	case <-d.ended:
		panic(aborted{})
	default:
	}
}
