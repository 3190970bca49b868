package main

import (
	"bufio"
	"crypto/tls"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"sync/atomic"
	"time"

	"golang.org/x/sys/unix"

	"github.com/troupe-broker/troupe/simulations/process"
)

// The machine's own limits. A source only sends a file, and runs in its own process, as a broker does.

const (
	limitAddr  = "127.0.0.1:21292"
	stretch    = 8 << 20   // bytes of one answer of the source
	sendBuffer = 100 << 10 // of the source's sockets, as Kafka's: a larger one is slower, its bytes leave the processor's cache
)

// startHelper re-executes this program in one of the roles of helpers.
func startHelper(role, dir string) (*process.Broker, error) {
	self, err := os.Executable()
	if err != nil {
		return nil, err
	}
	return process.Start(process.Subject{Name: role, Addr: limitAddr, Command: func(dir string, _ map[string]string) (*exec.Cmd, error) {
		return exec.Command(self, role, dir), nil
	}}, dir, nil)
}

// source answers every byte it receives with a stretch of one file, by sendfile: the least a fetch can do.
func source(dir string) error { return serveFile(dir, serveStretches) }

// serveFile makes a file of a GiB and has every connection served from it.
func serveFile(dir string, serve func(c *net.TCPConn, f *os.File, start, size int64)) error {
	name := filepath.Join(dir, "served")
	f, err := os.Create(name)
	if err != nil {
		return err
	}
	const size = 1 << 30
	block := make([]byte, 1<<20)
	for i := range block {
		block[i] = byte(i * 31)
	}
	for at := 0; at < size; at += len(block) {
		if _, err := f.Write(block); err != nil {
			return err
		}
	}
	ln, err := net.Listen("tcp", limitAddr)
	if err != nil {
		return err
	}
	for n := int64(0); ; n++ {
		c, err := ln.Accept()
		if err != nil {
			return err
		}
		c.(*net.TCPConn).SetWriteBuffer(sendBuffer)
		// Connections read different bytes, as those of a load do: side by side they would find them in the processor's cache.
		go serve(c.(*net.TCPConn), f, n*(size/4+stretch)%size, size)
	}
}

func serveStretches(c *net.TCPConn, f *os.File, start, size int64) {
	defer c.Close()
	raw, err := c.SyscallConn()
	if err != nil {
		return
	}
	ask, fd := make([]byte, 1), int(f.Fd())
	for ; ; start = (start + stretch) % size {
		if _, err := c.Read(ask); err != nil {
			return
		}
		offset, failed := start, error(nil)
		err := raw.Write(func(sock uintptr) bool {
			for offset < start+stretch && failed == nil {
				_, failed = unix.Sendfile(int(sock), fd, &offset, int(start+stretch-offset))
				if failed == unix.EAGAIN {
					failed = nil
					return false
				}
			}
			return true
		})
		if err != nil || failed != nil {
			return
		}
	}
}

// limitFetch starts a source and measures it; with TLS unless trust is nil.
func limitFetch(work string, trust *tls.Config, conns int, warm, span time.Duration) (throughput, error) {
	role := "source"
	if trust != nil {
		role = "tls-source"
	}
	dir := filepath.Join(work, role)
	defer func() { _ = os.RemoveAll(dir) }()
	b, err := startHelper(role, dir)
	if err != nil {
		return throughput{}, err
	}
	defer b.Kill()
	return readSource(b, trust, conns, warm, span)
}

// readSource measures what a running source sends over conns connections.
func readSource(b *process.Broker, trust *tls.Config, conns int, warm, span time.Duration) (throughput, error) {
	var read atomic.Int64
	failed := make(chan error, conns)
	for range conns {
		c, err := connect(b.Addr, trust)
		if err != nil {
			return throughput{}, err
		}
		defer func() { _ = c.Close() }()
		go func() { failed <- requestStretches(c, &read) }()
	}
	time.Sleep(warm)
	before, cpu, began := read.Load(), b.ExactCPU(), time.Now()
	select {
	case err := <-failed:
		return throughput{}, fmt.Errorf("reading from %s: %w", b.Name, err)
	case <-time.After(span):
		return moved(float64(read.Load()-before), time.Since(began), b.ExactCPU()-cpu), nil
	}
}

// requestStretches keeps two requests in flight, as fetchLoad does, until the connection fails or is closed.
func requestStretches(c net.Conn, read *atomic.Int64) error {
	r := bufio.NewReaderSize(c, 256<<10)
	for requests := make([]byte, 2); ; requests = requests[:1] {
		if _, err := c.Write(requests); err != nil {
			return err
		}
		if _, err := r.Discard(stretch); err != nil {
			return err
		}
		read.Add(stretch)
	}
}

// syncLatency is what the machine lets one writer have that waits for the disk, in milliseconds: p50 and p99 of n appends of 4 KiB that are
// each followed by fdatasync. With busy one core computes meanwhile, as one always does under load: no broker on this machine can acknowledge
// from the disk with a better tail than that.
func syncLatency(work string, n int, busy bool) (out [2]float64, err error) {
	f, err := os.CreateTemp(work, "sync")
	if err != nil {
		return out, err
	}
	defer os.Remove(f.Name())
	defer f.Close()
	if busy {
		var done atomic.Bool
		defer done.Store(true)
		go func() {
			for !done.Load() {
			}
		}()
	}
	var took []float64
	block := make([]byte, 4096)
	for range n {
		start := time.Now()
		if _, err := f.Write(block); err != nil {
			return out, err
		}
		if err := unix.Fdatasync(int(f.Fd())); err != nil {
			return out, err
		}
		took = append(took, float64(time.Since(start).Microseconds())/1000)
	}
	return [2]float64{quantile(took, 0.5), quantile(took, 0.99)}, nil
}
