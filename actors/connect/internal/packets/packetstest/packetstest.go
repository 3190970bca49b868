// Package packetstest is a server of MySQL that says what a test wants it to.
package packetstest

import (
	"bufio"
	"crypto/ed25519"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"io"
	"net"
	"strings"
	"testing"
)

// The bodies of packets.
const (
	// Greeting offers TLS and mysql_native_password.
	Greeting = "\x0a11.4.0-MariaDB\x00\x01\x00\x00\x0012345678\x00\x01\x8a\x2d\x02\x00\x08\x00\x15\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00123456789012\x00mysql_native_password\x00"
	OK       = "\x00\x00\x00\x02\x00\x00\x00"
	EOF      = "\xfe\x00\x00\x02\x00"
	// Column is one of text.
	Column = "\x03def\x00\x00\x00\x01c\x00\x0c\x2d\x00\x00\x00\x00\x00\xfd\x00\x00\x00\x00\x00"
)

// Full is the size of a packet that goes on in the next one.
const Full = 1<<24 - 1

// Answer is written packet by packet.
type Answer struct {
	To       io.Writer
	Sequence byte
}

// Send reports whether the client has taken all.
func (a *Answer) Send(bodies ...string) (ok bool) {
	for _, body := range bodies {
		a.To.Write([]byte{byte(len(body)), byte(len(body) >> 8), byte(len(body) >> 16), a.Sequence})
		a.Sequence++
		if _, err := io.WriteString(a.To, body); err != nil {
			return false
		}
	}
	return true
}

// Repeat sends a packet so many times, or until the client hangs up.
func (a *Answer) Repeat(times int, body string) {
	to, buffer := a.To, bufio.NewWriter(a.To)
	for a.To = buffer; times > 0 && a.Send(body); times-- {
	}
	buffer.Flush()
	a.To = to
}

// Table are the packets of rows, whose values have up to 250 bytes.
func Table(columns int, values ...string) []string {
	all := []string{string([]byte{byte(columns)})}
	for range columns {
		all = append(all, Column)
	}
	all = append(all, EOF)
	for i, v := range values {
		if i%columns == 0 {
			all = append(all, "")
		}
		all[len(all)-1] += string([]byte{byte(len(v))}) + v
	}
	return append(all, EOF)
}

// Serve lets everybody in until the test ends. answer is called for every command but SET, and with "" in place of the greeting: if it sends nothing, the usual is sent.
func Serve(t *testing.T, address string, answer func(command string, a *Answer)) {
	listener, err := net.Listen("tcp", address)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { listener.Close() })
	public, private, _ := ed25519.GenerateKey(nil)
	certificate, _ := x509.CreateCertificate(rand.Reader, &x509.Certificate{}, &x509.Certificate{}, public, private)
	secure := &tls.Config{Certificates: []tls.Certificate{{Certificate: [][]byte{certificate}, PrivateKey: private}}}
	go func() {
		for conn, err := listener.Accept(); err == nil; conn, err = listener.Accept() {
			go converse(conn, secure, answer)
		}
	}()
}

func converse(conn net.Conn, secure *tls.Config, answer func(string, *Answer)) {
	defer conn.Close()
	a := &Answer{To: conn}
	if answer("", a); a.Sequence != 0 {
		return
	}
	a.Send(Greeting)
	for {
		var header [4]byte
		io.ReadFull(conn, header[:])
		body := make([]byte, int(header[0])|int(header[1])<<8|int(header[2])<<16)
		if _, err := io.ReadFull(conn, body); err != nil || len(body) == 0 {
			return
		}
		a = &Answer{To: conn, Sequence: header[3] + 1}
		switch command := string(body); {
		case header[3] == 1 && len(body) == 32:
			conn = tls.Server(conn, secure)
		case header[3] != 0 || strings.HasPrefix(command, "\x03SET "):
			a.Send(OK)
		default:
			if answer(command, a); a.Sequence == 1 {
				a.Send(OK)
			}
		}
	}
}
