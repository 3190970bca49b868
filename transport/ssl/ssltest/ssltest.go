// Package ssltest makes certificates for tests: authorities, and what they sign.
package ssltest

import (
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"math/big"
	"net"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/troupe-broker/troupe/transport/ssl/authority"
)

// Certificate is one with its key.
type Certificate struct{ *authority.Issued }

// Authority makes a certificate that signs others.
func Authority(t testing.TB, name string) *Certificate {
	t.Helper()
	return sign(t, nil, name, func(c *x509.Certificate) {
		c.IsCA, c.BasicConstraintsValid, c.KeyUsage = true, true, x509.KeyUsageCertSign
	})
}

// SelfSigned makes a certificate that only itself vouches for.
func SelfSigned(t testing.TB, name string, change ...func(*x509.Certificate)) *Certificate {
	t.Helper()
	return sign(t, nil, name, change...)
}

// Sign makes a certificate for localhost and 127.0.0.1, valid for an hour, unless it is changed.
func (by *Certificate) Sign(t testing.TB, name string, change ...func(*x509.Certificate)) *Certificate {
	t.Helper()
	return sign(t, by, name, change...)
}

func sign(t testing.TB, by *Certificate, name string, change ...func(*x509.Certificate)) *Certificate {
	t.Helper()
	now := time.Now()
	c := &x509.Certificate{
		Subject: pkix.Name{CommonName: name}, NotBefore: now.Add(-time.Hour), NotAfter: now.Add(time.Hour),
		DNSNames: []string{"localhost"}, IPAddresses: []net.IP{net.IPv4(127, 0, 0, 1)}, KeyUsage: x509.KeyUsageDigitalSignature,
		ExtKeyUsage: []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth, x509.ExtKeyUsageClientAuth},
	}
	for _, f := range change {
		f(c)
	}
	var parent *authority.Issued
	if by != nil {
		parent = by.Issued
	}
	out, err := authority.Certify(c, parent)
	if err != nil {
		t.Fatal(err)
	}
	return &Certificate{out}
}

// Revoke returns a revocation list in PEM.
func (by *Certificate) Revoke(t testing.TB, c *Certificate) string {
	t.Helper()
	issuer := *by.Leaf
	issuer.KeyUsage |= x509.KeyUsageCRLSign
	entries := []x509.RevocationListEntry{{SerialNumber: c.Leaf.SerialNumber, RevocationTime: time.Now()}}
	list := &x509.RevocationList{Number: big.NewInt(1), RevokedCertificateEntries: entries}
	der, err := x509.CreateRevocationList(rand.Reader, list, &issuer, by.Key)
	if err != nil {
		t.Fatal(err)
	}
	return string(pem.EncodeToMemory(&pem.Block{Type: "X509 CRL", Bytes: der}))
}

// Expired changes a certificate to one whose time is over.
func Expired(c *x509.Certificate) { c.NotAfter = time.Now().Add(-time.Minute) }

// Early changes a certificate to one whose time is still to come.
func Early(c *x509.Certificate) { c.NotBefore = time.Now().Add(time.Minute) }

// For changes for which host a certificate is.
func For(host string) func(*x509.Certificate) {
	return func(c *x509.Certificate) { c.DNSNames, c.IPAddresses = []string{host}, nil }
}

// Chain is the certificate in PEM.
func (c *Certificate) Chain() string { return string(c.Issued.Chain()) }

// Private is the key in PEM.
func (c *Certificate) Private(t testing.TB) string {
	t.Helper()
	text, err := c.Issued.Private()
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

// Keystore writes the certificate and its key into a new file, in PEM.
func (c *Certificate) Keystore(t testing.TB) string {
	t.Helper()
	return File(t, c.Chain()+c.Private(t))
}

// Truststore writes the certificate alone into a new file, in PEM.
func (c *Certificate) Truststore(t testing.TB) string {
	t.Helper()
	return File(t, c.Chain())
}

// TLS is the certificate as crypto/tls wants it.
func (c *Certificate) TLS() tls.Certificate {
	return tls.Certificate{Certificate: [][]byte{c.Leaf.Raw}, PrivateKey: c.Key, Leaf: c.Leaf}
}

// Pool holds these certificates.
func Pool(all ...*Certificate) *x509.CertPool {
	pool := x509.NewCertPool()
	for _, c := range all {
		pool.AddCert(c.Leaf)
	}
	return pool
}

// File writes a text into a new file.
func File(t testing.TB, text string) string {
	t.Helper()
	name := filepath.Join(t.TempDir(), "store")
	Replace(t, name, text)
	return name
}

// Replace puts a text in the place of a file, as whoever renews a certificate should.
func Replace(t testing.TB, name, text string) {
	t.Helper()
	if err := os.WriteFile(name+".new", []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	if err := os.Rename(name+".new", name); err != nil {
		t.Fatal(err)
	}
}
