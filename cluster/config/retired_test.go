package config

import (
	"fmt"
	"strings"
	"testing"

	"github.com/troupe-broker/troupe/actors/protocol"
)

func TestRetiredSettingsStopTheStartWithTheirUpgradeStep(t *testing.T) {
	for base, step := range retired {
		for _, name := range []string{base, "listener.name.plaintext." + base} {
			_, start := NewBroker(Values{Static: []protocol.ConfigEntry{{Key: name, Value: "false"}}})
			for _, err := range []error{start, ValidateBroker(name, "false")} {
				if !strings.Contains(fmt.Sprint(err), name+" was removed: "+step) {
					t.Errorf("%s: %v", name, err)
				}
			}
			if _, inTable := BrokerKey(name); inTable || !Known(name) {
				t.Errorf("%s must be known, but not in the table of settings", name)
			}
		}
	}
}
