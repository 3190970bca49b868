package diagnose

import (
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/troupe-broker/troupe/transport/admin"
)

func TestAnEndedTransactionIsNotOpen(t *testing.T) {
	for state, open := range map[string]bool{"Ongoing": true, "PrepareAbort": true, "CompleteCommit": false} {
		says := transactionReasons(admin.NewTransactionDescription(kadm.DescribedTransaction{State: state,
			StartTimestamp: 1}, noon()))[0].Says
		if strings.Contains(says, "no transaction open") == open {
			t.Errorf("%s: %s", state, says)
		}
	}
}
