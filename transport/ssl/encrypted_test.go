package ssl

import (
	"bytes"
	"crypto"
	"crypto/x509"
	"encoding/asn1"
	"encoding/pem"
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/youmark/pkcs8"
	"software.sslmate.com/src/go-pkcs12"

	"github.com/troupe-broker/troupe/transport/ssl/ssltest"
)

func TestTheCostOfAKeyIsSeenInEveryFormat(t *testing.T) {
	c := ssltest.SelfSigned(t, "broker")
	costs := func(want float64) func([]byte, error) {
		return func(der []byte, err error) {
			t.Helper()
			if got := rounds(der, nestingMax); err != nil || got != want {
				t.Errorf("%.0f rounds, not %.0f: %v", got, want, err)
			}
		}
	}
	key := func(o pkcs8.KDFOpts) ([]byte, error) {
		return pkcs8.MarshalPrivateKey(c.Key, []byte("secret"), &pkcs8.Opts{Cipher: pkcs8.AES128CBC, KDFOpts: o})
	}
	costs(300)(key(pkcs8.PBKDF2Opts{SaltSize: 8, IterationCount: 300, HMACHash: crypto.SHA256}))
	costs(scryptRounds * 16 * 8 * 2)(key(pkcs8.ScryptOpts{SaltSize: 8, CostParameter: 16, BlockSize: 8, ParallelizationParameter: 2}))
	costs(300)(pkcs12.Modern.WithIterations(300).Encode(c.Key, c.Leaf, nil, "secret"))
	costs(300)(pkcs12.LegacyDES.WithIterations(300).EncodeTrustStore([]*x509.Certificate{c.Leaf}, "secret"))
	costs(0)(pkcs12.Passwordless.Encode(c.Key, c.Leaf, nil, ""))
}

// What is encrypted is bytes by chance, and now and then they begin like a salt and a number.
func TestWhatIsEncryptedIsNotTakenForACost(t *testing.T) {
	chance, encrypted, costly := rand.NewChaCha8([32]byte{}), make([]byte, 1232), 0 // a key of RSA with 2048 bits
	for range 100_000 {
		_, _ = chance.Read(encrypted)
		if der, _ := asn1.Marshal(encrypted); rounds(der, nestingMax) > roundsMax {
			costly++
		}
	}
	if costly > 0 {
		t.Errorf("%d of 100,000 keys", costly)
	}
}

func TestWhatWouldTakeLongToOpenIsRefused(t *testing.T) {
	c := ssltest.SelfSigned(t, "broker")
	const some = 1 << 15 // the least that has three bytes
	costly := func(der []byte, err error) []byte {
		if err != nil {
			t.Fatal(err)
		}
		return bytes.ReplaceAll(der, []byte("\x02\x03\x00\x80\x00"), []byte("\x02\x03\x7f\xff\xff"))
	}
	file := ssltest.File(t, string(costly(pkcs12.Modern.WithIterations(some).Encode(c.Key, c.Leaf, nil, "secret"))))
	key := costly(pkcs8.MarshalPrivateKey(c.Key, []byte("secret"), &pkcs8.Opts{Cipher: pkcs8.AES128CBC, KDFOpts: pkcs8.PBKDF2Opts{SaltSize: 8, IterationCount: some, HMACHash: crypto.SHA256}}))
	s := settings(map[string]string{
		"ssl.keystore.location": file, "ssl.keystore.password": "secret", "ssl.key.password": "secret", "ssl.truststore.location": file, "ssl.truststore.password": "secret",
	})
	_, keystore := s.keystore()
	_, truststore := s.truststore()
	_, alone := s.key("ssl.keystore.key", pem.EncodeToMemory(&pem.Block{Type: "ENCRYPTED PRIVATE KEY", Bytes: key}))
	for _, err := range []error{keystore, truststore, alone} {
		if !strings.Contains(fmt.Sprint(err), "requires 8388607 password hash iterations") {
			t.Error(err)
		}
	}
}
