package kafka

import (
	"bytes"
	"crypto/aes"
	"crypto/cipher"
	"crypto/hmac"
	"crypto/sha256"
	"crypto/tls"
	"encoding/binary"
	"fmt"
	"net"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/transport/kafka/api"
)

// Types of records, and where a hello has its random in the first one. Source: RFC 5246.
const recordHandshake, recordData, randomAt = 22, 23, 11

// tapped remembers what passes.
type tapped struct {
	net.Conn
	in, out []byte
}

func (c *tapped) Read(b []byte) (int, error) {
	n, err := c.Conn.Read(b)
	c.in = append(c.in, b[:n]...)
	return n, err
}

func (c *tapped) Write(b []byte) (int, error) {
	c.out = append(c.out, b...)
	return c.Conn.Write(b)
}

// sealer makes the records of a client of TLS 1.2 with AES-128-GCM that follow its handshake: crypto/tls makes none but of data. Source: RFC 5246 6.3, RFC 5288.
func sealer(t *testing.T, keyLog string, serverRandom []byte) func(kind byte, content []byte) []byte {
	var clientRandom, master, keys []byte
	if _, err := fmt.Sscanf(keyLog, "CLIENT_RANDOM %x %x", &clientRandom, &master); err != nil {
		t.Fatal(err)
	}
	sign := func(b []byte) []byte {
		mac := hmac.New(sha256.New, master)
		mac.Write(b)
		return mac.Sum(nil)
	}
	seed := slices.Concat([]byte("key expansion"), serverRandom, clientRandom)
	for a := sign(seed); len(keys) < 40; a = sign(a) {
		keys = append(keys, sign(slices.Concat(a, seed))...)
	}
	block, _ := aes.NewCipher(keys[:16])
	gcm, _ := cipher.NewGCM(block)
	sequence := uint64(0) // of Finished
	return func(kind byte, content []byte) []byte {
		sequence++
		number := binary.BigEndian.AppendUint64(nil, sequence)
		head := func(size int) []byte { return binary.BigEndian.AppendUint16([]byte{kind, 3, 3}, uint16(size)) }
		sealed := gcm.Seal(nil, slices.Concat(keys[32:36], number), content, slices.Concat(number, head(len(content))))
		return slices.Concat(head(len(number)+len(sealed)), number, sealed)
	}
}

// A second handshake would cost a signature as often as a client likes, past the lobby and every rate, and could change who it is.
func TestARenegotiationEndsTheConnection(t *testing.T) {
	w := newLiveWorld(t, quiet())
	l := listen(t, w, ListenerConfig{TLS: certificate(t)})
	var keyLog bytes.Buffer
	socket := &tapped{Conn: dial(t, l)}
	nc := tls.Client(socket, &tls.Config{
		InsecureSkipVerify: true, KeyLogWriter: &keyLog, MaxVersion: tls.VersionTLS12,
		CipherSuites: []uint16{tls.TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256, tls.TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256},
	})
	if err := nc.Handshake(); err != nil {
		t.Fatal(err)
	}
	hello, seal := socket.out[5:][:binary.BigEndian.Uint16(socket.out[3:])], sealer(t, keyLog.String(), socket.in[randomAt:][:32])
	req := kmsg.NewPtrApiVersionsRequest()
	request := kmsg.NewRequestFormatter().AppendRequest(nil, req, 5)
	_, _ = socket.Write(seal(recordData, request))
	receive(t, nc, req) // so the records are made right

	_, _ = socket.Write(append(seal(recordHandshake, hello), seal(recordData, request)...))
	if n, err := nc.Read(make([]byte, 1)); n > 0 || err == nil || !strings.Contains(err.Error(), "remote error: tls: unexpected message") {
		t.Errorf("%d bytes, %v", n, err)
	}
	_ = gone(t, socket)
	if got := endsOf(&w.server.Metrics); len(got) != 1 || got[api.EndedOther.String()] != 1 {
		t.Errorf("ended by %v", got)
	}
}
