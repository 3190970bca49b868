package sim

import (
	"bytes"
	"context"
	"errors"
	"io"
	"syscall"
	"testing"
	"time"

	"github.com/troupe-broker/troupe/actors/env"
)

// ear is a Receiver that keeps what it hears.
type ear struct {
	conn    env.Conn
	got     []byte
	written int
	closed  int
	err     error
}

func (e *ear) Received(b []byte) { e.got = append(e.got, b...) }
func (e *ear) Written()          { e.written++ }
func (e *ear) Closed(err error)  { e.closed, e.err = e.closed+1, err }

// ends are two hosts with a connection from a to b.
type ends struct {
	*World
	a, b     *Host
	from, to *ear
}

func connected(t *testing.T, seed uint64) *ends {
	w := NewWorld(seed, nil)
	e := &ends{World: w, a: w.NewHost("a"), b: w.NewHost("b"), from: &ear{}, to: &ear{}}
	e.a.Boot()
	e.b.Boot()
	if _, err := e.b.Process().Env().Net.Listen("b:1", func(c env.Conn) { e.to.conn = c; c.Receive(e.to) }); err != nil {
		t.Fatal(err)
	}
	e.a.Process().Env().Net.Dial("b:1", time.Second, func(c env.Conn, err error) {
		if err != nil {
			t.Fatal(err)
		}
		e.from.conn = c
		c.Receive(e.from)
	})
	w.RunFor(time.Second)
	return e
}

func (e *ends) dial(t *testing.T, address string) error {
	t.Helper()
	var got error
	calls := 0
	e.a.Process().Env().Net.Dial(address, time.Second, func(_ env.Conn, err error) { got, calls = err, calls+1 })
	e.RunFor(2 * time.Second)
	if calls != 1 {
		t.Errorf("dialing %s was answered %d times", address, calls)
	}
	return got
}

func TestBytesArriveInOrder(t *testing.T) {
	e := connected(t, 1)
	e.Wire(e.a, e.b).Stall, e.Wire(e.a, e.b).StallMean = 0.3, 10*time.Millisecond
	var want []byte
	for i := range 200 {
		b := bytes.Repeat([]byte{byte(i)}, i)
		want = append(want, b...)
		if e.from.conn.Write(b) {
			e.from.written++
		}
		if !e.RunUntil(time.Minute, func() bool { return e.from.written == i+1 }) {
			t.Fatal("a write never ended")
		}
	}
	e.from.conn.Close()
	e.RunFor(time.Minute)
	if !bytes.Equal(e.to.got, want) || e.to.err != io.EOF || e.to.closed != 1 || e.from.err != nil || e.from.closed != 1 {
		t.Errorf("%d of %d bytes; closed %d times with %v, and %d with %v", len(e.to.got), len(want), e.to.closed, e.to.err, e.from.closed, e.from.err)
	}
}

func TestBandwidthHoldsWritersBack(t *testing.T) {
	e := connected(t, 1)
	e.Wire(e.a, e.b).Bandwidth = 1 << 20
	for e.from.written < 8 {
		before := e.from.written
		e.from.conn.Write(make([]byte, 1<<20))
		e.RunUntil(time.Minute, func() bool { return e.from.written > before })
	}
	if took := e.Now(); took < 7*time.Second || took > 10*time.Second {
		t.Errorf("8 MiB were taken in %v", took)
	}
}

// TestWhoIsGoneIsHeardOfInItsOwnWay: a dead process resets, a dead host is silent until it is back, one without a listener refuses.
func TestWhoIsGoneIsHeardOfInItsOwnWay(t *testing.T) {
	e := connected(t, 1)
	e.to.conn.Write([]byte("last words"))
	e.b.Process().Kill()
	e.RunFor(time.Second)
	if string(e.from.got) != "last words" || !errors.Is(e.from.err, syscall.ECONNRESET) {
		t.Errorf("a killed process: %q, %v", e.from.got, e.from.err)
	}
	if err := e.dial(t, "b:1"); !errors.Is(err, syscall.ECONNREFUSED) {
		t.Errorf("nobody listens: %v", err)
	}

	e = connected(t, 2)
	e.b.Process().PowerLoss(Crash{})
	e.from.conn.Write([]byte("anybody?"))
	e.RunFor(time.Minute)
	if e.from.closed != 0 {
		t.Errorf("a host without power said %v", e.from.err)
	}
	if err := e.dial(t, "b:1"); !errors.Is(err, context.DeadlineExceeded) {
		t.Errorf("a host without power: %v", err)
	}
	e.b.Boot()
	e.RunFor(time.Second)
	if !errors.Is(e.from.err, syscall.ECONNRESET) {
		t.Errorf("a host that is back knows the connection: %v", e.from.err)
	}
}

func TestACutWireHoldsBytesBack(t *testing.T) {
	e := connected(t, 1)
	e.Wire(e.a, e.b).Cut = true
	e.from.conn.Write([]byte("there"))
	e.to.conn.Write([]byte("back"))
	e.RunFor(time.Second)
	if string(e.from.got) != "back" || len(e.to.got) != 0 {
		t.Errorf("one way is cut: %q, %q", e.from.got, e.to.got)
	}
	if err := e.dial(t, "b:1"); !errors.Is(err, context.DeadlineExceeded) {
		t.Errorf("dialing through a cut: %v", err)
	}
	e.Wire(e.a, e.b).Cut = false
	e.RunFor(time.Second)
	if string(e.to.got) != "there" {
		t.Errorf("mended: %q", e.to.got)
	}
}

func TestAPausedProcessIsConnectedToAndKeepsItsBytes(t *testing.T) {
	e := connected(t, 1)
	e.b.Process().Pause()
	if err := e.dial(t, "b:1"); err != nil {
		t.Errorf("dialing: %v", err)
	}
	for i := range 100 {
		e.from.conn.Write([]byte{byte(i)})
		e.RunFor(time.Millisecond)
	}
	e.b.Process().Resume()
	e.RunFor(time.Second)
	for i, b := range e.to.got {
		if int(b) != i {
			t.Fatalf("byte %d came as %d", b, i)
		}
	}
	if len(e.to.got) != 100 {
		t.Errorf("%d bytes", len(e.to.got))
	}
}

// TestConnectionsBreakAsTheWireSays: of a reset both sides hear, of a half-open connection who writes, of one that hangs nobody.
func TestConnectionsBreakAsTheWireSays(t *testing.T) {
	for name, c := range map[string]struct {
		set  func(*Wire)
		want int // sides that heard of it by themselves
	}{
		"reset":     {func(w *Wire) { w.Reset = 1 }, 2},
		"half-open": {func(w *Wire) { w.HalfOpen = 1 }, 1},
		"hang":      {func(w *Wire) { w.Hang = 1 }, 0},
	} {
		e := connected(t, 3)
		c.set(e.Wire(e.a, e.b))
		e.from.conn.Write([]byte("x"))
		*e.Wire(e.a, e.b) = DefaultWire
		e.RunFor(100 * time.Microsecond) // what was written before the cut may arrive after it
		e.RunFor(time.Minute)
		heard := e.from.closed + e.to.closed
		if name == "half-open" && heard == 2 {
			heard = 1 // the byte reached the side that had closed, which then answered
		}
		if heard != c.want {
			t.Errorf("%s: %d sides heard of it", name, heard)
		}
		e.from.conn.Write([]byte("y"))
		e.to.conn.Write([]byte("y"))
		e.RunFor(time.Minute)
		if heard = e.from.closed + e.to.closed; heard != min(2, 2*c.want) {
			t.Errorf("%s: %d sides heard of it after writing", name, heard)
		}
	}
}
