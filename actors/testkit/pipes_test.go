package testkit

import (
	"errors"
	"io"
	"net"
	"syscall"
	"testing"
)

func TestAClosedPipeFailsLikeASocket(t *testing.T) {
	here, there := net.Pipe()
	closed, peer := LikeSocket(here), LikeSocket(there)
	if err := closed.Close(); err != nil {
		t.Fatal(err)
	}
	if _, err := closed.Read(make([]byte, 1)); !errors.Is(err, net.ErrClosed) {
		t.Errorf("read from the closed end: %v", err)
	}
	if _, err := peer.Read(make([]byte, 1)); !errors.Is(err, io.EOF) {
		t.Errorf("read from its peer: %v", err)
	}
	for _, end := range []net.Conn{closed, peer} {
		if _, err := end.Write([]byte{1}); !errors.Is(err, syscall.EPIPE) {
			t.Errorf("write: %v", err)
		}
	}
}
