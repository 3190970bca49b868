package cli

import (
	"testing"

	"github.com/troupe-broker/troupe/actors/testkit"
	"github.com/troupe-broker/troupe/cmd/internal/clitest"
	"github.com/troupe-broker/troupe/cmd/internal/shell"
)

// It panicked.
func TestADeliveryTimeoutIsAboveZero(t *testing.T) {
	addr := testkit.Address(t)
	clitest.FakeCluster(t, addr, "fake")
	if _, errs, code := execute(t, addr, "produce t --delivery-timeout 0"); code != shell.ExitUsage {
		t.Errorf("exit %d: %s", code, errs)
	}
}
