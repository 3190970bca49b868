package kafka

import (
	"errors"
	"net"
	"syscall"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/testkit"
)

// lateListener returns an accepted connection only once it is closed.
type lateListener struct {
	net.Listener
	accepted, closed chan struct{}
}

func (l *lateListener) Accept() (net.Conn, error) {
	nc, err := l.Listener.Accept()
	if err == nil {
		close(l.accepted)
		<-l.closed
	}
	return nc, err
}

func (l *lateListener) Close() error {
	defer close(l.closed)
	return l.Listener.Close()
}

// expectFirstResponse stops the listener, and only then sends the requests of a client that connects.
func expectFirstResponse(t *testing.T, l *Listener, nc net.Conn) {
	t.Helper()
	l.firstRequestTime = testkit.Timeout
	closed := make(chan error, 1)
	go func() { closed <- l.Close(t.Context()) }()
	testkit.Until(t, "the connection drains", func() (draining bool) {
		l.each(func(c *conn) { draining = c.draining.Load() })
		return draining || len(closed) > 0
	})
	exchange(t, nc, 3, versionsRequest())
	exchange(t, nc, 9, kmsg.NewPtrMetadataRequest())
	gone(t, nc)
	if err := <-closed; err != nil {
		t.Error(err)
	}
}

func TestStoppingListenerRespondsToTheFirstRequest(t *testing.T) {
	t.Run("accepted before the stop", func(t *testing.T) {
		l := listen(t, newLiveWorld(t, quiet()), ListenerConfig{})
		nc := dial(t, l)
		exchange(t, nc, 3, versionsRequest())
		expectFirstResponse(t, l, nc)
	})
	t.Run("accepted during the stop", func(t *testing.T) {
		late := &lateListener{accepted: make(chan struct{}), closed: make(chan struct{})}
		open := func(network, address string) (_ net.Listener, err error) {
			late.Listener, err = net.Listen(network, address)
			return late, err
		}
		l := listen(t, newLiveWorld(t, quiet()), ListenerConfig{Listen: open})
		nc := dial(t, l)
		<-late.accepted
		expectFirstResponse(t, l, nc)
	})
}

func TestStoppingListenerResetsAConnectionWithoutARequest(t *testing.T) {
	l := listen(t, newLiveWorld(t, quiet()), ListenerConfig{})
	l.firstRequestTime = 0
	nc := dial(t, l)
	exchange(t, nc, 3, versionsRequest())
	if err := l.Close(t.Context()); err != nil {
		t.Fatal(err)
	}
	if _, err := nc.Read(make([]byte, 1)); !errors.Is(err, syscall.ECONNRESET) {
		t.Errorf("got %v, want a reset, which clients retry", err)
	}
}
