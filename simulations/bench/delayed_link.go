package main

import (
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"strings"
	"sync"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

const (
	// A connection to farHost reaches nearHost through the delayed link.
	nearHost = "10.9.0.1"
	farHost  = "10.9.0.2"

	linkDevice     = "delayed"
	linkMTU        = 32000 // large, because each packet costs two system calls
	linkPacketsMax = 10000 // in flight; further ones queue in the device, which then drops them

	// isolatedVariable is set for the process that runIsolated starts.
	isolatedVariable = "TROUPE_BENCH_ISOLATED"
)

// runIsolated repeats this command in a new network namespace. That has no route to Maven, so it is given the jars.
func runIsolated(o options) error {
	self, err := os.Executable()
	if err != nil {
		return err
	}
	cmd := exec.Command(self, os.Args[1:]...)
	if o.kafkaJars == "" {
		jars, err := o.findKafka()
		if err != nil {
			return err
		}
		cmd.Args = append(cmd.Args, "-kafka", jars)
	}
	cmd.Env = append(os.Environ(), isolatedVariable+"=1")
	cmd.Stdout, cmd.Stderr = os.Stdout, os.Stderr
	cmd.SysProcAttr = &syscall.SysProcAttr{Cloneflags: syscall.CLONE_NEWNET, Pdeathsig: syscall.SIGKILL}
	if err := cmd.Start(); err != nil {
		return fmt.Errorf("creating a network namespace, which needs root or `unshare -r`: %w", err)
	}
	return cmd.Wait()
}

// prepareNamespace enables loopback. It refuses a namespace that is in use.
func prepareNamespace() error {
	devices, err := net.Interfaces()
	if err != nil {
		return err
	}
	for _, device := range devices {
		if device.Flags&net.FlagUp != 0 {
			return fmt.Errorf("%s is set, but the network namespace is not new", isolatedVariable)
		}
	}
	return runIP("link set lo up")
}

func runIP(commands ...string) error {
	for _, command := range commands {
		out, err := exec.Command("ip", strings.Fields(command)...).CombinedOutput()
		if err != nil {
			return fmt.Errorf("ip %s: %w: %s", command, err, out)
		}
	}
	return nil
}

// delayedLink returns each IP packet to its own namespace after half of a round trip. Unlike a proxy, it also delays
// TCP's acknowledgements, so socket buffers limit throughput as on a real link. Unlike netem, it needs no module.
type delayedLink struct {
	device  *os.File
	packets chan *packet
	unused  sync.Pool
	running sync.WaitGroup
}

type packet struct {
	due   time.Time
	size  int
	bytes [linkMTU]byte
}

func openDelayedLink(roundTrip time.Duration) (*delayedLink, error) {
	device, err := openTunnel()
	if err != nil {
		return nil, fmt.Errorf("creating a device with /dev/net/tun: %w", err)
	}
	err = runIP(fmt.Sprintf("addr add %s/30 dev %s", nearHost, linkDevice),
		fmt.Sprintf("link set %s mtu %d txqueuelen %d up", linkDevice, linkMTU, linkPacketsMax))
	if err != nil {
		return nil, errors.Join(err, device.Close())
	}
	l := &delayedLink{device: device, packets: make(chan *packet, linkPacketsMax)}
	l.unused.New = func() any { return new(packet) }
	l.running.Go(func() { l.receive(roundTrip / 2) })
	l.running.Go(l.deliver)
	return l, nil
}

func openTunnel() (*os.File, error) {
	request, err := unix.NewIfreq(linkDevice)
	if err != nil {
		return nil, err
	}
	request.SetUint16(unix.IFF_TUN | unix.IFF_NO_PI)
	fd, err := unix.Open("/dev/net/tun", unix.O_RDWR|unix.O_NONBLOCK|unix.O_CLOEXEC, 0)
	if err != nil {
		return nil, err
	}
	if err := unix.IoctlIfreq(fd, unix.TUNSETIFF, request); err != nil {
		return nil, errors.Join(err, unix.Close(fd))
	}
	return os.NewFile(uintptr(fd), linkDevice), nil
}

func (l *delayedLink) close() {
	_ = l.device.Close()
	l.running.Wait()
}

func (l *delayedLink) receive(delay time.Duration) {
	defer close(l.packets)
	for {
		p := l.unused.Get().(*packet)
		size, err := l.device.Read(p.bytes[:])
		if err != nil {
			return
		}
		if version := p.bytes[0] >> 4; version != 4 {
			continue
		}
		source, destination := (*[4]byte)(p.bytes[12:]), (*[4]byte)(p.bytes[16:])
		*source, *destination = *destination, *source // the checksums stay valid
		p.size = size
		p.due = time.Now().Add(delay)
		l.packets <- p
	}
}

func (l *delayedLink) deliver() {
	for p := range l.packets {
		time.Sleep(time.Until(p.due))
		_, _ = l.device.Write(p.bytes[:p.size]) // TCP resends a lost packet
		l.unused.Put(p)
	}
}
