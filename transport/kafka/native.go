package kafka

import (
	"errors"
	"fmt"
	"os"
	"sync"
	"time"

	"github.com/troupe-broker/troupe/actors/env"
	"github.com/troupe-broker/troupe/transport/kafka/api"
	"github.com/troupe-broker/troupe/transport/kafka/wire"
	"github.com/troupe-broker/troupe/transport/peer"
)

// nativeReadBuffer is the size in bytes of a native connection's receive buffer. Larger frames have their own.
const nativeReadBuffer = 32 << 10

var errNativeDisabled = &peer.EndError{
	End:    peer.EndedVersion,
	Reason: "this listener serves only the Kafka protocol (native.clients.enable=false)",
}

// switches reports whether the client begins the native protocol. It may do so in place of its first request after
// ApiVersions and SASL.
func (c *conn) switches() bool {
	return !c.session.requested.Load() && peer.BeginsPreface(c.cutter.Pending())
}

// serveNative runs the rest of the connection on the receiver's goroutine, and returns why it ended.
func (c *conn) serveNative() error {
	c.finish() // the sender writes nothing after this
	login, rejected := c.nativeLogin()
	if rejected != nil {
		_ = c.writeBytes(peer.Rejection(rejected), false)
		return nativeEnd(rejected)
	}
	c.greet()
	c.session.requested.Store(true)
	n := &nativeConn{conn: c, receiver: make(chan env.Receiver, 1), writes: make(chan []byte, 1), why: errStopping}
	c.listener.config.Native(&peer.Switched{
		Conn: n, Login: login, Memory: c.account.memory, MessageMax: int(c.listener.config.RequestMaxBytes),
		Ending: func(why *peer.EndError) { n.why = nativeEnd(why) },
	})
	select {
	case r := <-n.receiver:
		return n.run(r)
	case <-c.stop:
		return errStopping // a session that still starts ends by its greeting timeout
	}
}

func (c *conn) nativeLogin() (*peer.Login, *peer.EndError) {
	if c.listener.config.Native == nil {
		return nil, errNativeDisabled
	}
	c.session.mu.Lock()
	defer c.session.mu.Unlock()
	return c.session.conn.NativeLogin()
}

var nativeEnds = map[peer.End]api.End{
	peer.EndedClosed: api.EndedByClient, peer.EndedReset: api.EndedByClient, peer.EndedReplaced: api.EndedByClient,
	peer.EndedStopping: api.EndedStopping, peer.EndedSilent: api.EndedSlow, peer.EndedMalformed: api.EndedMalformed,
	peer.EndedVersion: api.EndedUnsupported, peer.EndedSecret: api.EndedLogin, peer.EndedCrowded: api.EndedCrowded,
}

// nativeEnd translates the end of a native session. The reason may quote the client, so it stays out of the innermost
// error: see kindOf.
func nativeEnd(why *peer.EndError) error {
	end, ok := nativeEnds[why.End]
	if !ok {
		end = api.EndedOther
	}
	return fmt.Errorf("%w: %.300s", &api.EndError{End: end, Reason: "native protocol, " + end.String()}, why.Reason)
}

// nativeConn is the env.Conn of a connection that has switched.
type nativeConn struct {
	conn     *conn
	receiver chan env.Receiver // holds one
	writes   chan []byte       // holds one, so that Write never waits
	why      error             // for Close; the native session's
}

// Receive implements env.Conn.
func (n *nativeConn) Receive(r env.Receiver) { n.receiver <- r }

// Write implements env.Conn.
func (n *nativeConn) Write(b []byte) bool {
	n.writes <- b
	return false
}

// Close implements env.Conn.
func (n *nativeConn) Close() { go n.conn.end(n.why) }

// Remote implements env.Conn.
func (n *nativeConn) Remote() string { return n.conn.nc.RemoteAddr().String() }

// run moves bytes in both directions until the connection has ended.
func (n *nativeConn) run(r env.Receiver) error {
	var writer sync.WaitGroup
	writer.Go(func() { n.write(r) })
	err := n.read(r)
	if errors.Is(err, os.ErrDeadlineExceeded) { // only drain sets one
		err = errStopping
	}
	n.conn.end(err)
	writer.Wait()
	r.Closed(err)
	return err
}

func (n *nativeConn) read(r env.Receiver) error {
	c := n.conn
	r.Received(c.cutter.Pending())
	c.cutter.Close()
	_ = c.nc.SetReadDeadline(time.Time{}) // the native session has its own timeouts
	own := make([]byte, nativeReadBuffer)
	placer, _ := r.(env.Placer)
	err := c.checkDraining()
	for err == nil {
		buf := own
		if placer != nil && placer.Room() != nil {
			buf = placer.Room()
		}
		var size int
		size, err = c.nc.Read(buf)
		c.growth.Received(size)
		c.listener.server.Metrics.BytesIn.Add(int64(size))
		r.Received(buf[:size])
	}
	return err
}

func (n *nativeConn) write(r env.Receiver) {
	var o wire.Out
	for {
		select {
		case o.Buf = <-n.writes:
		case <-n.conn.stop:
			return
		}
		if err := n.conn.write(&o); err != nil {
			n.conn.end(err)
			return
		}
		o.Buf = nil
		r.Written()
	}
}
