package ssl

import (
	"crypto/x509/pkix"
	"encoding/asn1"
	"encoding/pem"
	"errors"
	"strings"
	"testing"

	"github.com/troupe-broker/troupe/transport/ssl/ssltest"
)

// What openssl pkcs8 -v1 PBE-SHA1-3DES writes, which Kafka reads.
func TestAnOldCipherIsNoWrongPassword(t *testing.T) {
	der, err := asn1.Marshal(struct {
		How pkix.AlgorithmIdentifier
		Key []byte
	}{pkix.AlgorithmIdentifier{Algorithm: asn1.ObjectIdentifier{1, 2, 840, 113549, 1, 12, 1, 3}}, make([]byte, 64)})
	if err != nil {
		t.Fatal(err)
	}
	_, err = settings(map[string]string{"ssl.key.password": "x"}).key("ssl.keystore.key", pem.EncodeToMemory(&pem.Block{Type: "ENCRYPTED PRIVATE KEY", Bytes: der}))
	var invalid *Invalid
	if !errors.As(err, &invalid) || invalid.Key != "ssl.keystore.key" || !strings.Contains(invalid.Next, "openssl pkcs8") {
		t.Error(err)
	}
}

// Two files that an editor of Windows has saved, one behind the other.
func TestAByteOrderMarkHidesNoCertificate(t *testing.T) {
	file := "\ufeff" + string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: ssltest.SelfSigned(t, "broker").Leaf.Raw}))
	if got, err := settings(nil).certificates("ssl.truststore.location", []byte(file+file)); len(got) != 2 {
		t.Errorf("%d certificates: %v", len(got), err)
	}
}
