package oauth

import (
	"crypto"
	"crypto/ecdsa"
	"crypto/ed25519"
	"crypto/elliptic"
	"crypto/rand"
	"encoding/json"
	"errors"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/go-jose/go-jose/v4"
	"github.com/go-jose/go-jose/v4/jwt"

	"github.com/troupe-broker/troupe/transport/kafka/sasl"
)

var now = time.Date(2030, 1, 2, 3, 4, 5, 0, time.UTC)

func signer(t *testing.T) *ecdsa.PrivateKey {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	return key
}

func encodeKeys(t testing.TB, keys map[string]crypto.Signer) []byte {
	var set jose.JSONWebKeySet
	for id, key := range keys {
		set.Keys = append(set.Keys, jose.JSONWebKey{Key: key.Public(), KeyID: id, Use: "sig"})
	}
	text, err := json.Marshal(set)
	if err != nil {
		t.Fatal(err)
	}
	return text
}

func sign(t testing.TB, algorithm jose.SignatureAlgorithm, key any, id string, claims map[string]any) string {
	s, err := jose.NewSigner(jose.SigningKey{Algorithm: algorithm, Key: jose.JSONWebKey{Key: key, KeyID: id}}, nil)
	if err != nil {
		t.Fatal(err)
	}
	text, err := jwt.Signed(s).Claims(claims).Serialize()
	if err != nil {
		t.Fatal(err)
	}
	return text
}

// find returns the keys with an id, or all.
func (k *Keys) find(id string) (keys []signingKey) {
	if set := k.load(); set != nil {
		for _, key := range set.keys {
			if key.unusable == nil && (id == "" || *key.id == id) {
				keys = append(keys, key)
			}
		}
	}
	return keys
}

// good are claims that get alice in, changed.
func good(change ...any) map[string]any {
	out := map[string]any{"sub": "alice", "aud": "kafka", "iss": "https://id.example", "iat": now.Unix() - 60, "exp": now.Unix() + 3600}
	for i := 0; i < len(change); i += 2 {
		if out[change[i].(string)] = change[i+1]; change[i+1] == nil {
			delete(out, change[i].(string))
		}
	}
	return out
}

// CVE-2026-110985, CVE-2026-33557: tokens that nobody signed, or that were made for somebody else, got in.
func TestTokens(t *testing.T) {
	key, other := signer(t), signer(t)
	_, edwards, err := ed25519.GenerateKey(rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	file := filepath.Join(t.TempDir(), "keys.json")
	set := encodeKeys(t, map[string]crypto.Signer{"one": key, "two": edwards})
	if err := os.WriteFile(file, set, 0o600); err != nil {
		t.Fatal(err)
	}
	keys, err := OpenKeys(Source{URL: "file://" + file, Refresh: time.Hour, Backoff: time.Second, MaxPause: time.Second, Logger: slog.New(slog.DiscardHandler)})
	if err != nil {
		t.Fatal(err)
	}
	defer keys.Close()
	rules := &Rules{Keys: keys, Audience: []string{"kafka", "troupe"}, Issuer: "https://id.example", Subject: "sub", Skew: 30 * time.Second, Now: func() time.Time { return now }}
	plain := func(token string) string { return "n,,\x01auth=Bearer " + token + "\x01\x01" }
	token := sign(t, jose.ES256, key, "one", good())
	head, body, _ := strings.Cut(token, ".")
	public, _ := key.PublicKey.Bytes()
	for what, c := range map[string]struct{ message, why string }{
		"as it should be":          {plain(token), ""},
		"with extensions":          {"n,a=alice,\x01host=x\x01auth=Bearer " + token + "\x01traceId=1\x01\x01", ""},
		"an empty scope":           {plain(sign(t, jose.ES256, key, "one", good("scope", ""))), ""},
		"a repeated scope":         {plain(sign(t, jose.ES256, key, "one", good("scope", []string{"a", "a"}))), ""},
		"no key id":                {plain(sign(t, jose.ES256, key, "", good())), ""},
		"another algorithm":        {plain(sign(t, jose.EdDSA, edwards, "two", good("aud", []string{"x", "troupe"}))), ""},
		"expired a moment ago":     {plain(sign(t, jose.ES256, key, "one", good("exp", now.Unix()-20))), ""},
		"expired":                  {plain(sign(t, jose.ES256, key, "one", good("exp", now.Unix()-31))), "expired"},
		"not yet":                  {plain(sign(t, jose.ES256, key, "one", good("nbf", now.Unix()+31))), "not valid yet"},
		"from the future":          {plain(sign(t, jose.ES256, key, "one", good("iat", now.Unix()+31))), "future"},
		"for ever":                 {plain(sign(t, jose.ES256, key, "one", good("exp", nil))), "expiry time"},
		"of no time":               {plain(sign(t, jose.ES256, key, "one", good("iat", nil))), "issue time"},
		"another audience":         {plain(sign(t, jose.ES256, key, "one", good("aud", "grafana"))), "audience"},
		"no audience":              {plain(sign(t, jose.ES256, key, "one", good("aud", nil))), "audience"},
		"another issuer":           {plain(sign(t, jose.ES256, key, "one", good("iss", "https://id.example.evil"))), "issuer"},
		"nobody's":                 {plain(sign(t, jose.ES256, key, "one", good("sub", nil))), "no subject"},
		"a number's":               {plain(sign(t, jose.ES256, key, "one", good("sub", 5))), "claims"},
		"another name is no name":  {plain(sign(t, jose.ES256, key, "one", good("sub", nil, "preferred_username", "admin"))), "no subject"},
		"another key":              {plain(sign(t, jose.ES256, other, "one", good())), "not signed by a trusted key"},
		"an unknown key":           {plain(sign(t, jose.ES256, other, "three", good())), "not signed by a trusted key"},
		"signed with what is open": {plain(sign(t, jose.HS256, public, "one", good())), "asymmetric"},
		"alg none":                 {plain("eyJhbGciOiJub25lIn0." + body[:strings.IndexByte(body, '.')] + "."), "asymmetric"},
		"no signature":             {plain(head + "." + body[:strings.IndexByte(body, '.')+1]), "not signed by a trusted key"},
		"no token":                 {plain("abc"), "asymmetric"},
		"a megabyte":               {plain(strings.Repeat("x", 1<<20)), ""},
		"somebody else":            {"n,a=admin,\x01auth=Bearer " + token + "\x01\x01", "different from username"},
		"another scheme":           {"n,,\x01auth=Basic " + token + "\x01\x01", "RFC 7628"},
		"two tokens":               {"n,,\x01auth=Bearer " + token + "\x01auth=Bearer " + token + "\x01\x01", "RFC 7628"},
		"not ended":                {"n,,\x01auth=Bearer " + token + "\x01", "RFC 7628"},
		"wants to bind":            {"p=tls-unique,,\x01auth=Bearer " + token + "\x01\x01", "RFC 7628"},
		"nothing":                  {"", "RFC 7628"},
	} {
		x := rules.Mechanism()(nil, "")
		_, err := x.Step([]byte(c.message))
		in := c.why == "" && what != "a megabyte"
		if in != (err == nil) || x.Done() != in || err != nil && !strings.Contains(err.Error(), c.why) {
			t.Errorf("%s: %v, done %v", what, err, x.Done())
		}
		if in && (x.User() != "alice" || x.Until().IsZero()) {
			t.Errorf("%s: %q until %v", what, x.User(), x.Until())
		}
		if _, err := x.Step([]byte(plain(token))); !errors.Is(err, sasl.ErrCredentials) {
			t.Errorf("%s: a second message is taken: %v", what, err)
		}
	}
	if _, err := (&Rules{Now: func() time.Time { return now }}).check(token); !errors.Is(err, errKey) {
		t.Errorf("without keys: %v", err)
	}
}

// Who signs changes its keys, and is not always there.
func TestKeysAreFetchedAgain(t *testing.T) {
	key := signer(t)
	answers := make(chan []byte)
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		text := <-answers
		if text == nil {
			w.WriteHeader(http.StatusBadGateway)
			return
		}
		_, _ = w.Write(text)
	}))
	defer s.Close()
	go func() { answers <- nil }()
	keys, err := OpenKeys(Source{URL: s.URL, Refresh: time.Millisecond, Backoff: time.Millisecond, MaxPause: time.Millisecond, Logger: slog.New(slog.DiscardHandler)})
	if err != nil {
		t.Fatal(err)
	}
	if keys.find("") != nil {
		t.Error("there are keys after a failure")
	}
	if s := keys.Status(); s.Loaded || s.Usable != 0 || !strings.Contains(s.Err.Error(), "502") {
		t.Errorf("status %+v", s)
	}
	for _, id := range []string{"first", "second"} {
		answers <- encodeKeys(t, map[string]crypto.Signer{id: key})
		answers <- []byte("<html>") // it was taken in before the next was asked for, which changes nothing
		answers <- nil
		if len(keys.find(id)) != 1 || len(keys.find("")) != 1 || len(keys.find("another")) != 0 {
			t.Errorf("the key %s is not there", id)
		}
	}
	answers <- []byte(`{"keys":[]}`)
	answers <- nil
	if s := keys.Status(); !s.Loaded || s.Usable != 0 || s.Err == nil {
		t.Errorf("after the last key was revoked: %+v", s)
	}
	stopped := make(chan struct{})
	go func() { keys.Close(); close(stopped) }()
	for {
		select {
		case answers <- nil:
		case <-stopped:
			return
		}
	}
}

func TestAFileOfKeysMustBeThere(t *testing.T) {
	file := filepath.Join(t.TempDir(), "keys.json")
	for _, text := range []string{"", "{}", `{"keys":[{"kty":"oct","k":"c2VjcmV0"}]}`} {
		if text != "" {
			if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
				t.Fatal(err)
			}
		}
		if _, err := OpenKeys(Source{URL: "file://" + file}); err == nil {
			t.Errorf("%q is taken", text)
		}
	}
}
