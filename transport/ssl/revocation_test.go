package ssl

import (
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"strings"
	"testing"

	"github.com/troupe-broker/troupe/transport/ssl/ssltest"
)

func TestARevocationListInTheTrustStoreIsObeyed(t *testing.T) {
	ca := ssltest.Authority(t, "ca")
	broker, alice, bob := ca.Sign(t, "broker"), ca.Sign(t, "alice"), ca.Sign(t, "bob")
	trust := ca.Truststore(t)
	server, err := Open(settings(map[string]string{
		"ssl.keystore.type": "PEM", "ssl.keystore.location": broker.Keystore(t), "ssl.client.auth": "required",
		"ssl.truststore.type": "PEM", "ssl.truststore.location": trust,
	}), true)
	if err != nil {
		t.Fatal(err)
	}
	connect := func(c *ssltest.Certificate) error {
		return meet(server.Server(), &tls.Config{RootCAs: ssltest.Pool(ca), Certificates: []tls.Certificate{c.TLS()}})
	}
	if err := connect(alice); err != nil {
		t.Fatal(err)
	}
	ssltest.Replace(t, trust, ca.Chain()+ca.Revoke(t, alice))
	if _, err := server.Renew(false); err != nil {
		t.Fatal(err)
	}
	if err := connect(alice); !strings.Contains(fmt.Sprint(err), "revoked") {
		t.Errorf("a revoked client: %v", err)
	}
	if err := connect(bob); err != nil {
		t.Errorf("another client: %v", err)
	}
	if server.CheckRevoked(tls.ConnectionState{PeerCertificates: []*x509.Certificate{alice.Leaf}}) == nil {
		t.Error("an open connection is not revoked")
	}

	client, err := Open(settings(map[string]string{
		"ssl.keystore.type": "PEM", "ssl.keystore.location": bob.Keystore(t),
		"ssl.truststore.certificates": ca.Chain() + ca.Revoke(t, broker),
	}), false)
	if err != nil {
		t.Fatal(err)
	}
	if err := meet(server.Server(), client.Client()); !strings.Contains(fmt.Sprint(err), "revoked") {
		t.Errorf("a revoked server: %v", err)
	}
}

func TestACorruptRevocationListIsRefused(t *testing.T) {
	const corrupt = "-----BEGIN X509 CRL-----\nAAAA\n-----END X509 CRL-----\n"
	trusted := ssltest.Authority(t, "ca").Chain() + corrupt
	_, err := Open(settings(map[string]string{"ssl.truststore.certificates": trusted}), false)
	if !strings.Contains(fmt.Sprint(err), "revocation list") {
		t.Error(err)
	}
}
