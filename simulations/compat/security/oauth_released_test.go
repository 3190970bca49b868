package security

import (
	"crypto/rsa"
	"encoding/json"
	"os"
	"strings"
	"time"

	"github.com/go-jose/go-jose/v4"
	"github.com/go-jose/go-jose/v4/jwt"
)

// oauthCorrections are the reasons for which troupe may refuse what release 3284c55b accepted.
var oauthCorrections = []string{
	"have the provider follow RFC 7515", // the token is not the text that was signed
	"expires before it is issued",
}

// releasedUser returns the user of a token by the rules of release 3284c55b, or "". It needs a key set in a file.
func (v *validators) releasedUser(text string) string {
	token, err := jwt.ParseSigned(text, []jose.SignatureAlgorithm{jose.RS256, jose.RS384, jose.RS512,
		jose.PS256, jose.PS384, jose.PS512, jose.ES256, jose.ES384, jose.ES512, jose.EdDSA})
	if err != nil || v.rules == nil {
		return ""
	}
	header := token.Headers[0]
	expected := jwt.Expected{Issuer: v.rules.Issuer, AnyAudience: v.rules.Audience, Time: time.Now()}
	for _, key := range releasedKeys(strings.TrimPrefix(v.url, "file://")) {
		if header.KeyID != "" && header.KeyID != key.KeyID || key.Algorithm != "" && key.Algorithm != header.Algorithm {
			continue
		}
		var claims jwt.Claims
		var all jsonObject
		err := token.Claims(key.Key, &claims, &all)
		user, _ := all[v.rules.Subject].(string)
		complete := claims.Expiry != nil && claims.IssuedAt != nil && strings.TrimSpace(user) != ""
		if err == nil && complete && claims.ValidateWithLeeway(expected, v.rules.Skew) == nil {
			return user
		}
	}
	return ""
}

func releasedKeys(path string) (keys []jose.JSONWebKey) {
	var set struct{ Keys []json.RawMessage }
	text, err := os.ReadFile(path)
	if err == nil {
		err = json.Unmarshal(text, &set)
	}
	if err != nil {
		return nil
	}
	for _, element := range set.Keys {
		var key jose.JSONWebKey
		err := key.UnmarshalJSON(element)
		if public, ok := key.Key.(*rsa.PublicKey); ok && public.N.BitLen() < 2048 { // refused on purpose since then
			continue
		}
		if err == nil && key.IsPublic() && key.Valid() && (key.Use == "" || key.Use == "sig") {
			keys = append(keys, key)
		}
	}
	return keys
}
