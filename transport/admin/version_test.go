package admin

import "testing"

func TestBrokersTakeTheVersionOfATreeWithChanges(t *testing.T) {
	if got := SoftwareVersion("0.0.0-20261201-abc+dirty"); got != "0.0.0-20261201-abc-dirty" {
		t.Error(got)
	}
}
