package oauth

import (
	"encoding/base64"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/go-jose/go-jose/v4"
	"github.com/go-jose/go-jose/v4/json"
)

// keyType is the kty and the crv of the keys for an algorithm.
type keyType struct {
	kind   string
	curves []string
}

var rsaKey = keyType{"RSA", []string{""}}

// algorithms are the asymmetric ones: a broker that verifies a token cannot create one.
var algorithms = map[string]keyType{
	"RS256": rsaKey, "RS384": rsaKey, "RS512": rsaKey, "PS256": rsaKey, "PS384": rsaKey, "PS512": rsaKey,
	"ES256": {"EC", []string{"P-256"}}, "ES384": {"EC", []string{"P-384"}}, "ES512": {"EC", []string{"P-521"}},
	"EdDSA": {"OKP", []string{"Ed25519", "Ed448"}},
}

// Why a token's signature is refused. The client and the audit trail get these texts, so they quote nothing.
var (
	errForm = errors.New("the token is not a JSON Web Token signed with an asymmetric key: " +
		"have the provider issue JWT access tokens with RS256, PS256, ES256 or EdDSA")
	errEncoding  = errors.New("the token is not in base64url without padding: have the provider follow RFC 7515")
	errHeader    = errors.New("the token has header extensions (crit, b64): use a plain signed JWT")
	errKey       = errors.New("the token is not signed by a trusted key")
	errNoKeys    = fmt.Errorf("%w: the broker has no signing keys (JWKS); see its log", errKey)
	errUnknown   = fmt.Errorf("%w: no usable key in the JWKS fits its kid and alg; see the broker's log", errKey)
	errSignature = fmt.Errorf("%w: its signature is invalid", errKey)
)

// header is what a token says about its key. Members that it does not have are nil.
type header struct {
	algorithm        string
	id, sha1, sha256 *string // kid, x5t, x5t#S256
	keyType
}

// signedToken is a token whose signature has not been verified.
type signedToken struct {
	header
	signature *jose.JSONWebSignature
}

func parseToken(text string) (*signedToken, error) {
	parts := strings.SplitN(text, ".", 4)
	if len(parts) != 3 {
		return nil, errForm
	}
	// The library verifies the parts as it would encode them, so another spelling of a token would pass.
	var decoded [3][]byte
	for i, part := range parts {
		decoded[i], _ = base64.RawURLEncoding.DecodeString(part)
		if base64.RawURLEncoding.EncodeToString(decoded[i]) != part {
			return nil, errEncoding
		}
	}
	m := &members{}
	if json.Unmarshal(decoded[0], &m.object) != nil {
		return nil, errForm
	}
	hints := &members{object: m.object} // a malformed thumbprint counts as none
	h := header{algorithm: m.required("alg"), id: m.text("kid")}
	h.sha1, h.sha256 = hints.text("x5t"), hints.text("x5t#S256")
	if h.id != nil && *h.id == "" {
		h.id = nil
	}
	critical, ok := texts(m.object["crit"])
	unknown := slices.ContainsFunc(critical, func(name string) bool { return name != "b64" })
	if !ok || unknown || m.object["b64"] == false {
		return nil, errHeader
	}
	h.keyType = algorithms[h.algorithm]
	if m.err != nil || h.kind == "" {
		return nil, errForm
	}
	signature, err := jose.ParseSignedCompact(text, []jose.SignatureAlgorithm{jose.SignatureAlgorithm(h.algorithm)})
	if err != nil {
		return nil, errors.New("the token's header has a malformed member, such as jwk or x5c: have the " +
			"provider omit it")
	}
	return &signedToken{h, signature}, nil
}

// verify returns the token's payload. With errSignature a key is known by the token's kid, so fresh keys will not help.
func (t *signedToken) verify(set *keySet) ([]byte, error) {
	if set == nil || len(set.keys) == 0 {
		return nil, errNoKeys
	}
	keys := set.candidates(t.header)
	if len(keys) == 0 {
		return nil, errUnknown
	}
	for _, key := range keys {
		if key.unusable != nil || !slices.Contains(t.curves, key.curve) {
			continue
		}
		payload, err := t.signature.Verify(key.public)
		if err == nil {
			return payload, nil
		}
	}
	for _, key := range keys {
		if key.unusable != nil {
			return nil, fmt.Errorf("%w: %w", errKey, key.unusable)
		}
	}
	if t.id != nil && len(keys) == 1 && keys[0].hasThumbprints(t.header) {
		return nil, errSignature
	}
	return nil, errKey
}
