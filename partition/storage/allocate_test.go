package storage

import (
	"errors"
	"syscall"
	"testing"

	"github.com/troupe-broker/troupe/actors/env"
)

func (f countedFile) Reserve(int64, int64) error { return f.of.refusal }

// A quota does not show in the free space.
func TestAllocationFindsAQuotaBeforeTheAppend(t *testing.T) {
	x := newTailed(t)
	x.mustAppend(100)
	mustSucceed(t, x.l.WriteTail())
	if x.l.Allocated(env.BlockSize) {
		t.Fatal("a new block counts as allocated")
	}
	for _, refusal := range []error{syscall.EDQUOT, nil} {
		x.disk.refusal = refusal
		task := x.l.WriteTask(false, env.BlockSize)
		task.Run()
		mustSucceed(t, x.l.Wrote(task))
		if !x.l.Allocated(env.BlockSize) {
			t.Error("the append still waits for its blocks")
		}
		if err := x.l.refusal(env.BlockSize); !errors.Is(err, refusal) {
			t.Errorf("the append gets %v, want %v", err, refusal)
		}
	}
}
