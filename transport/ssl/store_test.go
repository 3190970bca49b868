package ssl

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"strings"
	"testing"

	"software.sslmate.com/src/go-pkcs12"

	"github.com/troupe-broker/troupe/transport/ssl/ssltest"
)

// keytool writes entries as they came: an authority that was imported before the key stands first.
func TestTheCertificateOfAKeyNeedNotBeTheFirstInPKCS12(t *testing.T) {
	ca := ssltest.Authority(t, "ca")
	c := ca.Sign(t, "broker")
	open := func(others ...*x509.Certificate) (*Stores, error) {
		der, err := pkcs12.Modern.Encode(c.Key, ca.Leaf, others, "changeit")
		if err != nil {
			t.Fatal(err)
		}
		return Open(settings(map[string]string{"ssl.keystore.location": ssltest.File(t, string(der)), "ssl.keystore.password": "changeit"}), true)
	}
	if _, err := open(ca.Sign(t, "other").Leaf); err == nil || !strings.Contains(err.Error(), "does not match") {
		t.Errorf("no certificate is that of the key: %v", err)
	}
	s, err := open(c.Leaf, ca.Leaf)
	if err != nil {
		t.Fatal(err)
	}
	if err := meet(s.Server(), &tls.Config{RootCAs: ssltest.Pool(ca), ServerName: "localhost"}); err != nil || !s.Expires().Equal(c.Leaf.NotAfter) {
		t.Errorf("until %v: %v", s.Expires(), err)
	}
}

// So is cacerts since Java 18, whose password has been changeit in everybody's settings.
func TestATrustStoreWithoutAPasswordTakesAny(t *testing.T) {
	ca := ssltest.Authority(t, "ca")
	read := func(e *pkcs12.Encoder) (*x509.CertPool, error) {
		der, err := e.EncodeTrustStore([]*x509.Certificate{ca.Leaf}, "")
		if err != nil {
			t.Fatal(err)
		}
		return settings(map[string]string{"ssl.truststore.location": ssltest.File(t, string(der)), "ssl.truststore.password": "changeit"}).truststore()
	}
	if pool, err := read(pkcs12.Passwordless); err != nil || !pool.Equal(ssltest.Pool(ca)) {
		t.Errorf("without a password: %v", err)
	}
	if _, err := read(pkcs12.Modern); err == nil {
		t.Error("one whose password is empty is opened by another")
	}
}

func TestATrustStoreWithAKeyIsSaidToHaveOne(t *testing.T) {
	ca := ssltest.Authority(t, "ca")
	_, err := settings(map[string]string{"ssl.truststore.location": p12(t, ca.Sign(t, "broker"), ca, "x"), "ssl.truststore.password": "x"}).truststore()
	var invalid *Invalid
	if !errors.As(err, &invalid) || !strings.Contains(invalid.What, "private key") || !strings.Contains(invalid.Next, "-exportcert") {
		t.Error(err)
	}
}
