package kafka

import (
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"net/netip"
	"os"
	"runtime/debug"
	"sync"
	"sync/atomic"
	"time"

	"github.com/troupe-broker/troupe/transport/kafka/api"
	"github.com/troupe-broker/troupe/transport/kafka/internal/socket"
	"github.com/troupe-broker/troupe/transport/kafka/wire"
)

const (
	// outKeep is the largest send buffer that a connection keeps, in bytes.
	outKeep = 256 << 10
	// rangeBuffer is the size of the pieces in which files are sent where sendfile cannot be used, in bytes: four records of TLS.
	rangeBuffer = 64 << 10
	// halfClosedMax is how long a connection stays open for responses after the client has closed its side.
	halfClosedMax = 5 * time.Second
)

// conn is one socket with its session. The receiver and the sender are one goroutine each; the sender none while it rests.
type conn struct {
	listener *Listener
	nc       net.Conn
	peer     netip.Addr
	accepted time.Time
	session  *Session
	cutter   *wire.Cutter
	account  *account     // of its address
	memory   *wire.Memory // of the cutter's buffers: the account, or the lobby's; the receiver's
	unknown  bool         // in the lobby; the receiver's
	tcp      net.Conn     // nc, or what is below its TLS session
	kernel   kernelConn   // of a plain TCP socket
	first    [1]byte      // the receiver's

	growth socket.Growth // the receiver's

	frame frameClock   // the receiver's
	held  atomic.Int64 // bytes of the receive buffer, in the lobby
	asked atomic.Int64 // whole requests, in the lobby

	wakes    chan struct{} // of the sender; holds one
	room     chan struct{} // the sender made room; holds one
	stop     chan struct{} // closed by end
	once     sync.Once
	draining atomic.Bool
	secured  atomic.Bool  // the TLS handshake has succeeded
	resting  atomic.Bool  // the sender has no goroutine; who takes that back gives it one
	sending  atomic.Bool  // replies were taken from the session and may not be written yet
	lastSent atomic.Int64 // UnixNano
	progress atomic.Int64 // UnixNano: when the client took some of what is sent to it
}

func newConn(l *Listener, nc net.Conn) *conn {
	c := &conn{
		listener: l, nc: nc, tcp: nc, accepted: time.Now(), unknown: true,
		wakes: make(chan struct{}, 1), room: make(chan struct{}, 1), stop: make(chan struct{}),
	}
	c.resting.Store(true)
	if l.config.TLS != nil {
		c.nc = tls.Server(&tlsSocket{Conn: nc, conn: c}, l.config.TLS)
	} else {
		c.kernel.init(nc)
	}
	peer := api.Peer{Listener: l.config.Name, Local: addrPort(nc.LocalAddr()), Remote: addrPort(nc.RemoteAddr()), Authentication: l.config.Authentication}
	c.peer = peer.Remote.Addr().Unmap()
	c.session = NewSession(l.server, peer, c.wake)
	c.session.gate = &replyGate{all: l.config.Replies, conn: c}
	c.session.receiver = c
	c.session.Meter(newMeter(c))
	c.session.conn.HoldProduces()
	c.session.pipeline.backlog = l.config.Backlog
	c.account = l.accounts.join(c.peer)
	c.memory, c.cutter = c.account.memory, wire.NewCutter(c.account.memory, l.config.RequestMaxBytes)
	if c.guarded() {
		c.memory = l.lobby.memory
		c.cutter.Bound(c.memory, l.config.TokenMaxBytes, true)
	}
	return c
}

// guarded reports whether the client still has to say who it is.
func (c *conn) guarded() bool { return c.unknown && c.listener.config.Authentication != nil }

// greet lets the client out of the lobby, if it is known now.
func (c *conn) greet() {
	if c.session.Guarded() {
		return
	}
	c.unknown = false
	c.listener.lobby.leave(c)
	c.memory = c.account.memory
	c.cutter.Bound(c.memory, c.listener.config.RequestMaxBytes, false)
}

func addrPort(a net.Addr) netip.AddrPort {
	if tcp, ok := a.(*net.TCPAddr); ok {
		return tcp.AddrPort()
	}
	return netip.AddrPort{}
}

// poke wakes whoever waits for ch, now or when it comes to wait.
func poke(ch chan struct{}) {
	select {
	case ch <- struct{}{}:
	default:
	}
}

func (c *conn) stopped() bool {
	select {
	case <-c.stop:
		return true
	default:
		return false
	}
}

// OutOfMemory implements api.Receiver.
func (c *conn) OutOfMemory() bool { return c.memory.Contended() }

// Sleep implements api.Receiver.
func (c *conn) Sleep(d time.Duration) bool {
	select {
	case <-time.After(d):
		return true
	case <-c.stop:
		return false
	}
}

// recovered ends the connection after a panic on one of its goroutines.
func (c *conn) recovered() {
	if p := recover(); p != nil {
		c.listener.server.Metrics.Panics.Add(1)
		c.listener.log.Error("panic on a connection; this is a bug", "panic", p, "stack", string(debug.Stack()))
		c.end(&api.EndError{End: api.EndedPanic, Reason: fmt.Sprintf("panic: %v", p)})
	}
}

// receive runs the receiver.
func (c *conn) receive() {
	defer c.cutter.Close()
	defer c.recovered()
	c.sizeBuffers()
	defer c.growth.Release()
	err := c.receiveAll()
	if c.draining.Load() && !c.stopped() {
		c.finish()
		err = errStopping
	} else if errors.Is(err, io.EOF) {
		c.finishProduces()
	}
	c.end(err)
}

// finishProduces sends the responses that a client may still read after it has closed its side. Other requests, such
// as fetches and joins, can wait for long, and must not outlive a client that is gone.
func (c *conn) finishProduces() {
	late := time.NewTimer(halfClosedMax)
	defer late.Stop()
	for c.session.responding() || c.sending.Load() {
		select {
		case <-c.room:
		case <-late.C:
			return
		case <-c.stop:
			return
		}
	}
}

func (c *conn) receiveAll() error {
	defer c.session.conn.SendProduces()
	if err := c.handshake(); err != nil {
		return err
	}
	for {
		if err := c.admit(); err != nil {
			return err
		}
		n, err := c.read()
		if err != nil {
			return err
		}
		c.cutter.Filled(n)
		c.growth.Received(n)
		c.listener.server.Metrics.BytesIn.Add(int64(n))
		if err := c.handle(); err != nil {
			return err
		}
		if !c.kernel.filled() {
			c.session.conn.SendProduces()
		}
	}
}

// admit waits until there is memory for what comes next. In the lobby nobody waits: others go.
func (c *conn) admit() error {
	if c.guarded() {
		c.held.Store(int64(c.cutter.Held()))
		c.listener.lobby.makeRoom()
		return nil
	}
	if !c.memory.Contended() && !c.stopped() {
		return nil
	}
	c.session.conn.SendProduces()
	began := time.Now()
	passed, err := c.memory.Admit(c.cutter, c.listener.config.FrameTime, c.stop)
	if err != nil {
		return err
	}
	c.frame.waited(began)
	if passed {
		c.frame.hurry()
	}
	return nil
}

// handle hands over every frame that is whole.
func (c *conn) handle() error {
	for {
		if err := c.await(); err != nil {
			return err
		}
		if c.switches() {
			return c.serveNative()
		}
		f, ok, err := c.cutter.Next()
		if !ok {
			c.frame.look(c.cutter)
			return err
		}
		c.frame.end()
		if err := c.session.Handle(f); err != nil {
			return err
		}
		if c.unknown {
			c.asked.Add(1)
			c.greet()
		}
	}
}

// await waits until the session takes another frame. Nobody sees the client go meanwhile, and it chooses how long its requests wait: so the connection
// may be idle here as in read, unless it is a quota that has it wait.
func (c *conn) await() error {
	if c.session.Ready() {
		return nil
	}
	c.session.conn.SendProduces()
	began := time.Now()
	idle := time.NewTimer(c.listener.config.IdleMax)
	defer idle.Stop()
	for !c.session.Ready() {
		select {
		case <-c.room:
		case <-idle.C:
			if c.nothingSent() && c.session.stuck() {
				return errIdle
			}
			idle.Reset(c.listener.config.IdleMax)
		case <-c.stop:
			return errStopping
		}
	}
	c.frame.waited(began)
	return nil
}

// read reads what there is, or waits for it: for a new request as long as a connection may be idle, for the rest of one until its time
// is over, and for what shows who the client is until loginTime.
func (c *conn) read() (int, error) {
	for {
		until, why := time.Now().Add(c.listener.config.IdleMax), errIdle
		if c.cutter.Partial() {
			until, why = c.frame.deadline(c.listener.config.FrameTime, c.cutter.Declared()), errSlow
		}
		if c.guarded() {
			if login := c.accepted.Add(c.listener.config.LoginTime); login.Before(until) {
				until, why = login, errNoLogin
			}
		}
		if err := c.nc.SetReadDeadline(until); err != nil {
			return 0, err
		}
		if err := c.checkDraining(); err != nil {
			return 0, err
		}
		n, err := c.readSome()
		if n > 0 {
			return n, nil
		}
		switch {
		case !errors.Is(err, os.ErrDeadlineExceeded):
			return 0, err
		case c.draining.Load():
			return 0, errStopping
		case why != errIdle:
			return 0, why
		case c.nothingSent(): // a connection that only waits for answers is not idle
			return 0, errIdle
		}
	}
}

// nothingSent reports that no answer left for as long as a connection may be idle.
func (c *conn) nothingSent() bool {
	return time.Since(time.Unix(0, c.lastSent.Load())) >= c.listener.config.IdleMax
}

// readSome is one read. A silent connection holds no buffer meanwhile: where the kernel does not let us wait without one, the first byte of a request
// is waited for alone.
func (c *conn) readSome() (int, error) {
	switch {
	case c.kernel.usable():
		return c.kernel.read(c)
	case c.cutter.Partial():
		return c.nc.Read(c.cutter.Space())
	}
	c.cutter.Rest()
	n, err := c.nc.Read(c.first[:])
	if n > 0 {
		copy(c.cutter.Space(), c.first[:n])
	}
	return n, err
}

// drain stops receiving at drainDeadline. The requests until then get their responses.
func (c *conn) drain() {
	c.draining.Store(true)
	c.session.Hurry()
	_ = c.nc.SetReadDeadline(c.drainDeadline())
}

// finish waits until every request is answered and every reply written. It asks in this order: a reply leaves the session after
// sending was set.
func (c *conn) finish() {
	for !c.session.Idle() || c.sending.Load() {
		select {
		case <-c.room:
		case <-c.stop:
			return
		}
	}
}

// sendReady sends all replies that are ready.
func (c *conn) sendReady(o *wire.Out) error {
	for {
		c.sending.Store(true)
		err := c.session.Drain(o)
		more := o.Len() > 0
		if more {
			if werr := c.write(o); werr != nil {
				return werr
			}
			o.Reset(outKeep)
		}
		c.sending.Store(false)
		poke(c.room)
		if err != nil || !more {
			return err
		}
	}
}

// write sends everything in o.
func (c *conn) write(o *wire.Out) error {
	m := &c.listener.server.Metrics
	m.BytesOut.Add(int64(o.Len()))
	c.lastSent.Store(time.Now().UnixNano())
	if o.Err != nil {
		return o.Err
	}
	if t, ok := c.nc.(*tls.Conn); ok {
		return t.NetConn().(*tlsSocket).together(func() error { return c.writeAll(o) })
	}
	return c.writeAll(o)
}

func (c *conn) writeAll(o *wire.Out) error {
	at := 0
	for rest := o.Splices; len(rest) > 0; {
		n, err := c.writeSmall(o, at, rest)
		if err != nil {
			return err
		}
		if n > 0 {
			at, rest = rest[n-1].At, rest[n:]
			continue
		}
		s := rest[0]
		if err := c.writeBytes(o.Buf[at:s.At], true); err != nil {
			return err
		}
		at, rest = s.At, rest[1:]
		if err := c.writeRange(s.Range); err != nil {
			return err
		}
	}
	return c.writeBytes(o.Buf[at:], false)
}

// writeSmall sends by one write the small ranges that rest begins with, and what o has before each from at on. It returns how many.
func (c *conn) writeSmall(o *wire.Out, at int, rest []wire.Splice) (int, error) {
	if !rest[0].Small() {
		return 0, nil
	}
	buf := rangeBuffers.Get().(*[rangeBuffer]byte)
	defer rangeBuffers.Put(buf)
	b, n, err := o.Gather(buf[:0], at, rest)
	if err != nil {
		return 0, err
	}
	return n, c.writeBytes(b, false)
}

// progressed notes that the client takes what is sent to it.
func (c *conn) progressed() { c.progress.Store(time.Now().UnixNano()) }

func (c *conn) sendDeadline() error {
	return c.nc.SetWriteDeadline(time.Now().Add(c.listener.config.SendTime))
}

// writeBytes writes b; more says that something follows at once, so that the kernel may wait for it.
func (c *conn) writeBytes(b []byte, more bool) error {
	if len(b) == 0 {
		return nil
	}
	if err := c.sendDeadline(); err != nil {
		return err
	}
	defer c.progressed()
	if more && c.kernel.usable() {
		return c.kernel.writeMore(b)
	}
	_, err := c.nc.Write(b)
	return err
}

// rangeBuffers are lent while a piece of a file is on its way.
var rangeBuffers = sync.Pool{New: func() any { return new([rangeBuffer]byte) }}

// writeRange sends a run of bytes of a file: by sendfile where the kernel can, else through a buffer.
func (c *conn) writeRange(r wire.Range) error {
	if sent, err := c.kernel.sendFile(c, r); sent || err != nil {
		return err
	}
	buf := rangeBuffers.Get().(*[rangeBuffer]byte)
	defer rangeBuffers.Put(buf)
	for r.Len > 0 {
		part := buf[:min(r.Len, len(buf))]
		if n, err := r.File.ReadAt(part, r.Pos); n < len(part) {
			return &wire.UnreadableError{Pos: r.Pos, Len: len(part), Err: err}
		}
		if err := c.sendDeadline(); err != nil {
			return err
		}
		if _, err := c.nc.Write(part); err != nil {
			return err
		}
		c.progressed()
		r.Pos, r.Len = r.Pos+int64(len(part)), r.Len-len(part)
	}
	return nil
}
