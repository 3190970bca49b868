package ssl

import (
	"encoding/pem"
	"testing"

	"github.com/troupe-broker/troupe/transport/ssl/ssltest"
)

// Two files that an editor of Windows has saved, one behind the other.
func TestAByteOrderMarkHidesNoCertificate(t *testing.T) {
	file := "\ufeff" + string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: ssltest.SelfSigned(t, "broker").Leaf.Raw}))
	if got, err := settings(nil).certificates("ssl.truststore.location", []byte(file+file)); len(got) != 2 {
		t.Errorf("%d certificates: %v", len(got), err)
	}
}
