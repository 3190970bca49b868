package ssl

import (
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/youmark/pkcs8"
	"software.sslmate.com/src/go-pkcs12"

	"github.com/troupe-broker/troupe/transport/ssl/ssltest"
)

// settings are those given, over Kafka's defaults.
func settings(given map[string]string) Settings {
	defaults := map[string]string{
		"ssl.keystore.type": "JKS", "ssl.truststore.type": "JKS", "ssl.enabled.protocols": "TLSv1.2,TLSv1.3", "ssl.endpoint.identification.algorithm": "https",
		"ssl.client.auth": "none", "ssl.principal.mapping.rules": "DEFAULT",
	}
	return func(name string) (string, string) {
		if v, ok := given[name]; ok {
			return name, v
		}
		return name, defaults[name]
	}
}

func p12(t *testing.T, c, ca *ssltest.Certificate, password string) string {
	t.Helper()
	der, err := pkcs12.Modern.Encode(c.Key, c.Leaf, []*x509.Certificate{ca.Leaf}, password)
	if err != nil {
		t.Fatal(err)
	}
	return ssltest.File(t, string(der))
}

func encrypted(t *testing.T, c *ssltest.Certificate, password string) string {
	t.Helper()
	der, err := pkcs8.MarshalPrivateKey(c.Key, []byte(password), nil)
	if err != nil {
		t.Fatal(err)
	}
	return string(pem.EncodeToMemory(&pem.Block{Type: "ENCRYPTED PRIVATE KEY", Bytes: der}))
}

func inOneLine(text string) string { return strings.ReplaceAll(strings.TrimSpace(text), "\n", " ") }

// Every way to give a certificate that Kafka has, as a listener shows it.
func TestStoresAreRead(t *testing.T) {
	ca := ssltest.Authority(t, "ca")
	c := ca.Sign(t, "broker")
	trust, err := pkcs12.Modern.EncodeTrustStore([]*x509.Certificate{ca.Leaf}, "changeit")
	if err != nil {
		t.Fatal(err)
	}
	for name, given := range map[string]map[string]string{
		"PEM":                 {"ssl.keystore.type": "PEM", "ssl.keystore.location": c.Keystore(t)},
		"PEM, key encrypted":  {"ssl.keystore.type": "PEM", "ssl.keystore.location": ssltest.File(t, encrypted(t, c, "geheim")+c.Chain()), "ssl.key.password": "geheim"},
		"text":                {"ssl.keystore.type": "PEM", "ssl.keystore.certificate.chain": c.Chain() + ca.Chain(), "ssl.keystore.key": c.Private(t)},
		"text in one line":    {"ssl.keystore.type": "PEM", "ssl.keystore.certificate.chain": inOneLine(c.Chain() + ca.Chain()), "ssl.keystore.key": inOneLine(encrypted(t, c, "x")), "ssl.key.password": "x"},
		"PKCS12":              {"ssl.keystore.type": "PKCS12", "ssl.keystore.location": p12(t, c, ca, "changeit"), "ssl.keystore.password": "changeit"},
		"PKCS12, called JKS":  {"ssl.keystore.location": p12(t, c, ca, "changeit"), "ssl.keystore.password": "changeit", "ssl.key.password": "changeit"},
		"with authorities":    {"ssl.keystore.type": "PEM", "ssl.keystore.location": c.Keystore(t), "ssl.truststore.type": "PEM", "ssl.truststore.location": ca.Truststore(t), "ssl.client.auth": "requested"},
		"of PKCS12":           {"ssl.keystore.type": "PEM", "ssl.keystore.location": c.Keystore(t), "ssl.truststore.location": ssltest.File(t, string(trust)), "ssl.truststore.password": "changeit", "ssl.client.auth": "requested"},
		"authorities as text": {"ssl.keystore.type": "PEM", "ssl.keystore.location": c.Keystore(t), "ssl.truststore.certificates": inOneLine(ca.Chain()), "ssl.client.auth": "requested"},
	} {
		t.Run(name, func(t *testing.T) {
			s, err := Open(settings(given), true)
			if err != nil {
				t.Fatal(err)
			}
			if !s.Expires().Equal(c.Leaf.NotAfter) {
				t.Errorf("expires %v", s.Expires())
			}
			if err := meet(s.Server(), &tls.Config{RootCAs: ssltest.Pool(ca), ServerName: "localhost", Certificates: []tls.Certificate{c.TLS()}}); err != nil {
				t.Error(err)
			}
		})
	}
}

// What keytool writes is read: key stores and trust stores, in the format it has used since Java 9.
func TestStoresOfKeytoolAreRead(t *testing.T) {
	keytool, err := exec.LookPath("keytool")
	if err != nil {
		t.Skip("needs keytool: run by make test-long")
	}
	dir := t.TempDir()
	run := func(args ...string) string {
		t.Helper()
		out, err := exec.Command(keytool, append(args, "-storepass", "changeit", "-J-XX:TieredStopAtLevel=1")...).CombinedOutput()
		if err != nil {
			t.Fatalf("%v: %v: %s", args, err, out)
		}
		return string(out)
	}
	key, trust := filepath.Join(dir, "key"), filepath.Join(dir, "trust")
	run("-genkeypair", "-alias", "a", "-keyalg", "EC", "-dname", "CN=broker,O=Acme", "-ext", "SAN=dns:localhost", "-keystore", key)
	ca := run("-exportcert", "-rfc", "-alias", "a", "-keystore", key)
	run("-importcert", "-noprompt", "-alias", "ca", "-file", ssltest.File(t, ca[strings.Index(ca, "-----BEGIN"):]), "-keystore", trust)
	listener, err := Open(settings(map[string]string{"ssl.keystore.location": key, "ssl.keystore.password": "changeit"}), true)
	if err != nil {
		t.Fatal(err)
	}
	client, err := Open(settings(map[string]string{"ssl.truststore.location": trust, "ssl.truststore.password": "changeit"}), false)
	if err != nil {
		t.Fatal(err)
	}
	config := client.Client().Clone()
	config.ServerName = "localhost"
	if err := meet(listener.Server(), config); err != nil {
		t.Error(err)
	}
}

// What cannot work is refused, by a sentence with the setting, what is wrong with it, and what to do.
func TestStoresThatCannotWorkAreRefused(t *testing.T) {
	ca := ssltest.Authority(t, "ca")
	c, other := ca.Sign(t, "broker"), ca.Sign(t, "other")
	pem := func(text string) map[string]string {
		return map[string]string{"ssl.keystore.type": "PEM", "ssl.keystore.location": ssltest.File(t, text)}
	}
	with := func(given map[string]string, pairs ...string) map[string]string {
		for i := 0; i < len(pairs); i += 2 {
			given[pairs[i]] = pairs[i+1]
		}
		return given
	}
	good := func(pairs ...string) map[string]string { return with(pem(c.Chain()+c.Private(t)), pairs...) }
	for _, row := range []struct {
		what        string
		given       map[string]string
		key, reason string
	}{
		{"none", nil, "ssl.keystore.location", "needs a certificate"},
		{"no file", map[string]string{"ssl.keystore.location": "/nowhere/key.pem"}, "ssl.keystore.location", "no such file"},
		{"a directory", map[string]string{"ssl.keystore.location": t.TempDir()}, "ssl.keystore.location", "is a directory"},
		{"no key", pem(c.Chain()), "ssl.keystore.location", "expected one private key, found none"},
		{"two keys", pem(c.Chain() + c.Private(t) + c.Private(t)), "ssl.keystore.location", "several"},
		{"no certificate", pem(c.Private(t)), "ssl.keystore.location", "no certificate"},
		{"another's key", pem(c.Chain() + other.Private(t)), "ssl.keystore.location", "the key does not match the certificate of CN=broker"},
		{"the authority's first", pem(ca.Chain() + c.Chain() + c.Private(t)), "ssl.keystore.location", "certificate of CN=ca, the first in the chain"},
		{"not PEM", pem("hello"), "ssl.keystore.location", "contains no PEM"},
		{"PEM, and not said", with(good(), "ssl.keystore.type", "JKS"), "ssl.keystore.type", "is PEM"},
		{"JCEKS", pem("\xce\xce\xce\xce\x00"), "ssl.keystore.location", "is a JCEKS key store"},
		{"a type of the moon", with(pem("hello"), "ssl.keystore.type", "BCFKS"), "ssl.keystore.type", "not supported"},
		{"encrypted", pem(c.Chain() + encrypted(t, c, "x")), "ssl.keystore.location", "the key is encrypted"},
		{"a wrong password of the key", with(pem(c.Chain()+encrypted(t, c, "x")), "ssl.key.password", "y"), "ssl.key.password", "does not decrypt the key"},
		{"a wrong password", map[string]string{"ssl.keystore.location": p12(t, c, ca, "x"), "ssl.keystore.password": "y"}, "ssl.keystore.password", "wrong password for"},
		{"two passwords", map[string]string{"ssl.keystore.location": p12(t, c, ca, "x"),
			"ssl.keystore.password": "x", "ssl.key.password": "y"}, "ssl.key.password", "does not decrypt key"},
		{"twice", good("ssl.keystore.key", c.Private(t)), "ssl.keystore.location", "also configured"},
		{"text without its key", map[string]string{"ssl.keystore.certificate.chain": c.Chain()}, "ssl.keystore.certificate.chain", "without a key"},
		{"text without certificate", map[string]string{"ssl.keystore.key": c.Private(t)}, "ssl.keystore.key", "without a certificate"},
		{"clients of anybody", good("ssl.client.auth", "required"), "ssl.client.auth", "any public CA"},
		{"an old version", good("ssl.enabled.protocols", "TLSv1.1"), "ssl.enabled.protocols", "TLSv1.1"},
		{"suites for RSA", good("ssl.cipher.suites", "TLS_ECDHE_RSA_WITH_AES_256_GCM_SHA384"), "ssl.cipher.suites",
			"fits"},
		{"a trust manager", good("ssl.trustmanager.algorithm", "Spiffe", "ssl.client.auth", "required"),
			"ssl.trustmanager.algorithm", "custom"},
		{"a typing error", good("ssl.client.auth", "require"), "ssl.client.auth", "unknown"},
		{"a suite of the moon", good("ssl.cipher.suites", "TLS_MOON"), "ssl.cipher.suites", "TLS_MOON"},
		{"an unsafe suite", good("ssl.cipher.suites", "TLS_RSA_WITH_RC4_128_SHA"), "ssl.cipher.suites", "is not supported"},
		{"one suite of TLS 1.3", good("ssl.cipher.suites", "TLS_AES_128_GCM_SHA256"), "ssl.cipher.suites", "cannot be enabled individually"},
		{"rules", good("ssl.principal.mapping.rules", "default"), "ssl.principal.mapping.rules", "neither DEFAULT"},
	} {
		_, err := Open(settings(row.given), true)
		var invalid *Invalid
		if !errors.As(err, &invalid) || invalid.Key != row.key || !strings.Contains(invalid.What, row.reason) || invalid.Next == "" {
			t.Errorf("%s: %v", row.what, err)
		}
	}
	for name, change := range map[string]func(*x509.Certificate){"expired on": ssltest.Expired, "not valid before": ssltest.Early} {
		if _, err := Open(settings(map[string]string{"ssl.keystore.type": "PEM", "ssl.keystore.location": ca.Sign(t, "broker", change).Keystore(t)}), true); err == nil || !strings.Contains(err.Error(), name) {
			t.Errorf("%s: %v", name, err)
		}
	}
}

func TestVersionsAndSuitesAreKeptTo(t *testing.T) {
	ca := ssltest.Authority(t, "ca")
	store := ca.Sign(t, "broker").Keystore(t)
	for _, c := range []struct {
		protocols, suites string
		client            *tls.Config
		meet              bool
	}{
		{"TLSv1.2", "", &tls.Config{MinVersion: tls.VersionTLS13}, false},
		{"TLSv1.3", "", &tls.Config{MaxVersion: tls.VersionTLS12}, false},
		{"TLSv1.2,TLSv1.3", "TLS_ECDHE_ECDSA_WITH_AES_256_GCM_SHA384", &tls.Config{MinVersion: tls.VersionTLS13}, false},
		{"TLSv1.2,TLSv1.3", "TLS_ECDHE_ECDSA_WITH_AES_256_GCM_SHA384", &tls.Config{CipherSuites: []uint16{tls.TLS_ECDHE_ECDSA_WITH_AES_256_GCM_SHA384}}, true},
		{"TLSv1.2,TLSv1.3", "TLS_ECDHE_ECDSA_WITH_AES_256_GCM_SHA384", &tls.Config{CipherSuites: []uint16{tls.TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256}}, false},
		{"TLSv1.2,TLSv1.3", strings.Join(suites13, ","), &tls.Config{MaxVersion: tls.VersionTLS12}, false},
		{"TLSv1.2,TLSv1.3", strings.Join(suites13, ","), &tls.Config{}, true},
	} {
		s, err := Open(settings(map[string]string{"ssl.keystore.type": "PEM", "ssl.keystore.location": store, "ssl.enabled.protocols": c.protocols, "ssl.cipher.suites": c.suites}), true)
		if err != nil {
			t.Fatal(err)
		}
		c.client.RootCAs, c.client.ServerName = ssltest.Pool(ca), "localhost"
		if err := meet(s.Server(), c.client); (err == nil) != c.meet {
			t.Errorf("%s, %s: %v", c.protocols, c.suites, err)
		}
	}
}

// Whom a listener and a client believe, and what becomes of that when files are replaced.
func TestWhoIsBelieved(t *testing.T) {
	ca, foreign := ssltest.Authority(t, "ca"), ssltest.Authority(t, "foreign")
	authorities := ca.Truststore(t)
	listener, err := Open(settings(map[string]string{"ssl.keystore.type": "PEM", "ssl.keystore.location": ca.Sign(t, "broker").Keystore(t), "ssl.truststore.type": "PEM", "ssl.truststore.location": authorities, "ssl.client.auth": "required"}), true)
	if err != nil {
		t.Fatal(err)
	}
	shows := func(c *ssltest.Certificate) *tls.Config {
		return &tls.Config{RootCAs: ssltest.Pool(ca), ServerName: "localhost", Certificates: []tls.Certificate{c.TLS()}, ClientSessionCache: cache}
	}
	if listener.Server().ClientAuth != tls.RequireAndVerifyClientCert {
		t.Error("nobody can see that clients must show a certificate")
	}
	alice := ca.Sign(t, "alice")
	for _, c := range []struct {
		what   string
		client *tls.Config
		let    bool
	}{
		{"one of its authority", shows(alice), true},
		{"nothing", &tls.Config{RootCAs: ssltest.Pool(ca), ServerName: "localhost"}, false},
		{"an expired one", shows(ca.Sign(t, "alice", ssltest.Expired)), false},
		{"an early one", shows(ca.Sign(t, "alice", ssltest.Early)), false},
		{"a self-signed one", shows(ssltest.SelfSigned(t, "alice")), false},
		{"one of another authority", shows(foreign.Sign(t, "alice")), false},
		{"one for servers alone", shows(ca.Sign(t, "alice", func(c *x509.Certificate) { c.ExtKeyUsage = c.ExtKeyUsage[:1] })), false},
	} {
		if err := meet(listener.Server(), c.client); (err == nil) != c.let {
			t.Errorf("a client shows %s: %v", c.what, err)
		}
	}
	ssltest.Replace(t, authorities, foreign.Chain())
	if renewed, err := listener.Renew(false); !renewed || err != nil {
		t.Fatal(renewed, err)
	}
	if err := meet(listener.Server(), shows(alice)); err == nil {
		t.Error("a client is let in whose authority was taken away")
	}
	if err := meet(listener.Server(), shows(foreign.Sign(t, "alice"))); err != nil {
		t.Error(err)
	}
}

var cache = tls.NewLRUClientSessionCache(0)

func TestWhomAClientBelieves(t *testing.T) {
	ca, foreign := ssltest.Authority(t, "ca"), ssltest.Authority(t, "foreign")
	client := func(names string) *tls.Config {
		s, err := Open(settings(map[string]string{"ssl.truststore.type": "PEM", "ssl.truststore.location": ca.Truststore(t), "ssl.endpoint.identification.algorithm": names}), false)
		if err != nil {
			t.Fatal(err)
		}
		out := s.Client().Clone()
		out.ServerName = "localhost"
		return out
	}
	for _, c := range []struct {
		what           string
		server         *ssltest.Certificate
		named, anyName bool
	}{
		{"the right one", ca.Sign(t, "broker"), true, true},
		{"one for another host", ca.Sign(t, "broker", ssltest.For("elsewhere.example")), false, true},
		{"an expired one", ca.Sign(t, "broker", ssltest.Expired), false, false},
		{"an early one", ca.Sign(t, "broker", ssltest.Early), false, false},
		{"a self-signed one", ssltest.SelfSigned(t, "broker"), false, false},
		{"one of another authority", foreign.Sign(t, "broker"), false, false},
	} {
		server := &tls.Config{Certificates: []tls.Certificate{c.server.TLS()}}
		if err := meet(server, client("https")); (err == nil) != c.named {
			t.Errorf("the server shows %s: %v", c.what, err)
		}
		if err := meet(server, client("")); (err == nil) != c.anyName {
			t.Errorf("the server shows %s, for any name: %v", c.what, err)
		}
	}
}

// A new certificate is shown from then on; one that cannot be used changes nothing, and is said once.
func TestCertificatesAreRenewed(t *testing.T) {
	ca := ssltest.Authority(t, "ca")
	now := ca.Sign(t, "broker")
	store := now.Keystore(t)
	s, err := Open(settings(map[string]string{"ssl.keystore.type": "PEM", "ssl.keystore.location": store}), true)
	if err != nil {
		t.Fatal(err)
	}
	if renewed, err := s.Renew(false); renewed || err != nil {
		t.Error("renewed without a change", err)
	}
	server := s.Server()
	shown := func() *x509.Certificate {
		t.Helper()
		var leaf *x509.Certificate
		err := meet(server, &tls.Config{RootCAs: ssltest.Pool(ca), ServerName: "localhost", VerifyConnection: func(c tls.ConnectionState) error {
			leaf = c.PeerCertificates[0]
			return nil
		}})
		if err != nil {
			t.Fatal(err)
		}
		return leaf
	}
	for _, c := range []struct {
		what, text, want string // part of the error, empty for none
	}{
		{"nonsense", "nonsense", "contains no PEM"},
		{"an expired one", expired(t, ca), "expired on"},
		{"one for somebody else", pair(t, ca.Sign(t, "other")), "ssl.allow.dn.changes"},
		{"one for another host", pair(t, ca.Sign(t, "broker", ssltest.For("localhost"))), "not cover 127.0.0.1"},
	} {
		ssltest.Replace(t, store, c.text)
		if renewed, err := s.Renew(false); renewed || err == nil || !strings.Contains(err.Error(), c.want) || !s.Stale() {
			t.Errorf("%s: %v, %v", c.what, renewed, err)
		}
		if _, err := s.Renew(false); err != nil {
			t.Errorf("%s is said again: %v", c.what, err)
		}
		if !shown().Equal(now.Leaf) {
			t.Errorf("%s is shown", c.what)
		}
	}
	next := ca.Sign(t, "broker")
	ssltest.Replace(t, store, pair(t, next))
	if renewed, err := s.Renew(false); !renewed || err != nil || s.Stale() {
		t.Error(renewed, err)
	}
	if !shown().Equal(next.Leaf) {
		t.Error("the new certificate is not shown")
	}
}

// An authority is not believed for longer because something is wrong with the listener's own certificate.
func TestAuthoritiesAreRenewedBesideABadCertificate(t *testing.T) {
	ca, foreign := ssltest.Authority(t, "ca"), ssltest.Authority(t, "foreign")
	for what, text := range map[string]string{"nonsense": "nonsense", "an expired one": expired(t, ca), "one for somebody else": pair(t, ca.Sign(t, "other"))} {
		own := ca.Sign(t, "broker")
		store, authorities := own.Keystore(t), ssltest.File(t, ca.Chain()+foreign.Chain())
		s, err := Open(settings(map[string]string{"ssl.keystore.type": "PEM", "ssl.keystore.location": store, "ssl.truststore.type": "PEM", "ssl.truststore.location": authorities, "ssl.client.auth": "required"}), true)
		if err != nil {
			t.Fatal(err)
		}
		ssltest.Replace(t, store, text)
		ssltest.Replace(t, authorities, ca.Chain())
		if renewed, err := s.Renew(false); renewed || err == nil || !s.Stale() || !s.Client().Certificates[0].Leaf.Equal(own.Leaf) {
			t.Errorf("%s: %v, %v", what, renewed, err)
		}
		for by, let := range map[*ssltest.Certificate]bool{ca: true, foreign: false} {
			client := &tls.Config{RootCAs: ssltest.Pool(ca), ServerName: "localhost", Certificates: []tls.Certificate{by.Sign(t, "alice").TLS()}}
			if err := meet(s.Server(), client); (err == nil) != let {
				t.Errorf("beside %s, a client of %s: %v", what, Name(by.Leaf), err)
			}
		}
	}
}

// The clock of an authority may be a little ahead.
func TestACertificateIsTakenWhenItsTimeHasCome(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ca := ssltest.Authority(t, "ca")
		store, next := ca.Sign(t, "broker").Keystore(t), ca.Sign(t, "broker", ssltest.Early)
		s, err := Open(settings(map[string]string{"ssl.keystore.type": "PEM", "ssl.keystore.location": store}), true)
		if err != nil {
			t.Fatal(err)
		}
		ssltest.Replace(t, store, pair(t, next))
		if renewed, err := s.Renew(false); renewed || err == nil {
			t.Fatal(renewed, err)
		}
		<-time.After(time.Until(next.Leaf.NotBefore))
		if renewed, err := s.Renew(false); !renewed || err != nil || s.Stale() || !s.Client().Certificates[0].Leaf.Equal(next.Leaf) {
			t.Error(renewed, err)
		}
	})
}

// Source: SslFactory.CertificateEntries.ensureCompatibleDNs.
func TestANameInOtherLettersIsTheSame(t *testing.T) {
	ca := ssltest.Authority(t, "ca")
	store := ca.Sign(t, "broker").Keystore(t)
	s, err := Open(settings(map[string]string{"ssl.keystore.type": "PEM", "ssl.keystore.location": store}), true)
	if err != nil {
		t.Fatal(err)
	}
	ssltest.Replace(t, store, pair(t, ca.Sign(t, "Broker")))
	if renewed, err := s.Renew(false); !renewed || err != nil {
		t.Error(renewed, err)
	}
}

func pair(t *testing.T, c *ssltest.Certificate) string { return c.Chain() + c.Private(t) }

func expired(t *testing.T, ca *ssltest.Certificate) string {
	return pair(t, ca.Sign(t, "broker", ssltest.Expired))
}

// meet has a server and a client shake hands, and say a byte, by which both know what became of it.
func meet(server, client *tls.Config) error {
	l, err := tls.Listen("tcp", "127.0.0.1:0", server)
	if err != nil {
		return err
	}
	defer l.Close()
	answers := make(chan error, 1)
	go func() {
		nc, err := l.Accept()
		if err == nil {
			_, err = nc.Write([]byte{1})
			nc.Close()
		}
		answers <- err
	}()
	nc, err := tls.Dial("tcp", l.Addr().String(), client)
	if err == nil {
		var n int
		if n, err = nc.Read(make([]byte, 1)); n > 0 {
			err = nil // the end may come with the last byte
		}
		nc.Close()
	}
	return errors.Join(err, <-answers)
}
