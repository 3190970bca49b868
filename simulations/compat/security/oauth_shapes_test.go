package security

import (
	"crypto"
	"crypto/ecdsa"
	"crypto/ed25519"
	"crypto/elliptic"
	"crypto/hmac"
	"crypto/rand"
	"crypto/rsa"
	"crypto/sha1"
	"crypto/sha256"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/base64"
	"encoding/hex"
	"encoding/json"
	"maps"
	"math/big"
	"slices"
	"strings"
	"time"

	"github.com/go-jose/go-jose/v4"
)

// jsonObject is a key, a token's header or its claims.
type jsonObject = map[string]any

// absent removes a member.
var absent = new("absent")

func changed(base, changes jsonObject) jsonObject {
	out := maps.Clone(base)
	for name, value := range changes {
		out[name] = value
		if value == any(absent) {
			delete(out, name)
		}
	}
	return out
}

// must unwraps the result of a generator that cannot fail with the test's arguments.
func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

var base64URL, base64Std = base64.RawURLEncoding.EncodeToString, base64.StdEncoding.EncodeToString

// providerKey is a signing key of an identity provider.
type providerKey struct {
	algorithm   string
	private     any
	jwk         jsonObject
	certificate []byte
}

func newProviderKey(algorithm string, key crypto.Signer) *providerKey {
	template := &x509.Certificate{SerialNumber: big.NewInt(0x7172737475), Subject: pkix.Name{CommonName: "provider"}}
	k := &providerKey{algorithm: algorithm, private: key, jwk: toJWK(key.Public())}
	k.certificate = must(x509.CreateCertificate(rand.Reader, template, template, key.Public(), key))
	return k
}

func toJWK(key any) (jwk jsonObject) {
	must(0, json.Unmarshal(must(json.Marshal(jose.JSONWebKey{Key: key, KeyID: "k"})), &jwk))
	return jwk
}

// providerKeys returns keys of every type. The first two are RSA keys that both sides accept.
func providerKeys() []*providerKey {
	first, secret := must(rsa.GenerateKey(rand.Reader, 2048)), []byte(strings.Repeat("s", 32))
	curve := func(c elliptic.Curve) crypto.Signer { return must(ecdsa.GenerateKey(c, rand.Reader)) }
	return []*providerKey{
		newProviderKey("RS256", first), newProviderKey("RS256", must(rsa.GenerateKey(rand.Reader, 2048))),
		newProviderKey("PS384", first), newProviderKey("RS512", must(rsa.GenerateKey(rand.Reader, 1024))),
		newProviderKey("ES256", curve(elliptic.P256())), newProviderKey("ES384", curve(elliptic.P384())),
		newProviderKey("ES512", curve(elliptic.P521())),
		newProviderKey("EdDSA", ed25519.NewKeyFromSeed(make([]byte, ed25519.SeedSize))),
		{algorithm: "HS256", private: secret, jwk: toJWK(secret)},
	}
}

// sign signs any text, which no JOSE library would.
func (k *providerKey) sign(header, claims string) string {
	input := base64URL([]byte(header)) + "." + base64URL([]byte(claims))
	hash := map[string]crypto.Hash{"384": crypto.SHA384, "512": crypto.SHA512}[k.algorithm[2:]]
	hash = max(hash, crypto.SHA256)
	h := hash.New()
	h.Write([]byte(input))
	var signature []byte
	switch key := k.private.(type) {
	case *rsa.PrivateKey:
		var options crypto.SignerOpts = hash
		if k.algorithm[0] == 'P' {
			options = &rsa.PSSOptions{Hash: hash, SaltLength: rsa.PSSSaltLengthEqualsHash}
		}
		signature = must(key.Sign(rand.Reader, h.Sum(nil), options))
	case *ecdsa.PrivateKey:
		r, s, err := ecdsa.Sign(rand.Reader, key, h.Sum(nil))
		size := must((key.Params().BitSize+7)/8, err)
		signature = append(r.FillBytes(make([]byte, size)), s.FillBytes(make([]byte, size))...)
	case ed25519.PrivateKey:
		signature = ed25519.Sign(key, []byte(input))
	case []byte:
		mac := hmac.New(sha256.New, key)
		mac.Write([]byte(input))
		signature = mac.Sum(nil)
	}
	return input + "." + base64URL(signature)
}

// keyShapes are changes of a JWK: regular ones, irregular ones that providers publish, and broken ones.
func (k *providerKey) keyShapes(other *providerKey) []jsonObject {
	der, short, long := k.certificate, sha1.Sum(k.certificate), sha256.Sum256(k.certificate)
	chain := func(texts ...any) []any { return append([]any{}, texts...) }
	negative := strings.Replace(string(der), "\x71\x72\x73\x74\x75", "\xf1\x72\x73\x74\x75", 1)
	shapes := []jsonObject{
		{}, {"use": "sig"}, {"use": "enc"}, {"use": "SIG"}, {"use": ""}, {"use": nil}, {"use": 1},
		{"key_ops": chain("verify")}, {"key_ops": chain("sign")}, {"key_ops": chain()}, {"key_ops": "verify"},
		{"key_ops": nil}, {"key_ops": chain("sign", 1, "verify")},
		{"alg": k.algorithm}, {"alg": "RSA"}, {"alg": "RSA-OAEP"}, {"alg": "PS512"}, {"alg": ""}, {"alg": 1},
		{"kid": absent}, {"kid": nil}, {"kid": ""}, {"kid": 1}, {"kid": "K"},
		{"kty": absent}, {"kty": "rsa"}, {"crv": absent}, {"crv": "P-384"}, {"crv": "X25519"}, {"crv": "secp256k1"},
		{"x5c": chain(base64Std(der))}, {"x5c": chain(base64URL(der))}, {"x5c": chain(base64Std([]byte(negative)))},
		{"x5c": chain(strings.ReplaceAll(base64Std(der), "A", "\r\nA"))}, {"x5c": chain()}, {"x5c": nil},
		{"x5c": base64Std(der)}, {"x5c": chain("AAAA")}, {"x5c": chain(1)}, {"x5c": chain(base64Std(der), "AAAA")},
		{"x5c": chain(base64Std(other.certificate))}, {"x5c": chain(base64Std(der), base64Std(other.certificate))},
		{"x5c": chain(base64Std([]byte("-----BEGIN CERTIFICATE-----\n" + base64Std(der) +
			"\n-----END CERTIFICATE-----\n")))},
		{"x5t": base64URL(short[:])}, {"x5t": base64Std(short[:])}, {"x5t": hex.EncodeToString(short[:])},
		{"x5t": "?"}, {"x5t": 1}, {"x5t#S256": base64URL(long[:])}, {"x5t#S256": base64URL(short[:])},
		{"x5u": "://"}, {"x5u": 1}, {"issuer": jsonObject{"any": "thing"}}, {"KID": "other"},
		{"e": "AAEAAQ"}, {"e": "AQAB=="}, {"e": 65537}, {"e": absent}, {"e": ""}, {"e": "AQ"},
		toJWK(k.private),
	}
	for _, name := range []string{"n", "x", "y"} {
		if text, ok := k.jwk[name].(string); ok {
			raw := must(base64.RawURLEncoding.DecodeString(text))
			for _, value := range []any{
				text + "==", base64Std(raw), text[:9] + "\n " + text[9:], base64URL(append([]byte{0}, raw...)),
				base64URL(new(big.Int).SetBytes(raw).Bytes()), base64URL(raw[1:]), "", nil, absent,
			} {
				shapes = append(shapes, jsonObject{name: value})
			}
		}
	}
	return shapes
}

func (k *providerKey) headerShapes() []jsonObject {
	short, long := sha1.Sum(k.certificate), sha256.Sum256(k.certificate)
	return []jsonObject{
		{"kid": absent}, {"kid": nil}, {"kid": ""}, {"kid": "other"}, {"kid": 1},
		{"typ": "JWT"}, {"typ": "at+jwt"}, {"typ": 1}, {"cty": "JWT"}, {"cty": "application/jwt"}, {"cty": "json"},
		{"cty": 1}, {"crit": []any{"exp"}, "exp": 1}, {"crit": []any{}}, {"crit": "x"}, {"b64": false},
		{"x5t": base64URL(short[:])}, {"x5t": "other"}, {"x5t": 1}, {"x5t#S256": base64URL(long[:])},
		{"x5t#S256": "other"}, {"x5c": []any{base64Std(k.certificate)}}, {"x5c": []any{"AAAA"}}, {"jwk": k.jwk},
		{"jwk": "x"}, {"jku": "file:///nowhere"}, {"nonce": "n"}, {"nonce": 1}, {"zip": "DEF"}, {"enc": "A128GCM"},
		{"alg": "none"}, {"alg": absent}, {"alg": strings.ToLower(k.algorithm)}, {"alg": "HS256"}, {"alg": "ES256"},
	}
}

func goodClaims() jsonObject {
	now := time.Now().Unix()
	return jsonObject{"sub": "alice", "azp": "app", "aud": "kafka", "iss": "id", "iat": now - 600, "exp": now + 7200}
}

// claimShapes keep times far from the limits, which both sides check by their own clocks.
func claimShapes() (shapes []jsonObject) {
	now := time.Now().Unix()
	list := func(values ...any) []any { return append([]any{}, values...) }
	times := list(now-5000, now-300, now+300, now+5000, now+9000, float64(now)+3000.5, 0, -1, now*1000, int64(1)<<62,
		1e300, "1", true)
	names := list("", " ", " alice", "alice\n", "\u00a0", "ålice", "a,b", 5, true, list("alice"), jsonObject{})
	for name, values := range map[string][]any{
		"exp": times, "iat": times, "nbf": times, "sub": names, "azp": names, "jti": list("1", 1, list()),
		"aud": list("other", "KAFKA", "kafka other", "", list("x", "kafka"), list(), list("kafka", 1),
			list("kafka", nil), 1, jsonObject{}),
		"iss": list("other", "id/", "", list("id"), 1),
		"scope": list("a b", "a a", "", " ", list("a", "b"), list("a", "a "), list(""), list(), list(1), list(nil), 1,
			jsonObject{}),
		"scp": list("", list("a", "a")), "SUB": list("admin"), "Exp": list(1),
	} {
		for _, value := range append(values, nil, absent) {
			shapes = append(shapes, jsonObject{name: value})
		}
	}
	slices.SortFunc(shapes, func(a, b jsonObject) int { return strings.Compare(toJSON(a), toJSON(b)) })
	return shapes
}

func toJSON(value any) string { return string(must(json.Marshal(value))) }
