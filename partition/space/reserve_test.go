package space

import "testing"

func TestTheFastestTopicIsRefusedFirst(t *testing.T) {
	for _, capacity := range []int64{64 << 20, 10 << 30, 8 << 40} {
		d := Disk{Capacity: capacity, Free: min(capacity, 4<<30)}
		const batch = 16 << 10
		var grown int64
		for d.Admits(batch, grown, false) {
			if d.Watched() {
				grown += batch
			}
			d.Free -= batch
		}
		if !d.Admits(batch, 0, false) || !d.Admits(batch, grown, true) {
			t.Errorf("%+v has no room for a quiet topic, or for a follower", d)
		}
		for d.Admits(batch, 0, false) {
			d.Free -= batch
		}
		if d.Free < d.Reserve() {
			t.Errorf("%+v has lost its reserve of %d bytes", d, d.Reserve())
		}
	}
}
