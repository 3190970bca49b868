package security

import (
	"cmp"
	"crypto/elliptic"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/asn1"
	"encoding/pem"
	"fmt"
	mathrand "math/rand/v2"
	"net"
	"slices"
	"strings"
	"testing"
	"time"
)

func withExtension(id asn1.ObjectIdentifier, critical bool, value []byte) certificateChange {
	return func(c *x509.Certificate) {
		c.ExtraExtensions = append(c.ExtraExtensions, pkix.Extension{Id: id, Critical: critical, Value: value})
	}
}

// withDirectoryConstraint permits (0) or excludes (1) the subjects below an organization.
func withDirectoryConstraint(tag int, organization string) certificateChange {
	tagged := func(tag int, content []byte) asn1.RawValue {
		return asn1.RawValue{Class: asn1.ClassContextSpecific, Tag: tag, IsCompound: true, Bytes: content}
	}
	name := must(asn1.Marshal(pkix.Name{Organization: []string{organization}}.ToRDNSequence()))
	subtree := must(asn1.Marshal([]asn1.RawValue{tagged(4, name)}))
	return withExtension([]int{2, 5, 29, 30}, false, must(asn1.Marshal([]asn1.RawValue{tagged(tag, subtree)})))
}

func keyUsage(usage x509.KeyUsage) certificateChange {
	return func(c *x509.Certificate) { c.KeyUsage = usage }
}

func extendedUsage(usage x509.ExtKeyUsage) certificateChange {
	return func(c *x509.Certificate) { c.ExtKeyUsage = []x509.ExtKeyUsage{usage} }
}

type certificateShape struct {
	change  certificateChange
	refusal string // as in allowance
}

var leafShapes = []certificateShape{
	{change: func(*x509.Certificate) {}}, {change: expiredAlready}, {change: asCA},
	{change: func(c *x509.Certificate) { c.NotBefore = time.Now().Add(time.Hour) }},
	{change: keyUsage(x509.KeyUsageDigitalSignature)}, {change: keyUsage(x509.KeyUsageKeyEncipherment)},
	{change: extendedUsage(x509.ExtKeyUsageClientAuth)}, {change: extendedUsage(x509.ExtKeyUsageServerAuth)},
	{change: extendedUsage(x509.ExtKeyUsageAny)},
	{change: withExtension([]int{2, 16, 840, 1, 113730, 1, 1}, false, []byte{3, 2, 7, 0x80})}, // nsCertType client
	{change: withExtension([]int{2, 16, 840, 1, 113730, 1, 1}, false, []byte{3, 2, 6, 0x40})}, // server
	{change: withExtension([]int{1, 2, 3}, true, []byte{5, 0})},
	{change: withExtension([]int{1, 2, 3}, false, []byte{5, 0})},
	{change: func(c *x509.Certificate) { c.Subject.Organization = []string{"Partner"} }},
	{change: func(c *x509.Certificate) { c.Subject.CommonName = ` a,b+"ü" ` }},
	{change: func(c *x509.Certificate) { c.DNSNames = nil }},
	{change: func(c *x509.Certificate) { c.SignatureAlgorithm = x509.ECDSAWithSHA1 }, refusal: "SHA1"},
}

var caShapes = []certificateShape{
	{change: func(*x509.Certificate) {}}, {change: expiredAlready},
	{change: func(c *x509.Certificate) { c.IsCA = false }},
	{change: func(c *x509.Certificate) { c.IsCA, c.BasicConstraintsValid = false, false }},
	{change: keyUsage(x509.KeyUsageDigitalSignature)},
	{change: extendedUsage(x509.ExtKeyUsageServerAuth), refusal: "incompatible key usage"},
	{change: func(c *x509.Certificate) { c.PermittedDNSDomains = []string{"example.com"} }},
	{change: func(c *x509.Certificate) { c.ExcludedDNSDomains = []string{"example.com"} }},
	{change: withDirectoryConstraint(0, "partner")}, {change: withDirectoryConstraint(1, "PARTNER")},
}

func (s *tlsSides) clientCertificates(t *testing.T, p *testPKI) {
	settings := listenerSettings(p.issue(p.intermediate, "broker", p.ecKey)).
		with("truststore.type", "PEM", "truststore.certificates", p.root.certificatePEM())
	s.start(t, true, settings)
	key := ecKey(elliptic.P256())
	for i, ca := range caShapes {
		issuer := p.issue(p.root, "issuer", key, asCA, ca.change)
		for j, leaf := range leafShapes {
			probe := p.client(p.issue(issuer, "alice.example.org", p.ecKey, leaf.change))
			probe.MaxVersion = []uint16{tls.VersionTLS12, tls.VersionTLS13}[(i+j)%2]
			s.compare(t, probe, allowance{refusal: cmp.Or(leaf.refusal, ca.refusal)}, "CA", i, "leaf", j)
		}
	}
	negative := p.issue(nil, "negative", p.ecKey)
	block, _ := pem.Decode([]byte(s.openssl(t, negative, "x509 -in IN -set_serial -77 -CA "+
		s.file(p.root.keyPEM()+p.root.certificatePEM()))))
	negative.leaf = &x509.Certificate{Raw: block.Bytes}
	for _, auth := range []string{"required", "requested", "none"} {
		s.start(t, true, settings.with("client.auth", auth))
		stranger, impostor := p.issue(p.foreign, "bob", p.ecKey), p.issue(nil, "root", p.ecKey)
		for i, client := range []*identity{nil, stranger, impostor, negative} {
			s.compare(t, p.client(client), allowance{}, auth, i)
		}
	}
}

// hostNames has both sides connect to servers whose certificates name their host in different ways.
func (s *tlsSides) hostNames(t *testing.T, p *testPKI) {
	var servers []*identity
	constrained := p.issue(p.root, "constrained", p.rsaKey, asCA, func(c *x509.Certificate) {
		c.PermittedDNSDomains = []string{"example.org"}
	})
	for _, name := range []string{"a.example.com", "A.Example.com", "*.example.com", "other", "127.0.0.1"} {
		for _, alternatives := range []certificateChange{
			func(c *x509.Certificate) { c.DNSNames = nil },
			func(c *x509.Certificate) { c.DNSNames = []string{"b.example.com"} },
			func(c *x509.Certificate) { c.DNSNames, c.IPAddresses = nil, []net.IP{net.IPv4(127, 0, 0, 1)} },
		} {
			servers = append(servers, p.issue(p.intermediate, name, p.ecKey, alternatives))
		}
	}
	noAlternatives := func(c *x509.Certificate) { c.DNSNames = nil }
	pinned := p.issue(nil, "a.example.com", p.ecKey, noAlternatives)
	servers = append(servers, pinned, p.issue(p.foreign, "a.example.com", p.ecKey, noAlternatives),
		p.issue(p.root, "a.example.com", p.ecKey, noAlternatives, expiredAlready),
		p.issue(p.root, "a.example.com", p.ecKey, noAlternatives, extendedUsage(x509.ExtKeyUsageClientAuth)),
		p.issue(constrained, "a.example.com", p.ecKey, noAlternatives))
	trust := sslSettings{"truststore.type": "PEM",
		"truststore.certificates": p.root.certificatePEM() + pinned.chainPEM()}
	for mode, more := range [][]string{nil, {"allow.common.name", "true"}, {"endpoint.identification.algorithm", ""}} {
		s.start(t, false, trust.with(more...))
		for i, server := range servers {
			var allowed allowance
			if mode == 0 && server != pinned {
				allowed.refusal = "ssl.allow.common.name=true"
			}
			if mode == 2 && server.issuer == constrained {
				continue // Java applies the constraint to the common name although no name is checked
			}
			for _, host := range []string{"a.example.com", "b.example.com", "x.a.example.com", "127.0.0.1"} {
				probe := &tls.Config{Certificates: []tls.Certificate{*server.tls()}, ServerName: host}
				s.compare(t, probe, allowed, more, i, server.leaf.Subject, host)
			}
		}
	}
}

var (
	listedProtocols = strings.Fields("TLSv1.3 TLSv1.2 TLSv1.3 TLSv1.2 TLSv1.1 TLSv1 SSLv3 SSLv2Hello")
	listedSuites    = strings.Fields(`TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256 TLS_ECDHE_RSA_WITH_AES_256_GCM_SHA384
		TLS_ECDHE_RSA_WITH_CHACHA20_POLY1305_SHA256 TLS_ECDHE_RSA_WITH_AES_128_CBC_SHA
		TLS_ECDHE_ECDSA_WITH_AES_256_GCM_SHA384 TLS_ECDHE_RSA_WITH_AES_128_CBC_SHA256 TLS_RSA_WITH_AES_128_GCM_SHA256
		TLS_DHE_RSA_WITH_AES_256_GCM_SHA384 TLS_DHE_DSS_WITH_AES_128_CBC_SHA SSL_RSA_WITH_3DES_EDE_CBC_SHA
		TLS_ECDHE_RSA_WITH_RC4_128_SHA TLS_ECDH_RSA_WITH_AES_256_CBC_SHA384 TLS_EMPTY_RENEGOTIATION_INFO_SCSV
		TLS_AES_256_GCM_SHA384 TLS_AES_128_GCM_SHA256,TLS_AES_256_GCM_SHA384,TLS_CHACHA20_POLY1305_SHA256`)
)

// protocolsAndSuites probes listeners with random lists, with one version and one suite at a time.
func (s *tlsSides) protocolsAndSuites(t *testing.T, p *testPKI) {
	r := mathrand.New(mathrand.NewPCG(56, 3))
	some := func(names []string, most int) string {
		var out []string
		for range 1 + r.IntN(most) {
			out = append(out, names[r.IntN(len(names))])
		}
		return strings.Join(slices.Compact(slices.Sorted(strings.SplitSeq(strings.Join(out, ","), ","))), ", ")
	}
	base := listenerSettings(p.issue(p.intermediate, "broker", p.rsaKey)).with("client.auth", "none")
	all := []sslSettings{
		base, base.with("protocol", "TLSv1.2"), base.with("enabled.protocols", "TLSv1.2,TLSv9"),
		base.with("enabled.protocols", "tlsv1.2"), base.with("cipher.suites", listedSuites[0]+",AES256-SHA"),
	}
	for range 40 {
		settings := base.with("enabled.protocols", some(listedProtocols, 4))
		if r.IntN(4) > 0 {
			settings["cipher.suites"] = some(listedSuites, 8)
		}
		all = append(all, settings)
	}
	for _, settings := range all {
		s.start(t, true, settings)
		for _, offer := range []struct {
			version, suite uint16
			insecure       bool
		}{
			{tls.VersionTLS13, 0, false}, {tls.VersionTLS12, tls.TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256, false},
			{tls.VersionTLS12, tls.TLS_ECDHE_RSA_WITH_AES_256_GCM_SHA384, false},
			{tls.VersionTLS12, tls.TLS_ECDHE_RSA_WITH_AES_128_CBC_SHA, false},
			{tls.VersionTLS12, tls.TLS_RSA_WITH_AES_128_GCM_SHA256, true},
			{tls.VersionTLS12, tls.TLS_ECDHE_RSA_WITH_RC4_128_SHA, true},
			{tls.VersionTLS11, tls.TLS_ECDHE_RSA_WITH_AES_128_CBC_SHA, true},
		} {
			probe, allowed := p.client(nil), allowance{}
			probe.MinVersion, probe.MaxVersion, probe.CipherSuites = offer.version, offer.version, []uint16{offer.suite}
			if offer.version == tls.VersionTLS13 {
				allowed.refusal = "ssl.cipher.suites: " // a refusal or a warning
			} else if offer.insecure {
				allowed.refusal = "suite"
			}
			input := fmt.Sprint(settings["enabled.protocols"], "; ", settings["cipher.suites"], "; ", offer)
			if result := s.compare(t, probe, allowed, input); offer.insecure && result.Refusal == "" {
				t.Errorf("insecure, and accepted: %s", input)
			}
		}
	}
}
