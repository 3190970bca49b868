package scenarios

import "testing"

func TestTiered(t *testing.T) {
	const seeds = 8 // one of each workload
	remote := 0
	for seed := uint64(1); seed <= seeds; seed++ {
		r := Tiered(seed, nil)
		for _, v := range r.Violations {
			t.Errorf("seed %d: %s", seed, v)
		}
		if r.Seen[readFromBucket] > 0 {
			remote++
		}
	}
	if remote < seeds/2 {
		t.Errorf("only %d of %d runs read from the object store", remote, seeds)
	}
}

func TestTieredOperator(t *testing.T) { each(t, "tiered-operator", 4) }

func TestTieredCombined(t *testing.T) { each(t, "tiered-combined", 4) }

func TestTieredMove(t *testing.T) { each(t, "tiered-move", 4) }
