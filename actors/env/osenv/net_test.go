package osenv

import (
	"bytes"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"io"
	"math/big"
	"net"
	"syscall"
	"testing"
	"time"

	"github.com/troupe-broker/troupe/actors/env"
	"github.com/troupe-broker/troupe/actors/testkit"
)

// ear is a Receiver that says over channels what it hears.
type ear struct {
	got     chan []byte
	written chan struct{}
	closed  chan error
}

func newEar() *ear {
	return &ear{make(chan []byte, 1000), make(chan struct{}, 1000), make(chan error, 1)}
}

func (e *ear) Received(b []byte) { e.got <- bytes.Clone(b) }
func (e *ear) Written()          { e.written <- struct{}{} }
func (e *ear) Closed(err error)  { e.closed <- err; close(e.got) }

func TestBytesTravelThere(t *testing.T) {
	certificate, pool := selfSigned(t)
	for name, n := range map[string]TCP{
		"plaintext":                     {},
		"plaintext to a mixed listener": {Server: &tls.Config{}, Mixed: true},
		"TLS to a mixed listener": {
			Server: &tls.Config{Certificates: []tls.Certificate{certificate}}, Mixed: true,
			Client: func() *tls.Config { return &tls.Config{RootCAs: pool} },
		},
		"TLS, each side proving who it is": {
			Server: &tls.Config{Certificates: []tls.Certificate{certificate}, ClientAuth: tls.RequireAndVerifyClientCert, ClientCAs: pool},
			Client: func() *tls.Config {
				return &tls.Config{Certificates: []tls.Certificate{certificate}, RootCAs: pool}
			},
		},
	} {
		t.Run(name, func(t *testing.T) {
			there, here := newEar(), newEar()
			l, err := n.Listen("127.0.0.1:0", func(c env.Conn) { c.Receive(there) })
			if err != nil {
				t.Fatal(err)
			}
			defer l.Close()
			dialed := make(chan env.Conn)
			n.Dial(l.Address(), time.Minute, func(c env.Conn, err error) {
				if err != nil {
					t.Error(err)
				}
				dialed <- c
			})
			c := <-dialed
			c.Receive(here)
			var want, got []byte
			for i := range 100 {
				b := bytes.Repeat([]byte{byte(i)}, i*1000)
				want = append(want, b...)
				if !c.Write(b) {
					<-here.written
				}
			}
			c.Close()
			for b := range there.got {
				got = append(got, b...)
			}
			if err := <-there.closed; !bytes.Equal(got, want) || !errors.Is(err, io.EOF) {
				t.Errorf("%d bytes of %d, then %v", len(got), len(want), err)
			}
			if err := <-here.closed; err != nil {
				t.Errorf("closed here, and heard %v", err)
			}
		})
	}
}

func TestAResolvedAddressIsVerifiedByItsName(t *testing.T) {
	certificate, pool := selfSigned(t)
	n := TCP{Server: &tls.Config{Certificates: []tls.Certificate{certificate}}}
	n.Client = func() *tls.Config { return &tls.Config{RootCAs: pool} }
	l, err := n.Listen("127.0.0.1:0", func(c env.Conn) { c.Receive(newEar()) })
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = l.Close() }()
	resolved, dialed := make(chan []string), make(chan error)
	n.Resolve(l.Address(), time.Minute, func(found []string) { resolved <- found })
	for address, valid := range map[string]bool{(<-resolved)[0]: true, "other.test/" + l.Address(): false} {
		n.Dial(address, time.Minute, func(c env.Conn, err error) {
			if err == nil {
				c.Close()
			}
			dialed <- err
		})
		if err := <-dialed; (err == nil) != valid {
			t.Errorf("%s: %v", address, err)
		}
	}
}

func TestNobodyListens(t *testing.T) {
	l, err := TCP{}.Listen(testkit.Address(t), func(env.Conn) {})
	if err != nil {
		t.Fatal(err)
	}
	if err := l.Close(); err != nil {
		t.Fatal(err)
	}
	done := make(chan error)
	TCP{}.Dial(l.Address(), time.Minute, func(_ env.Conn, err error) { done <- err })
	if err := <-done; !errors.Is(err, syscall.ECONNREFUSED) {
		t.Errorf("%v", err)
	}
}

// selfSigned is a certificate of 127.0.0.1, and what trusts it.
func selfSigned(t *testing.T) (tls.Certificate, *x509.CertPool) {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	template := &x509.Certificate{
		SerialNumber: big.NewInt(1), NotAfter: time.Now().Add(time.Hour), IPAddresses: []net.IP{net.IPv4(127, 0, 0, 1)},
		IsCA: true, BasicConstraintsValid: true, KeyUsage: x509.KeyUsageDigitalSignature | x509.KeyUsageCertSign,
	}
	der, err := x509.CreateCertificate(rand.Reader, template, template, &key.PublicKey, key)
	if err != nil {
		t.Fatal(err)
	}
	parsed, err := x509.ParseCertificate(der)
	if err != nil {
		t.Fatal(err)
	}
	pool := x509.NewCertPool()
	pool.AddCert(parsed)
	return tls.Certificate{Certificate: [][]byte{der}, PrivateKey: key}, pool
}
