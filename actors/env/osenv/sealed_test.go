package osenv

import (
	"bytes"
	"crypto/tls"
	"io"
	"testing"
	"time"

	"github.com/troupe-broker/troupe/actors/env"
)

// Small writes are encrypted by their caller. When the socket takes only a part, the rest must follow intact.
func TestTLSWritesSurviveAFullSocket(t *testing.T) {
	certificate, pool := selfSigned(t)
	accepted, here := make(chan env.Conn, 1), newEar()
	server := TCP{Server: &tls.Config{Certificates: []tls.Certificate{certificate}}}
	l, err := server.Listen("127.0.0.1:0", func(c env.Conn) { c.Receive(here); accepted <- c })
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = l.Close() }()
	reader, err := tls.Dial("tcp", l.Address(), &tls.Config{RootCAs: pool})
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = reader.Close() }()
	c := <-accepted
	defer c.Close()
	if c.Write([]byte{0}) {
		t.Fatal("the first write did not wait for the handshake")
	}
	<-here.written
	want := []byte{0}
	for round := range 3 {
		inline := 0
		for full := false; !full; inline++ {
			b := bytes.Repeat([]byte{byte(inline)}, 40_001)
			want, full = append(want, b...), !c.Write(b)
		}
		got := make([]byte, len(want))
		_ = reader.SetReadDeadline(time.Now().Add(time.Minute))
		if _, err := io.ReadFull(reader, got); err != nil || !bytes.Equal(got, want) || inline < 2 {
			t.Fatalf("round %d, %d writes: equal %t, %v", round, inline, bytes.Equal(got, want), err)
		}
		<-here.written
		want = nil
	}
}
