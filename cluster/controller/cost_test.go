package controller

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/actors/testkit"
)

func setting(op protocol.ConfigOp, key, value string) protocol.AlterOp {
	return protocol.AlterOp{Op: op, ConfigEntry: protocol.ConfigEntry{Key: key, Value: value}}
}

// It takes the right to one group, and raft waits meanwhile.
func TestManySettingsAreRefusedQuickly(t *testing.T) {
	img, now := joined(t)
	keys, items := protocol.AlterResource{Type: protocol.ResourceGroup, Name: "g"}, []string{}
	for i := range 200_000 {
		keys.Ops = append(keys.Ops, setting(protocol.ConfigSet, fmt.Sprint(999_999-i), ""))
	}
	for i := range 6000 {
		items = append(items, fmt.Sprint(1000+i))
	}
	lists, ops := []protocol.AlterResource{}, []protocol.AlterOp{setting(protocol.ConfigAppend, "streams.rack.aware.assignment.tags", strings.Join(items, ","))}
	for i := range 100 {
		lists = append(lists, protocol.AlterResource{Type: protocol.ResourceGroup, Name: fmt.Sprint(i), Ops: ops})
	}
	for what, resources := range map[string][]protocol.AlterResource{"keys": {keys}, "items": lists} {
		testkit.LimitCPU(t, "many "+what, 4*time.Second, func() {
			Decide(img, now, &protocol.AlterConfigs{Resources: resources})
		})
	}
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
