package ssl

import (
	"crypto/x509"
	"encoding/asn1"
	"fmt"
)

// truststore returns the trusted certificates; nil if none are configured. It sets r.revoked.
func (r *reader) truststore() (*x509.CertPool, error) {
	const text = "ssl.truststore.certificates"
	at := store{r, "ssl.truststore."}
	name, kind := at.name("location"), "PEM"
	content, err := at.read()
	switch {
	case err != nil:
	case content != nil && r.value(text) != "":
		err = r.invalid(name, "inline certificates are also configured ("+text+")", "remove one of the two settings")
	case content == nil && r.value(text) == "":
		return nil, nil
	case content == nil:
		name, content = text, []byte(r.value(text))
	default:
		kind, err = at.kind(content)
	}
	var trusted [][]byte
	switch {
	case err != nil:
	case kind == "PEM":
		if trusted, err = r.certificates(name, content); err == nil {
			r.revoked, err = r.revocations(name, content)
		}
	case kind == "JKS":
		trusted, err = at.jksTrusted(content)
	default:
		trusted, err = at.pkcs12Trusted(content)
	}
	if err != nil {
		return nil, err
	} else if len(trusted) == 0 {
		return nil, r.invalid(name, at.location()+" has no trusted certificate", "add the CA with keytool -importcert")
	}
	return r.pool(name, trusted)
}

// pool skips certificates that are intact, but not for crypto/x509, such as those on a brainpool curve: one of them in
// a company's bundle must not stop the start.
func (r *reader) pool(name string, trusted [][]byte) (*x509.CertPool, error) {
	pool, skipped := x509.NewCertPool(), 0
	for i, der := range trusted {
		c, err := x509.ParseCertificate(der)
		if err == nil {
			pool.AddCert(c)
			continue
		}
		var outline struct {
			Body struct {
				Version                                           int `asn1:"optional,explicit,default:0,tag:0"`
				Serial, Algorithm, Issuer, Validity, Subject, Key asn1.RawValue
			}
			Algorithm, Signature asn1.RawValue
		}
		_, corrupt := asn1.Unmarshal(der, &outline)
		skipped++
		if corrupt != nil || skipped == len(trusted) {
			return nil, r.unparsed(name, err)
		}
		subject := Name(&x509.Certificate{RawSubject: outline.Body.Subject.FullBytes})
		r.warn(name, fmt.Sprintf("certificate %d (%s) is not trusted: %v", i+1, subject, err), "remove or reissue it")
	}
	return pool, nil
}

// warnOfChainCAs is for a trust store whose only CAs are in the chain of a key.
func (s store) warnOfChainCAs() {
	s.warn(s.name("location"), "as in Java, only the key's own certificate in "+s.location()+
		" is trusted, not the CAs in its chain", "to trust a CA, add it with keytool -importcert")
}
