package kafka

import (
	"io"
	"net"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/troupe-broker/troupe/transport/kafka/wire"
)

// twoFiles is read from one file, and gives sendfile another.
type twoFiles struct {
	io.ReaderAt
	given *os.File
}

func (f twoFiles) WithFD(use func(fd uintptr)) error {
	use(f.given.Fd())
	return nil
}

// sendRange has a connection send a file whose descriptor is that of name in its directory, and checks what arrives.
func sendRange(t *testing.T, name string) *conn {
	const text = "some records"
	dir := t.TempDir()
	if err := os.WriteFile(filepath.Join(dir, "segment"), []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	open := func(name string) *os.File {
		f, err := os.Open(filepath.Join(dir, name))
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = f.Close() })
		return f
	}
	l := listen(t, newLiveWorld(t, quiet()), ListenerConfig{SendTime: time.Minute})
	shut(l) // its port is free
	socket, err := net.Listen("tcp", l.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	defer socket.Close()
	client, err := net.Dial("tcp", socket.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	c := &conn{listener: l}
	if c.nc, err = socket.Accept(); err != nil {
		t.Fatal(err)
	}
	c.kernel.init(c.nc)
	err = c.writeRange(wire.Range{File: twoFiles{open("segment"), open(name)}, Len: len(text)})
	_ = c.nc.Close()
	if got, _ := io.ReadAll(client); err != nil || string(got) != text {
		t.Fatalf("%q has arrived: %v", got, err)
	}
	return c
}

// Who has a large answer waiting behind a fetch is ended when it takes nothing while others wait for room.
func TestWhoTakesRecordsBySendfileReads(t *testing.T) {
	if c := sendRange(t, "segment"); c.progress.Load() == 0 {
		t.Error("the client counts as one that has taken nothing")
	}
}

// Of a file system that cannot splice, sendfile says what it says of a directory.
func TestWhatSendfileDoesNotTakeIsCopied(t *testing.T) {
	sendRange(t, ".")
}
