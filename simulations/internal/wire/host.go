package wire

import (
	"errors"
	"fmt"
	"net/netip"
	"os"
	"runtime"

	"golang.org/x/sys/unix"
)

// packetMax is what devices take: large packets, since each of them costs the switch two system calls.
const packetMax = 9000

// Host is a machine of its own to the processes that are started on it.
type Host struct {
	Addr   netip.Addr
	device *os.File
	calls  chan func() // run on a thread that lives in the host's namespace
}

// newHost makes a host with a network namespace of its own or, for the processes that are there already, one in this.
func newHost(addr netip.Addr, own bool) (*Host, error) {
	h := &Host{Addr: addr, calls: make(chan func())}
	failed := make(chan error)
	go func() {
		runtime.LockOSThread() // and never unlocked: the thread ends with its goroutine
		failed <- h.plug(own)
		for call := range h.calls {
			call()
		}
	}()
	return h, <-failed
}

// plug gives the host its device.
func (h *Host) plug(own bool) (err error) {
	if own {
		if err := unix.Unshare(unix.CLONE_NEWNET); err != nil {
			return fmt.Errorf("a network namespace: %w", err)
		}
	}
	fd, err := unix.Open("/dev/net/tun", unix.O_RDWR|unix.O_NONBLOCK|unix.O_CLOEXEC, 0)
	if err != nil {
		return fmt.Errorf("/dev/net/tun: %w", err)
	}
	const name = "wire"
	made, err := unix.NewIfreq(name)
	if err == nil {
		made.SetUint16(unix.IFF_TUN | unix.IFF_NO_PI)
		err = unix.IoctlIfreq(fd, unix.TUNSETIFF, made)
	}
	h.device = os.NewFile(uintptr(fd), "/dev/net/tun") // only now: one that is no device yet cannot be waited for
	if err != nil {
		return fmt.Errorf("a network device: %w", err)
	}
	control, err := unix.Socket(unix.AF_INET, unix.SOCK_DGRAM|unix.SOCK_CLOEXEC, 0)
	if err != nil {
		return err
	}
	defer unix.Close(control)
	set := func(device string, request uint, value func(*unix.Ifreq) error) {
		r, invalid := unix.NewIfreq(device)
		if err = errors.Join(err, invalid); err == nil {
			err = errors.Join(value(r), unix.IoctlIfreq(control, request, r))
		}
	}
	up := func(r *unix.Ifreq) error { r.SetUint16(unix.IFF_UP); return nil }
	set(name, unix.SIOCSIFADDR, func(r *unix.Ifreq) error { return r.SetInet4Addr(h.Addr.AsSlice()) })
	set(name, unix.SIOCSIFNETMASK, func(r *unix.Ifreq) error { return r.SetInet4Addr([]byte{255, 255, 255, 0}) })
	set(name, unix.SIOCSIFMTU, func(r *unix.Ifreq) error { r.SetUint32(packetMax); return nil })
	set(name, unix.SIOCSIFFLAGS, up)
	set("lo", unix.SIOCSIFFLAGS, up)
	return err
}

// On runs f on a thread of the host: sockets that f opens and processes that it starts are there. Goroutines that f starts are not.
func (h *Host) On(f func()) {
	done := make(chan struct{})
	h.calls <- func() { defer close(done); f() }
	<-done
}

func (h *Host) unplug() {
	close(h.calls)
	h.device.Close()
}
