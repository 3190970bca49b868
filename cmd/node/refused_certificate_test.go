package node

import (
	"crypto/tls"
	"crypto/x509"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/troupe-broker/troupe/actors/env/osenv"
	"github.com/troupe-broker/troupe/actors/testkit"
	"github.com/troupe-broker/troupe/transport/ssl/ssltest"
)

func TestRefusedCertificatesAreInTheAuditTrail(t *testing.T) {
	address := testkit.Address(t)
	ca, dir := ssltest.Authority(t, "ca"), t.TempDir()
	n, err := Start(t.Context(), osenv.New(), Config{Version: "test", Settings: settings(t, pairs(
		"log.dirs", t.TempDir(), "http.listener", "", "audit.dir", dir, "listeners", "SSL://"+address,
		"ssl.keystore.type", "PEM", "ssl.keystore.location", ca.Sign(t, "broker").Keystore(t),
		"ssl.truststore.type", "PEM", "ssl.truststore.location", ca.Truststore(t), "ssl.client.auth", "required",
	)...)})
	if err != nil {
		t.Fatal(err)
	}
	onlyEncrypts := func(c *x509.Certificate) { c.KeyUsage = x509.KeyUsageKeyAgreement }
	clients := map[string][]tls.Certificate{
		"didn't provide a certificate":   nil,
		"has expired":                    {ca.Sign(t, "alice", ssltest.Expired).TLS()},
		"excludes client authentication": {ca.Sign(t, "alice", onlyEncrypts).TLS()},
	}
	for reason, certificates := range clients {
		nc, err := tls.Dial("tcp", address, &tls.Config{RootCAs: ssltest.Pool(ca), Certificates: certificates})
		if err != nil {
			t.Fatal(err) // in TLS 1.3 the refusal comes later
		}
		if _, err := nc.Read(make([]byte, 1)); err == nil {
			t.Errorf("admitted: %s", reason)
		}
		_, _ = io.Copy(io.Discard, nc.NetConn()) // until the broker closes
		_ = nc.Close()
	}
	stop(t, n)
	trail, err := os.ReadFile(filepath.Join(dir, "00000000000000000001.jsonl"))
	if err != nil {
		t.Fatal(err)
	}
	for reason := range clients {
		if strings.Count(string(trail), reason) != 1 {
			t.Errorf("no %q in %s", reason, trail)
		}
	}
}
