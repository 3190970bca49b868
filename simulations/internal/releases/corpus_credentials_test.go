package releases

import (
	"crypto/rand"
	"crypto/rsa"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/json"
	"encoding/pem"
	"net"
	"os"
	"sync"
	"time"

	"github.com/go-jose/go-jose/v4"
	"github.com/go-jose/go-jose/v4/jwt"
	"github.com/rogpeppe/go-internal/testscript"
	"software.sslmate.com/src/go-pkcs12"
)

// scriptKey signs all certificates and tokens of the scripts.
var scriptKey = sync.OnceValues(func() (*rsa.PrivateKey, error) { return rsa.GenerateKey(rand.Reader, 2048) })

func save(ts *testscript.TestScript, name string, data []byte) {
	ts.Check(os.WriteFile(ts.MkAbs(name), data, 0o600))
}

// certificate NAME [PASSWORD] writes NAME.crt and NAME.key for CN=NAME,O=shop and, with a password, NAME.p12.
func certificateCommand(ts *testscript.TestScript, _ bool, args []string) {
	name := args[0]
	key, err := scriptKey()
	ts.Check(err)
	template := &x509.Certificate{
		Subject:   pkix.Name{CommonName: name, Organization: []string{"shop"}},
		NotBefore: time.Now().Add(-time.Hour), NotAfter: time.Now().AddDate(1, 0, 0),
		IPAddresses: []net.IP{net.IPv4(127, 0, 0, 1)}, IsCA: true, BasicConstraintsValid: true,
	}
	signed, err := x509.CreateCertificate(rand.Reader, template, template, key.Public(), key)
	ts.Check(err)
	save(ts, name+".crt", pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: signed}))
	private, err := x509.MarshalPKCS8PrivateKey(key)
	ts.Check(err)
	save(ts, name+".key", pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: private}))
	if len(args) > 1 {
		certificate, err := x509.ParseCertificate(signed)
		ts.Check(err)
		store, err := pkcs12.Modern.Encode(key, certificate, nil, args[1])
		ts.Check(err)
		save(ts, name+".p12", store)
	}
}

// token CLAIMS writes the file token, with the claims of a JSON object added to valid ones, and once the file jwks.
func tokenCommand(ts *testscript.TestScript, _ bool, args []string) {
	key, err := scriptKey()
	ts.Check(err)
	private := jose.JSONWebKey{Key: key, KeyID: "k"}
	if _, err := os.Stat(ts.MkAbs("jwks")); err != nil {
		set, err := json.Marshal(jose.JSONWebKeySet{Keys: []jose.JSONWebKey{private.Public()}})
		ts.Check(err)
		save(ts, "jwks", set)
	}
	now := time.Now().Unix()
	claims := map[string]any{"iss": "issuer", "aud": "kafka", "sub": "app", "iat": now, "exp": now + 3600}
	ts.Check(json.Unmarshal([]byte(args[0]), &claims))
	signer, err := jose.NewSigner(jose.SigningKey{Algorithm: jose.RS256, Key: private}, nil)
	ts.Check(err)
	token, err := jwt.Signed(signer).Claims(claims).Serialize()
	ts.Check(err)
	save(ts, "token", []byte(token))
}
