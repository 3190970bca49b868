package controller

import (
	"fmt"
	"strings"
	"testing"

	"github.com/troupe-broker/troupe/actors/protocol"
)

func setting(op protocol.ConfigOp, key, value string) protocol.AlterOp {
	return protocol.AlterOp{Op: op, ConfigEntry: protocol.ConfigEntry{Key: key, Value: value}}
}

// A message between nodes has 128 MiB at most, and nothing is decided behind an entry that is not committed.
func TestAChangeThatNoNodeCouldBeSentIsRefused(t *testing.T) {
	img, now := joined(t)
	var ops []protocol.AlterOp
	for _, key := range []string{"share.retry.backoff.ms", "share.retry.backoff.max.ms", "streams.num.standby.replicas", "streams.num.warmup.replicas", "streams.acceptable.recovery.lag"} {
		ops = append(ops, setting(protocol.ConfigSet, key, "1"))
	}
	for groups, want := range map[int]protocol.Code{10: protocol.None, 1000: protocol.PolicyViolation} {
		m := &protocol.AlterConfigs{}
		for i := range groups {
			m.Resources = append(m.Resources, protocol.AlterResource{Type: protocol.ResourceGroup, Name: fmt.Sprint(i, strings.Repeat("g", 30_000)), Ops: ops})
		}
		d := Decide(img, now, m)
		if got := d.Answer.(*protocol.ConfigsAltered).Resources[0].Fault; got.Code != want || got.Failed() != (len(d.Records) == 0) {
			t.Errorf("%d groups: %+v, %d records", groups, got, len(d.Records))
		}
	}
}
