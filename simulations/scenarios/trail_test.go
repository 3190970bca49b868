package scenarios

import (
	"log/slog"
	"slices"
	"strings"
	"testing"

	"github.com/troupe-broker/troupe/cluster/audit"
	"github.com/troupe-broker/troupe/simulations/sim"
)

// trailLife opens the audit trail of a host, and appends so many entries at a time until the process ends. It returns the last head that was durable.
func trailLife(p *sim.Process, keep int64, appends ...int) (head audit.Head, err error) {
	fsys, err := p.Env().OpenFS("audit")
	if err != nil {
		return head, err
	}
	trail, _, err := audit.Open(fsys, keep)
	for i := 0; err == nil && i < len(appends); i++ {
		e := audit.Entry{Event: "something", Attrs: []slog.Attr{slog.String("text", strings.Repeat("x", 900+p.Life))}}
		if err = trail.Append(slices.Repeat([]audit.Entry{e}, appends[i])...); err == nil {
			head = trail.Head()
		}
	}
	return head, err
}

// Whichever of the oldest files a crash leaves, the trail says what the first of them follows, and none is missing behind it.
func TestAnAuditTrailIsWholeWhereverDroppingEnds(t *testing.T) {
	for seed := range uint64(200) {
		h := sim.NewWorld(seed, nil).NewHost("n")
		p, chance := h.Boot(), h.World.Stream("crash")
		head, err := trailLife(p, 18<<10, 2, 2, 2, 2, 2, 2, 2, 2)
		if err != nil {
			t.Fatal(err)
		}
		p.Exit()
		h.Disk.Inject(&sim.Rule{Op: sim.OpRemove, Pattern: "*", Skip: int(seed % 5), Effect: sim.CrashAfter})
		p = h.Boot()
		if _, err := trailLife(p, 4<<10, 1); !p.Dead() {
			t.Fatalf("seed %d: too little was dropped: %v", seed, err)
		}
		p.PowerLoss(sim.DrawCrash(chance))
		if r, err := audit.Verify(h.Disk.Inspect("audit"), head); err != nil {
			t.Errorf("seed %d: %+v, %v", seed, r, err)
		}
	}
}
