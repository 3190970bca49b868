package wire

import (
	"bytes"
	"errors"
	"io"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"
)

func TestMain(m *testing.M) { os.Exit(Main(m.Run)) }

func start(t *testing.T, hosts int) *Network {
	t.Helper()
	w, err := New(hosts, 1)
	if err != nil {
		t.Skip("NOT CHECKED ON THIS MACHINE: the network that tests of broken networks stand on:", err)
	}
	t.Cleanup(w.Close)
	return w
}

// echo answers on a host whatever it is told, and returns where.
func echo(t *testing.T, h *Host) string {
	t.Helper()
	var l net.Listener
	var err error
	h.On(func() { l, err = net.Listen("tcp", h.Addr.String()+":21300") })
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { l.Close() })
	go func() {
		for {
			c, err := l.Accept()
			if err != nil {
				return
			}
			go func() { defer c.Close(); _, _ = io.Copy(c, c) }()
		}
	}()
	return l.Addr().String()
}

func dial(t *testing.T, from *Host, addr string) net.Conn {
	t.Helper()
	var c net.Conn
	var err error
	from.On(func() { c, err = net.DialTimeout("tcp", addr, 10*time.Second) })
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { c.Close() })
	return c
}

// say sends p and waits for the echo.
func say(t *testing.T, c net.Conn, p []byte) (took time.Duration) {
	t.Helper()
	began := time.Now()
	go func() { _, _ = c.Write(p) }()
	got := make([]byte, len(p))
	if _, err := io.ReadFull(c, got); err != nil || !bytes.Equal(got, p) {
		t.Fatalf("%d bytes came back changed, or not: %v", len(p), err)
	}
	return time.Since(began)
}

func TestHostsHearEachOther(t *testing.T) {
	w := start(t, 2)
	addr := echo(t, w.Hosts[2])
	for _, from := range w.Hosts {
		say(t, dial(t, from, addr), bytes.Repeat([]byte("all that is said"), 1<<16))
	}
}

// TestACutIsOneWay counts at both ends: what host 1 says does not arrive, what host 2 says does.
func TestACutIsOneWay(t *testing.T) {
	w := start(t, 2)
	conns := map[*Host]net.PacketConn{}
	for _, h := range w.Hosts[1:] {
		h.On(func() { conns[h], _ = net.ListenPacket("udp", h.Addr.String()+":21301") })
		defer conns[h].Close()
	}
	a, b := w.Hosts[1], w.Hosts[2]
	send := func(from, to *Host, what string) {
		t.Helper()
		if _, err := conns[from].WriteTo([]byte(what), conns[to].LocalAddr()); err != nil {
			t.Fatal(err)
		}
	}
	heard := func(h *Host, want string) {
		t.Helper()
		got := make([]byte, 100)
		_ = conns[h].SetReadDeadline(time.Now().Add(10 * time.Second))
		if n, _, err := conns[h].ReadFrom(got); err != nil || string(got[:n]) != want {
			t.Errorf("heard %q, want %q: %v", got[:n], want, err)
		}
	}
	w.Set(1, 2, Way{Cut: true})
	send(a, b, "lost")
	send(b, a, "heard")
	heard(a, "heard") // by then the switch has dropped the other, or will: it reads each host's packets in order
	w.Set(1, 2, Way{Loss: 1})
	send(a, b, "lost, too")
	time.Sleep(50 * time.Millisecond) // for the switch to take it; if it had not, the next would be heard all the same
	w.Heal()
	send(a, b, "after it")
	heard(b, "after it")
}

func TestASlowWayIsSlowAndLosesNothing(t *testing.T) {
	w := start(t, 1)
	c := dial(t, w.Hosts[0], echo(t, w.Hosts[1]))
	const delay = 50 * time.Millisecond
	w.Set(0, 1, Way{Delay: delay})
	if took := say(t, c, []byte("late")); took < delay {
		t.Errorf("a word took %v, and %v one way", took, delay)
	}
	w.Set(0, 1, Way{Rate: 1 << 20})
	if took := say(t, c, make([]byte, 1<<18)); took < time.Second/8 {
		t.Errorf("a quarter of a megabyte took %v, with one in a second", took)
	}
}

// TestProcessesAreOnTheirHost: a process that is started there has the devices of the host, and none of this machine's.
func TestProcessesAreOnTheirHost(t *testing.T) {
	w := start(t, 1)
	var out []byte
	var err error
	w.Hosts[1].On(func() { out, err = exec.Command("cat", "/proc/self/net/dev").Output() })
	var devices []string
	for line := range strings.Lines(string(out)) {
		if name, _, ok := strings.Cut(strings.TrimSpace(line), ": "); ok {
			devices = append(devices, name)
		}
	}
	slices.Sort(devices)
	if err != nil || !slices.Equal(devices, []string{"lo", "wire"}) {
		t.Errorf("%v, %v", devices, err)
	}
}

func TestAVolumeIsSmall(t *testing.T) {
	start(t, 0)
	dir := filepath.Join(t.TempDir(), "small")
	if err := Volume(dir, 1<<20); err != nil {
		t.Fatal(err)
	}
	defer Unmount(dir)
	if err := os.WriteFile(filepath.Join(dir, "file"), make([]byte, 2<<20), 0o600); !errors.Is(err, syscall.ENOSPC) {
		t.Errorf("two megabytes in one: %v", err)
	}
}
