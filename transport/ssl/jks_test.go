package ssl

import (
	"crypto/x509"
	"os"
	"runtime"
	"slices"
	"strings"
	"testing"

	"github.com/troupe-broker/troupe/transport/ssl/ssltest"
)

// keytoolStores names the stores that testdata/keytool.sh wrote, with one setting changed.
func keytoolStores(name, value string) Settings {
	given := map[string]string{
		"ssl.keystore.location": "testdata/keystore.jks", "ssl.keystore.password": "changeit",
		"ssl.truststore.location": "testdata/truststore.jks", "ssl.truststore.password": "changeit",
		"ssl.key.password": "schlüssel", "ssl.client.auth": "required",
	}
	given[name] = value
	return settings(given)
}

func TestJKSFromKeytool(t *testing.T) {
	for _, row := range []struct{ name, value, failure string }{
		{"ssl.keystore.type", "JKS", ""},
		{"ssl.keystore.type", "PKCS12", ""},
		{"ssl.truststore.type", "", ""},
		{"ssl.truststore.password", "", ""},
		{"ssl.truststore.location", "testdata/keystore.jks", ""},
		{"ssl.truststore.password", "x", "ssl.truststore.password: wrong password"},
		{"ssl.keystore.password", "x", "ssl.keystore.password: wrong password"},
		{"ssl.key.password", "", "set ssl.key.password"},
		{"ssl.key.password", "x", `ssl.key.password: the password does not decrypt key "server"`},
		{"ssl.key.password", "ключ", "Latin-1"},
		{"ssl.keystore.location", "testdata/truststore.jks", "has no private key"},
	} {
		s, err := Open(keytoolStores(row.name, row.value), true)
		if err != nil || row.failure != "" {
			if err == nil || row.failure == "" || !strings.Contains(err.Error(), row.failure) {
				t.Errorf("%v: %v", row, err)
			}
			continue
		}
		client := s.Client().Clone()
		client.ServerName = "localhost"
		if err := meet(s.Server(), client); err != nil || len(client.Certificates[0].Certificate) != 2 {
			t.Errorf("%v: handshake with a chain of two: %v", row, err)
		}
		if _, err := ssltest.SelfSigned(t, "ca").Leaf.Verify(x509.VerifyOptions{Roots: client.RootCAs}); err == nil {
			t.Errorf("%v: an unrelated certificate is trusted", row)
		}
	}
}

func TestCorruptJKSIsRejectedWithoutLargeAllocations(t *testing.T) {
	intact, err := os.ReadFile("testdata/keystore.jks")
	if err != nil {
		t.Fatal(err)
	}
	checked := store{newReader(keytoolStores("ssl.keystore.password", "changeit")), "ssl.keystore."}
	unchecked := store{newReader(keytoolStores("ssl.truststore.password", "")), "ssl.truststore."}
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	for i := range intact {
		corrupt := slices.Clone(intact)
		corrupt[i] ^= 0x7f // in the first byte of a length: 2 GB
		if _, err := checked.jksKeys(corrupt); err == nil {
			t.Errorf("accepted with byte %d changed", i)
		}
		if _, err := unchecked.jksTrusted(intact[:i]); err == nil {
			t.Errorf("accepted when truncated to %d bytes", i)
		}
	}
	runtime.ReadMemStats(&after)
	if after.TotalAlloc-before.TotalAlloc > 1<<28 {
		t.Errorf("allocated %d bytes", after.TotalAlloc-before.TotalAlloc)
	}
}
