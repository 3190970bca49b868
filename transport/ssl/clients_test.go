package ssl

import (
	"crypto/tls"
	"crypto/x509"
	"testing"

	"github.com/troupe-broker/troupe/transport/ssl/ssltest"
)

func TestAListenerEnforcesKeyUsageAndSubjectConstraints(t *testing.T) {
	root := ssltest.Authority(t, "root")
	ca := root.Sign(t, "ca", asCA, func(c *x509.Certificate) { c.PermittedDNSDomains = []string{"example.com"} })
	noHosts := func(c *x509.Certificate) { c.DNSNames = nil }
	noSigning := func(c *x509.Certificate) { c.KeyUsage = x509.KeyUsageKeyEncipherment }
	for client, regular := range map[*ssltest.Certificate]bool{
		ca.Sign(t, "alice", noHosts):          true,
		ca.Sign(t, "a.example.org", noHosts):  false,
		ca.Sign(t, "bob", noHosts, noSigning): false,
	} {
		s, err := Open(settings(map[string]string{
			"ssl.keystore.type": "PEM", "ssl.keystore.location": root.Sign(t, "broker").Keystore(t),
		}), true)
		if err != nil {
			t.Fatal(err)
		}
		chains := [][]*x509.Certificate{{client.Leaf, ca.Leaf, root.Leaf}}
		err = s.current.Load().server.VerifyConnection(tls.ConnectionState{VerifiedChains: chains})
		if (err == nil) != regular {
			t.Errorf("%s: %v", Name(client.Leaf), err)
		}
	}
}
