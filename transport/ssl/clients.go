package ssl

import (
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/asn1"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"
)

// Object identifiers of certificate extensions.
var (
	keyUsageID        = asn1.ObjectIdentifier{2, 5, 29, 15}
	nameConstraintsID = asn1.ObjectIdentifier{2, 5, 29, 30}
	netscapeTypeID    = asn1.ObjectIdentifier{2, 16, 840, 1, 113730, 1, 1}
)

// checkClient enforces the restrictions of a client certificate's issuers that crypto/tls ignores.
// Source: the JDK's EndEntityChecker and ConstraintsChecker.
func checkClient(state tls.ConnectionState) (err error) {
	for _, chain := range state.VerifiedChains {
		if err = checkChain(chain); err == nil {
			break
		}
	}
	if err != nil {
		return &tls.CertificateVerificationError{UnverifiedCertificates: state.PeerCertificates, Err: err}
	}
	return nil
}

func checkChain(chain []*x509.Certificate) error {
	if len(chain) == 1 { // it is in the trust store itself
		return nil
	}
	for _, id := range []asn1.ObjectIdentifier{keyUsageID, netscapeTypeID} {
		var bits asn1.BitString // the first is digitalSignature in one, and SSL client in the other
		if value := extension(chain[0], id); value != nil {
			if _, err := asn1.Unmarshal(value, &bits); err != nil || bits.At(0) == 0 {
				return errors.New("the key usage or nsCertType of the certificate excludes client authentication: " +
					"reissue it with digitalSignature, and without nsCertType")
			}
		}
	}
	for i, ca := range chain[1 : len(chain)-1] { // as in Java, not the trusted one
		for _, c := range chain[:i+1] {
			if !subjectAllowed(extension(ca, nameConstraintsID), c.RawSubject) || !commonNameAllowed(ca, c) {
				return fmt.Errorf("the name constraints of CA %s exclude the subject of the certificate: "+
					"use one from another CA", Name(ca))
			}
		}
	}
	return nil
}

func extension(c *x509.Certificate, id asn1.ObjectIdentifier) []byte {
	for _, e := range c.Extensions {
		if e.Id.Equal(id) {
			return e.Value
		}
	}
	return nil
}

// subjectAllowed applies the directoryName constraints of a CA (RFC 5280, 4.2.1.10), which crypto/x509 ignores unless
// they are critical. The subject is the principal, so they limit whom the CA can impersonate.
func subjectAllowed(constraints, subject []byte) bool {
	if constraints == nil {
		return true
	}
	type subtree struct{ Base asn1.RawValue }
	var trees struct {
		Permitted []subtree `asn1:"optional,tag:0"`
		Excluded  []subtree `asn1:"optional,tag:1"`
	}
	name, ok := canonicalName(subject)
	if _, err := asn1.Unmarshal(constraints, &trees); err != nil || !ok {
		return false
	}
	search := func(trees []subtree) (constrained, within bool) {
		for _, tree := range trees {
			if tree.Base.Class == asn1.ClassContextSpecific && tree.Base.Tag == 4 {
				base, valid := canonicalName(tree.Base.Bytes)
				constrained, ok = true, ok && valid
				within = within || len(base) <= len(name) && slices.Equal(base, name[:len(base)])
			}
		}
		return constrained, within
	}
	constrained, permitted := search(trees.Permitted)
	_, excluded := search(trees.Excluded)
	return ok && !excluded && (permitted || !constrained)
}

var dnsName = regexp.MustCompile(`^[a-z0-9][a-z0-9-]*(\.[a-z0-9][a-z0-9-]*)+$`)

// commonNameAllowed applies the DNS constraints of a CA to a common name that looks like a host name, if the
// certificate has no other. Unlike in Java, a name without a dot is that of a user, which they do not restrict.
// Source: the JDK's NameConstraintsExtension.verify.
func commonNameAllowed(ca, c *x509.Certificate) bool {
	name := strings.ToLower(c.Subject.CommonName)
	if len(c.DNSNames) > 0 || !dnsName.MatchString(name) {
		return true
	}
	within := func(domain string) bool {
		domain = strings.ToLower(domain)
		return domain == "" || name == domain || strings.HasSuffix(name, "."+strings.TrimPrefix(domain, "."))
	}
	return !slices.ContainsFunc(ca.ExcludedDNSDomains, within) &&
		(len(ca.PermittedDNSDomains) == 0 || slices.ContainsFunc(ca.PermittedDNSDomains, within))
}

// canonicalName returns the components of a distinguished name, without differences of case and spacing.
func canonicalName(der []byte) (components []string, ok bool) {
	var name pkix.RDNSequence
	if _, err := asn1.Unmarshal(der, &name); err != nil {
		return nil, false
	}
	for _, set := range name {
		var values []string
		for _, v := range set {
			values = append(values, fmt.Sprintf("%v=%q", v.Type, strings.Fields(strings.ToLower(fmt.Sprint(v.Value)))))
		}
		slices.Sort(values)
		components = append(components, strings.Join(values, "+"))
	}
	return components, true
}
