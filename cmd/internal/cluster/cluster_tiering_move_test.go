package cluster

import (
	"fmt"
	"strings"
	"testing"

	"github.com/troupe-broker/troupe/transport/admin"
)

func TestMoveStatusGivesTheReasonOfABlockedMove(t *testing.T) {
	for kind, want := range map[string]string{"move_blocked": "has not used it", "behind": "still needed"} {
		err := whyNotMoved(admin.TieringReport{
			Move:     &admin.TieringMove{State: "copying"},
			Problems: []admin.TieringProblem{{Kind: kind, Reason: "this cluster has not used it"}},
		})
		if !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("with a problem of the kind %s: got %v, want %q", kind, err, want)
		}
	}
}
