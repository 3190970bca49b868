package ssl

import (
	"crypto/x509"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/troupe-broker/troupe/transport/ssl/ssltest"
)

func asCA(c *x509.Certificate) {
	c.IsCA, c.BasicConstraintsValid, c.KeyUsage = true, true, x509.KeyUsageCertSign
}

func TestCertificatesThatPeersRejectWarnAndReplaceNothing(t *testing.T) {
	root := ssltest.Authority(t, "root")
	soon := root.Sign(t, "ca", asCA, func(c *x509.Certificate) { c.NotAfter = time.Now().Add(time.Minute) })
	expired := root.Sign(t, "ca", asCA, ssltest.Expired)
	store := func(ca *ssltest.Certificate, usages ...x509.ExtKeyUsage) string {
		lasting := *ca.Issued // the signer would shorten the certificate to its own life
		leaf := *ca.Leaf
		leaf.NotAfter, lasting.Leaf = root.Leaf.NotAfter, &leaf
		c := (&ssltest.Certificate{Issued: &lasting}).Sign(t, "node", func(c *x509.Certificate) {
			c.ExtKeyUsage = usages
		})
		return c.Chain() + ca.Chain() + c.Private(t)
	}
	for _, trusted := range []*ssltest.Certificate{root, ssltest.Authority(t, "other")} {
		for want, bad := range map[string]string{
			"CN=ca expired":    store(expired),
			"lacks clientAuth": store(soon, x509.ExtKeyUsageServerAuth),
			"lacks serverAuth": store(soon, x509.ExtKeyUsageClientAuth),
		} {
			file := ssltest.File(t, store(soon))
			given := settings(map[string]string{
				"ssl.keystore.type": "PEM", "ssl.keystore.location": file, "ssl.client.auth": "required",
				"ssl.truststore.certificates": trusted.Chain(),
			})
			peer, err := OpenPeer(given)
			if err != nil || len(peer.Warnings()) > 0 || !peer.Expires().Equal(soon.Leaf.NotAfter) {
				t.Fatal(err, peer.Warnings(), peer.Expires())
			}
			listener, _ := Open(given, true)
			ssltest.Replace(t, file, bad)
			if _, err := peer.Renew(true); !strings.Contains(fmt.Sprint(err), want) || !peer.Stale() {
				t.Errorf("%s: renewal: %v", want, err)
			}
			if _, err := listener.Renew(true); (err == nil) != (want == "lacks clientAuth") {
				t.Errorf("%s: renewal of a listener for clients: %v", want, err)
			}
			if peer, err = OpenPeer(given); err != nil || !strings.Contains(fmt.Sprint(peer.Warnings()), want) {
				t.Errorf("%s: start: %v", want, err)
			}
		}
	}
}
