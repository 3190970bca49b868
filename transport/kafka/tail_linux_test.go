package kafka

import (
	"bytes"
	"io"
	"math/rand/v2"
	"net"
	"testing"

	"github.com/troupe-broker/troupe/actors/env"
	"github.com/troupe-broker/troupe/actors/testkit"
	"github.com/troupe-broker/troupe/transport/kafka/wire"
)

// storedBytes is a file without a descriptor.
type storedBytes struct {
	env.File
	content []byte
}

func (f storedBytes) ReadAt(b []byte, off int64) (int, error) { return copy(b, f.content[off:]), nil }

// evictingTail has evicted the requested bytes at every third visit, and reuses its memory after each of the others.
type evictingTail struct {
	storedBytes
	visits int
}

func (f *evictingTail) Visit(off int64, length int, memory func([][]byte), disk func(env.File, int)) error {
	f.visits++
	if f.visits%3 == 0 {
		disk(f.storedBytes, min(length, 1000))
		return nil
	}
	lent := bytes.Clone(f.content[off:][:length])
	memory([][]byte{lent[:length/3], lent[length/3:]})
	clear(lent)
	return nil
}

func TestTailIsSentIntactThroughShortWritesAndEvictions(t *testing.T) {
	l := listen(t, newLiveWorld(t, quiet()), ListenerConfig{})
	sender, receiver := socketPair(t)
	content := make([]byte, 3*tailWriteMax)
	_, _ = rand.NewChaCha8([32]byte{}).Read(content)
	c := &conn{nc: sender, listener: l}
	c.kernel.init(sender)
	tail := &evictingTail{storedBytes: storedBytes{content: content}}
	sent := make(chan error, 1)
	go func() {
		sent <- c.writeRange(wire.Range{File: tail, Pos: 7, Len: len(content) - 7})
		_ = sender.Close()
	}()
	got, err := io.ReadAll(receiver)
	if err != nil {
		t.Fatal(err)
	}
	if err := <-sent; err != nil {
		t.Fatal(err)
	}
	if !bytes.Equal(got, content[7:]) || tail.visits < 3 {
		t.Errorf("received %d bytes in %d visits, want the %d of the range", len(got), tail.visits, len(content)-7)
	}
}

// socketPair connects two TCP sockets. The first has a small send buffer.
func socketPair(t *testing.T) (sender, receiver net.Conn) {
	listener, err := net.Listen("tcp", testkit.Address(t))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = listener.Close() })
	sender, err = net.Dial("tcp", listener.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	if err := sender.(*net.TCPConn).SetWriteBuffer(128 << 10); err != nil {
		t.Fatal(err)
	}
	receiver, err = listener.Accept()
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = receiver.Close() })
	return sender, receiver
}
