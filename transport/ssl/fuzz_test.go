package ssl

import (
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/asn1"
	"testing"
)

// The subject of a certificate is the client's to choose, the rules are the operator's.
func FuzzPrincipal(f *testing.F) {
	subject, err := asn1.Marshal(pkix.Name{CommonName: `a,b+c\`, Organization: []string{"x", "#y "}}.ToRDNSequence())
	if err != nil {
		f.Fatal(err)
	}
	f.Add(subject, `RULE:^CN=(.*?),O=(.*)$/$1@$2/L, RULE:a\/b//U,DEFAULT`)
	f.Fuzz(func(_ *testing.T, subject []byte, text string) {
		name := Name(&x509.Certificate{RawSubject: subject})
		if all, err := parseRules(text); err == nil {
			all.apply(name)
		}
	})
}
