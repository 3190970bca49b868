package scenarios

import (
	"bytes"
	"fmt"
	"io"
	"log/slog"
	"slices"
	"strings"
	"testing"

	"github.com/troupe-broker/troupe/actors/env"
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

// trailFiles has the files of a directory behind each other, each from a new line.
func trailFiles(t *testing.T, fsys env.FS) (all []byte) {
	t.Helper()
	files, err := fsys.ReadDir(".")
	for i := 0; err == nil && i < len(files); i++ {
		var f env.File
		if f, err = fsys.Open(files[i].Name, false); err == nil {
			var content []byte
			content, err = io.ReadAll(io.NewSectionReader(f, 0, files[i].Size))
			all = append(append(all, content...), '\n')
		}
	}
	if err != nil {
		t.Fatal(err)
	}
	return all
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

// A power loss keeps any sectors of what was not synced, and the length of the file or not; the next one may come while that is set right.
func TestAnAuditTrailGoesOnAfterAPowerLoss(t *testing.T) {
	for seed := range uint64(200) {
		if err := losePower(t, seed); err != nil {
			t.Errorf("seed %d: %v", seed, err)
		}
	}
}

func losePower(t *testing.T, seed uint64) error {
	h := sim.NewWorld(seed, nil).NewHost("n")
	p, chance, dir := h.Boot(), h.World.Stream("crash"), h.Disk.Inspect("audit")
	keep := []int64{1 << 30, 30 << 10}[seed%2] // with the second the write is the first of a file
	head, err := trailLife(p, keep, 3)
	if err != nil {
		return err
	}
	p.Exit()
	var left []byte
	for life := range 2 {
		rule := &sim.Rule{Op: sim.OpWrite, Pattern: "*.jsonl", Effect: sim.CrashAfter}
		if life > 0 && seed%3 == 0 {
			rule = &sim.Rule{Pattern: "*", Skip: chance.IntN(12), Effect: sim.CrashAfter}
		}
		h.Disk.Inject(rule)
		p = h.Boot()
		if _, err := trailLife(p, keep, []int{10, 10, 10, 10, 700}[seed%5]); err != nil && !p.Dead() {
			return fmt.Errorf("start %d: %w", life, err)
		}
		p.PowerLoss(sim.DrawCrash(chance))
		h.Disk.Heal()
		left = append(left, trailFiles(t, dir)...)
	}
	if _, err := trailLife(h.Boot(), 1<<30, 1); err != nil {
		return fmt.Errorf("the last start: %w", err)
	}
	if _, err := audit.Verify(dir, head); err != nil {
		return err
	}
	now := trailFiles(t, dir)
	for _, piece := range bytes.FieldsFunc(left, func(r rune) bool { return r == 0 || r == '\n' }) {
		if keep > 1<<20 && !bytes.Contains(now, piece) {
			return fmt.Errorf("what the disk had is gone: %.60q", piece)
		}
	}
	return nil
}
