package oauth

import (
	"crypto"
	"crypto/ecdsa"
	"crypto/ed25519"
	"crypto/elliptic"
	"crypto/rsa"
	"crypto/sha1"
	"crypto/sha256"
	"crypto/x509"
	"encoding/asn1"
	"encoding/base64"
	"encoding/pem"
	"errors"
	"fmt"
	"math/big"
	"slices"
	"strings"
)

// The sizes of RSA keys, in bits. Source: RFC 7518, 3.3; the JDK's RSAKeyFactory.
const rsaBitsMin, rsaBitsMax = 2048, 16384

var curves = map[string]elliptic.Curve{"P-256": elliptic.P256(), "P-384": elliptic.P384(), "P-521": elliptic.P521()}

// signingKey is a JSON Web Key (RFC 7517). Members that the key does not have are nil.
type signingKey struct {
	id, algorithm, sha1, sha256 *string // kid, alg, x5t, x5t#S256
	kind, curve                 string  // kty, crv
	public                      publicKey
	// unusable is why no token is verified with the key. Such a key still takes part in the selection, as in Kafka.
	unusable error
	private  bool // the set also has its private part
}

type publicKey interface{ Equal(crypto.PublicKey) bool }

// members reads a JSON object and keeps the first error.
type members struct {
	object map[string]any
	err    error
}

// text returns a string member, or nil if it is absent or null.
func (m *members) text(name string) *string {
	value, ok := m.object[name].(string)
	if ok {
		return &value
	}
	if m.object[name] != nil && m.err == nil {
		m.err = fmt.Errorf("%s is not a string", name)
	}
	return nil
}

func (m *members) required(name string) string {
	value := m.text(name)
	if value != nil {
		return *value
	}
	if m.err == nil {
		m.err = fmt.Errorf("%s is missing", name)
	}
	return ""
}

func (m *members) number(name string) *big.Int {
	return new(big.Int).SetBytes(decodeLeniently(m.required(name)))
}

// decodeLeniently decodes base64 as Kafka does: in either alphabet, up to the padding, and ignoring other characters.
func decodeLeniently(text string) []byte {
	text, _, _ = strings.Cut(text, "=")
	text = strings.Map(func(r rune) rune {
		switch {
		case r == '-':
			return '+'
		case r == '_':
			return '/'
		case r == '+', r == '/', '0' <= r && r <= '9', 'a' <= r && r <= 'z', 'A' <= r && r <= 'Z':
			return r
		}
		return -1
	}, text)
	if len(text)%4 == 1 {
		text = text[:len(text)-1]
	}
	out, _ := base64.RawStdEncoding.DecodeString(text) // what remains is valid
	return out
}

var (
	// errNotForSigning marks keys that a provider publishes for another purpose.
	errNotForSigning = errors.New("it is not for signatures")
	errSharedSecret  = errors.New("it is a shared secret, with which its readers can forge tokens: " +
		"use an RSA, EC or Ed25519 key")
)

// parseKey reads a key as leniently as Kafka does: only the members that make up the public key must be regular.
// Source: jose4j's JsonWebKey, PublicJsonWebKey and SelectorSupport.
func parseKey(object map[string]any) (signingKey, error) {
	m := &members{object: object}
	key := signingKey{
		id: m.text("kid"), algorithm: m.text("alg"), sha1: m.text("x5t"), sha256: m.text("x5t#S256"),
		kind: m.required("kty"), private: m.text("d") != nil,
	}
	if key.kind == "oct" {
		return key, errSharedSecret
	}
	m.text("x5u")
	if use := m.text("use"); use != nil && *use != "" && *use != "sig" {
		return key, fmt.Errorf("%w: its use is %.40q, not sig", errNotForSigning, *use)
	}
	operations, _ := object["key_ops"].([]any) // some providers list the operation of the private key
	if len(operations) > 0 && !slices.Contains(operations, "verify") && !slices.Contains(operations, "sign") {
		return key, fmt.Errorf("%w: its key_ops has neither verify nor sign", errNotForSigning)
	}
	if m.err != nil {
		return key, m.err
	}
	err := key.readPublic(m)
	if m.err != nil {
		return key, m.err
	}
	if chain := object["x5c"]; chain != nil && err == nil && key.public != nil {
		err = key.readChain(chain)
	}
	return key, err
}

func (k *signingKey) readPublic(m *members) error {
	switch k.kind {
	case "RSA":
		n, e := m.number("n"), m.number("e")
		switch {
		case n.BitLen() < rsaBitsMin || n.BitLen() > rsaBitsMax:
			k.unusable = fmt.Errorf("the RSA key has %d bits: use %d to %d", n.BitLen(), rsaBitsMin, rsaBitsMax)
		case e.BitLen() < 2 || e.BitLen() > 31 || e.Bit(0) == 0:
			k.unusable = errors.New("the RSA exponent is not an odd number between 3 and 2^31: use 65537")
		default:
			k.public = &rsa.PublicKey{N: n, E: int(e.Int64())}
		}
	case "EC":
		k.curve = m.required("crv")
		return k.readPoint(m.number("x"), m.number("y"))
	case "OKP":
		k.curve = m.required("crv")
		x := decodeLeniently(m.required("x"))
		if k.curve != "Ed25519" {
			k.unusable = fmt.Errorf("curve %.40q is not supported: use Ed25519", k.curve)
		} else {
			k.public = ed25519.PublicKey(x)
			if len(x) != ed25519.PublicKeySize {
				return errors.New("x is not an Ed25519 key")
			}
		}
	default:
		return fmt.Errorf("key type %.40q is not supported: use RSA, EC or OKP", k.kind)
	}
	return nil
}

// readPoint takes numbers, because providers drop or add leading zeros.
func (k *signingKey) readPoint(x, y *big.Int) error {
	curve := curves[k.curve]
	if curve == nil {
		return fmt.Errorf("curve %.40q is not supported: use P-256, P-384 or P-521", k.curve)
	}
	size := (curve.Params().BitSize + 7) / 8
	if max(x.BitLen(), y.BitLen()) <= 8*size {
		point := slices.Concat([]byte{4}, x.FillBytes(make([]byte, size)), y.FillBytes(make([]byte, size)))
		if public, err := ecdsa.ParseUncompressedPublicKey(curve, point); err == nil {
			k.public = public
			return nil
		}
	}
	k.unusable = fmt.Errorf("x and y are not a point on %s: correct the key", k.curve)
	return nil
}

// readChain checks that x5c starts with a certificate of the key, and derives the thumbprints that are missing.
func (k *signingKey) readChain(value any) error {
	chain, ok := value.([]any)
	if !ok {
		return errors.New("x5c is not an array")
	}
	for i, element := range chain {
		text, _ := element.(string)
		var certificate struct { // not x509's parser, which refuses irregularities that do not matter here
			Raw  asn1.RawContent
			Body struct {
				Version                                           int `asn1:"optional,explicit,default:0,tag:0"`
				Serial, Algorithm, Issuer, Validity, Subject, Key asn1.RawValue
			}
			Algorithm, Signature asn1.RawValue
		}
		der := decodeLeniently(text)
		if block, _ := pem.Decode(der); block != nil { // PEM, encoded once more
			der = block.Bytes
		}
		_, err := asn1.Unmarshal(der, &certificate)
		if err != nil || len(certificate.Body.Issuer.Bytes) == 0 {
			return errors.New("x5c has an element that is not a certificate")
		}
		if i > 0 {
			continue
		}
		public, err := x509.ParsePKIXPublicKey(certificate.Body.Key.FullBytes)
		if err != nil || !k.public.Equal(public) {
			return errors.New("the first certificate in x5c is for another key")
		}
		short, long := sha1.Sum(certificate.Raw), sha256.Sum256(certificate.Raw)
		if k.sha1 == nil {
			k.sha1 = new(base64.RawURLEncoding.EncodeToString(short[:]))
		}
		if k.sha256 == nil {
			k.sha256 = new(base64.RawURLEncoding.EncodeToString(long[:]))
		}
	}
	return nil
}
