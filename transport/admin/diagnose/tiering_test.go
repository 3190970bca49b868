package diagnose

import (
	"strings"
	"testing"

	"github.com/troupe-broker/troupe/partition"
	"github.com/troupe-broker/troupe/transport/admin"
)

func TestEveryTieringProblemIsReported(t *testing.T) {
	for _, kind := range partition.RemoteProblemKinds() {
		r := admin.TieringReport{Problems: []admin.TieringProblem{{Kind: string(kind), Reason: "why", Next: "step"}}}
		var h Report
		h.noteTiering(r)
		reported, faults := h.Findings, 1
		if kind == "secret" || kind == "exposed" { // they must not stop a rolling restart
			reported, faults = h.Advice, 0
		}
		if h.Faults() != faults || len(reported) != 1 || !strings.Contains(reported[0].Detail, "why") {
			t.Errorf("health: %+v", h)
		}
		got := (&facts{name: "t", tiering: tieringFacts{TieringReport: r}}).reasons()
		if len(got) != 1 || got[0].Status == StatusOK || got[0].Next != "step" {
			t.Errorf("why: %+v", got)
		}
	}
	var h Report
	h.noteTiering(admin.TieringReport{Brokers: []admin.TieringBroker{{}}})
	if len(h.Findings) != 0 {
		t.Errorf("without a store: %+v", h)
	}
	h.noteTiering(admin.TieringReport{Missing: []admin.MissingNode{{ID: 1}}})
	if h.Faults() != 1 {
		t.Errorf("without a status: %+v", h)
	}
}
