package ssl

import (
	"crypto"
	"crypto/ecdsa"
	"crypto/ed25519"
	"crypto/rsa"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/troupe-broker/troupe/transport/ssl/internal/pkcs"
)

const keyTypes = "use an RSA key of at least 2048 bits, an ECDSA key on P-256, P-384 or P-521, or an Ed25519 key"

// keyEntry is a private key in a JKS or PKCS12 store.
type keyEntry struct {
	alias string
	key   any
	chain [][]byte
	err   error // why key is nil
}

// keyPassword names the setting with the password of a key, which defaults to the store's.
func (s store) keyPassword() string {
	if s.value("ssl.key.password") != "" {
		return "ssl.key.password"
	}
	return s.name("password")
}

// usable returns the entries whose certificates are valid now, those of CAs last. If there is none, the error is that
// of the most likely one.
func (s store) usable(entries []keyEntry) (out []tls.Certificate, err error) {
	rank := func(e keyEntry) int {
		if len(e.chain) == 0 {
			return 3
		}
		leaf, err := x509.ParseCertificate(e.chain[0])
		switch {
		case err != nil || s.inTime(leaf, time.Now()) != nil:
			return 2
		case leaf.IsCA:
			return 1
		}
		return 0
	}
	slices.SortStableFunc(entries, func(a, b keyEntry) int { return rank(a) - rank(b) })
	for _, e := range entries {
		c, failure := s.assemble(s.name("location"), e)
		switch {
		case failure == nil && err != nil && c.Leaf.IsCA && rank(entries[0]) == 0:
			// A CA's key is no substitute for one that cannot be read.
		case failure == nil:
			out = append(out, c)
		default:
			s.warn(s.name("location"), fmt.Sprintf("ignoring key %q", e.alias), failure.Error())
			if err == nil {
				err = failure
			}
		}
	}
	switch {
	case len(out) > 0:
		return out, nil
	case err == nil:
		err = s.invalid(s.name("location"), s.location()+" has no private key", "check that it is the key store")
	}
	return nil, err
}

// assemble checks that a key and its chain can be used now. The name is that of their setting.
func (s Settings) assemble(name string, e keyEntry) (c tls.Certificate, err error) {
	if e.err != nil {
		return c, e.err
	} else if len(e.chain) == 0 {
		return c, s.invalid(name, fmt.Sprintf("key %q has no certificate", e.alias),
			"import it with keytool -importcert")
	}
	c = tls.Certificate{PrivateKey: e.key, Certificate: e.chain}
	c.Leaf, err = x509.ParseCertificate(e.chain[0])
	if err != nil {
		return c, s.unparsed(name, err)
	}
	if !belongs(e.key, c.Leaf) {
		return c, s.invalid(name, "the key does not match the certificate of "+Name(c.Leaf)+", the first in the chain",
			"put the key's own certificate first, followed by the CA certificates")
	}
	return c, s.inTime(c.Leaf, time.Now())
}

func (s Settings) unparsed(name string, err error) error {
	return s.invalid(name, "cannot parse a certificate: "+err.Error(), "check it with openssl x509 -in FILE -text")
}

// parseKey reads an unencrypted key: PKCS #8, or one of the formats before it.
func (s Settings) parseKey(name string, der []byte) (key any, err error) {
	if key, err = x509.ParsePKCS8PrivateKey(der); err != nil {
		if key, err = x509.ParsePKCS1PrivateKey(der); err != nil {
			key, err = x509.ParseECPrivateKey(der)
		}
	}
	if err != nil {
		return nil, s.invalid(name, "cannot read the private key: it is corrupt, or its type is not supported",
			keyTypes)
	}
	signs := false
	switch key := key.(type) {
	case *rsa.PrivateKey:
		signs = key.N.BitLen() >= 1024 // the limit of both Java and Go
	case *ecdsa.PrivateKey:
		signs = key.Params().BitSize >= 256
	case ed25519.PrivateKey:
		signs = true
	}
	if !signs {
		return nil, s.invalid(name, "TLS cannot sign with a key of this type or size", keyTypes)
	}
	return key, nil
}

// undecrypted explains a failure of DecryptKey other than a wrong password.
func (s Settings) undecrypted(name string, err error) error {
	if errors.Is(err, pkcs.ErrUnsupported) {
		return s.invalid(name, "unsupported key encryption: "+err.Error(),
			"convert it: openssl pkcs8 -topk8 -v2 aes-256-cbc -in KEY -out NEW")
	}
	return s.invalid(name, "cannot read the private key: "+err.Error(),
		"use an intact copy, or lower the iteration count with openssl pkcs8 -topk8 -in KEY -out NEW")
}

// belongs reports whether a key signs for a certificate.
func belongs(key crypto.PrivateKey, c *x509.Certificate) bool {
	signer, ok := key.(crypto.Signer)
	if !ok {
		return false
	}
	public, ok := signer.Public().(interface{ Equal(crypto.PublicKey) bool })
	return ok && public.Equal(c.PublicKey)
}

// inTime checks that a certificate is valid now.
func (s Settings) inTime(c *x509.Certificate, now time.Time) error {
	const name = "ssl.keystore.location"
	switch {
	case now.After(c.NotAfter):
		return s.invalid(name, fmt.Sprintf("the certificate of %s expired on %s", Name(c),
			c.NotAfter.Format(time.RFC1123)), "renew it")
	case now.Before(c.NotBefore):
		return s.invalid(name, fmt.Sprintf("the certificate of %s is not valid before %s", Name(c),
			c.NotBefore.Format(time.RFC1123)), "wait, or correct this machine's clock")
	}
	return nil
}

// pickCertificate chooses among several keys when a client names a host: one for that host, or else any that the client
// supports. crypto/tls would fall back to the first.
func pickCertificate(own []tls.Certificate) func(*tls.ClientHelloInfo) (*tls.Certificate, error) {
	return func(hello *tls.ClientHelloInfo) (*tls.Certificate, error) {
		anyHost := *hello
		anyHost.ServerName = ""
		for _, h := range []*tls.ClientHelloInfo{hello, &anyHost} {
			for i := range own {
				if h.SupportsCertificate(&own[i]) == nil {
					return &own[i], nil
				}
			}
		}
		return &own[0], nil
	}
}
