package cli

import (
	"testing"

	"github.com/troupe-broker/troupe/cmd/internal/clitest"
	"github.com/troupe-broker/troupe/cmd/internal/shell"
)

// It panicked.
func TestADeliveryTimeoutIsAboveZero(t *testing.T) {
	clitest.FakeCluster(t, 25619, "fake")
	if _, errs, code := execute(t, "127.0.0.1:25619", "produce t --delivery-timeout 0"); code != shell.ExitUsage {
		t.Errorf("exit %d: %s", code, errs)
	}
}
