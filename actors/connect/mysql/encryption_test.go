package mysql

import (
	"testing"

	"github.com/troupe-broker/troupe/actors/connect"
)

// The topic of configurations may have what nobody here has validated, and Debezium takes modes in any case.
func TestNoModeIsTakenForNoEncryption(t *testing.T) {
	if c, err := encryption(connect.Config{"database.ssl.mode": "VERIFY_IDENTITY "}); err != nil || c == nil || c.InsecureSkipVerify {
		t.Errorf("VERIFY_IDENTITY: %v, %v", c, err)
	}
	if _, err := encryption(connect.Config{"database.ssl.mode": "require"}); err == nil {
		t.Error("a mode that there is not is taken")
	}
}
