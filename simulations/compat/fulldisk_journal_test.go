package compat

import (
	"context"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"github.com/troupe-broker/troupe/actors/testkit"
	"github.com/troupe-broker/troupe/simulations/process"
)

// A core dump or another process can fill a large disk between a crash and the restart.
func TestStartOnAFullDiskRestoresRecordsFromTheJournal(t *testing.T) {
	const size = 4 << 30 // only a disk with ample space leaves records to the journal alone
	v, out := newVolume(t, size), filepath.Join(t.TempDir(), "out")
	start := func() *process.Broker {
		b, err := process.Start(v.subject(), out, nil)
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(b.Kill)
		return b
	}
	ctx, cancel := context.WithTimeout(t.Context(), testkit.Timeout)
	defer cancel()
	w := &fullWriter{t: t, acked: map[int64]int{}}
	testkit.Until(t, "a kill while the segment lacks acknowledged records", func() bool {
		b := start()
		for range 8 {
			if err := w.write(ctx); err != nil {
				t.Fatal(err)
			}
		}
		b.Kill()
		return v.segmentBytes(t) < int64((len(w.acked)-3)*len(fullValue(0)))
	})
	v.shrink(t, size-v.free(t))
	start()
	w.wantAll(ctx, "after a start on the full disk")
}

// segmentBytes adds up the segments of all partitions.
func (v *volume) segmentBytes(t *testing.T) (total int64) {
	t.Helper()
	names, err := filepath.Glob(v.path("data/*/*.log"))
	if err != nil {
		t.Fatal(err)
	}
	for _, name := range names {
		info, err := os.Stat(name)
		if err != nil {
			t.Fatal(err)
		}
		if !strings.Contains(name, "__cluster_metadata") {
			total += info.Size()
		}
	}
	return total
}

// shrink sets the capacity, which fills the volume without taking memory.
func (v *volume) shrink(t *testing.T, size int64) {
	t.Helper()
	remount := exec.Command("nsenter", "--target", strconv.Itoa(v.keeper.Process.Pid), "--user",
		"--preserve-credentials", "--mount", "mount", "--options-mode=ignore",
		"-o", "remount,size="+strconv.FormatInt(size, 10), v.dir)
	if output, err := remount.CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, output)
	}
}
