package kafka

import (
	"net/netip"
	"testing"
	"time"
)

func TestANativeBatchIsRefusedUntilEarlierOnesArePaidOff(t *testing.T) {
	var u Unpacking
	client := netip.MustParseAddr("127.0.0.1")
	first := u.BatchMeter(client, 0)
	for range 3 {
		if err := first.Take(unpackingBurst); err != nil {
			t.Fatal("a batch that was admitted must finish:", err)
		}
	}
	if second := u.BatchMeter(client, 0); second.Take(1) == nil || !second.Refused {
		t.Error("a batch was admitted beyond the burst")
	}
	if err := u.BatchMeter(client, time.Second).Take(1); err != nil {
		t.Error("after a pause:", err)
	}
}
