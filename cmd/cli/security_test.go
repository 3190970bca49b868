package cli

import (
	"crypto/tls"
	"crypto/x509"
	"path/filepath"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kfake"
	"software.sslmate.com/src/go-pkcs12"

	"github.com/troupe-broker/troupe/actors/testkit"
	"github.com/troupe-broker/troupe/cmd/internal/clitest"
	"github.com/troupe-broker/troupe/transport/ssl/ssltest"
)

// A cluster that wants certificates is reached by flags, and by the properties of Java's clients and of librdkafka.
func TestCertificatesOfAClient(t *testing.T) {
	t.Parallel()
	addr, otherHost, expired := testkit.Address(t), testkit.Address(t), testkit.Address(t)
	ca, foreign := ssltest.Authority(t, "ca"), ssltest.Authority(t, "foreign")
	clitest.FakeCluster(t, addr, "tls", kfake.SeedTopics(1, "here"),
		kfake.TLS(&tls.Config{Certificates: []tls.Certificate{ca.Sign(t, "broker").TLS()},
			ClientAuth: tls.RequireAndVerifyClientCert, ClientCAs: ssltest.Pool(ca)}))
	clitest.FakeCluster(t, otherHost, "elsewhere", kfake.SeedTopics(1, "here"),
		kfake.TLS(&tls.Config{Certificates: []tls.Certificate{ca.Sign(t,
			"broker", ssltest.For("elsewhere.example")).TLS()}}))
	clitest.FakeCluster(t, expired, "expired",
		kfake.TLS(&tls.Config{Certificates: []tls.Certificate{ca.Sign(t, "broker", ssltest.Expired).TLS()}}))
	alice := ca.Sign(t, "alice")
	encode := func(der []byte, err error) string {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
		return ssltest.File(t, string(der))
	}
	keystore := encode(pkcs12.Modern.Encode(alice.Key, alice.Leaf, nil, "changeit"))
	truststore := encode(pkcs12.Modern.EncodeTrustStore([]*x509.Certificate{ca.Leaf}, "changeit"))
	pem, trust, other := alice.Keystore(t), ca.Truststore(t), foreign.Truststore(t)
	dir, h := t.TempDir(), home{}
	for name, text := range map[string]string{
		"java, PKCS12":  "ssl.truststore.location=" + truststore + "\nssl.truststore.password=changeit\nssl.keystore.location=" + keystore + "\nssl.keystore.password=changeit\nssl.key.password=changeit\n",
		"java, PEM":     "ssl.truststore.type=PEM\nssl.truststore.location=" + trust + "\nssl.keystore.type=PEM\nssl.keystore.location=" + pem + "\n",
		"java, in text": "ssl.truststore.type=PEM\nssl.truststore.certificates=" + inLine(ca.Chain()) + "\nssl.keystore.type=PEM\nssl.keystore.certificate.chain=" + inLine(alice.Chain()) + "\nssl.keystore.key=" + inLine(alice.Private(t)) + "\n",
		"librdkafka":    "ssl.ca.location=" + trust + "\nssl.certificate.location=" + ssltest.File(t, alice.Chain()) + "\nssl.key.location=" + ssltest.File(t, alice.Private(t)) + "\n",
	} {
		clitest.Write(t, dir, "f", []byte("bootstrap.servers="+addr+"\nsecurity.protocol=SSL\n"+text))
		t.Log(name)
		h.reaches(t, "topic list --config "+filepath.Join(dir, "f"), "here")
	}
	here, elsewhere := "topic list -b "+addr+" ", "topic list -b "+otherHost+" --tls-ca "
	h.reaches(t, here+"--tls-ca "+trust+" --tls-cert "+pem, "here")
	h.reaches(t, here+"--tls-skip-verify --tls-cert "+pem, "here")
	h.reaches(t, elsewhere+trust+" -X ssl.endpoint.identification.algorithm=", "here")
	h.refuses(t, elsewhere+trust, "a certificate for another host name")
	h.refuses(t, elsewhere+other+" -X ssl.endpoint.identification.algorithm=", "from an untrusted CA")
	h.refuses(t, here+"--tls-ca "+other+" --tls-cert "+pem, "from an untrusted CA")
	h.refuses(t, "topic list -b "+expired+" --tls-ca "+trust, "expired")
	h.refuses(t, here+"--tls-ca "+trust, "rejected this client")
	h.refuses(t, here+"--tls-ca "+trust+" --tls-cert "+foreign.Sign(t, "alice").Keystore(t), "--tls-cert FILE")
	h.refuses(t, here+"--tls-ca "+trust+" --tls-cert "+keystore, "wrong password for "+keystore)
}

func inLine(text string) string { return strings.ReplaceAll(strings.TrimSpace(text), "\n", " ") }
