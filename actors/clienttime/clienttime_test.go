package clienttime

import (
	"math/rand/v2"
	"testing"
	"time"
)

func TestOverflowIsRefused(t *testing.T) {
	samples := []int64{-1, 0, MaxMillis, MaxMillis + 1, -MaxMillis, -MaxMillis - 1, 253402300799000, 1<<57 - 1}
	for random := rand.New(rand.NewPCG(1, 2)); len(samples) < 10_000; {
		samples = append(samples, int64(random.Uint64())>>(6+random.IntN(30)))
	}
	for _, millis := range samples {
		fetched := time.Unix(0, millis*1e6)
		if err := Check(millis); (err == nil) != (fetched.UnixMilli() == millis) {
			t.Fatalf("Check(%d) = %v", millis, err)
		}
	}
}
