package kafka

import (
	"reflect"
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/cluster/acl"
)

func TestDebuggingReplicaNeedsAConsumersPermissions(t *testing.T) {
	w := newWorld(t)
	w.topic("events", 1)
	w.settings.Rights = &acl.Policy{}
	fetch, list := fetchRequest("events", 0), kmsg.NewPtrListOffsetsRequest()
	name(reflect.ValueOf(list).Elem(), "events")
	fetch.ReplicaID, fetch.MaxWaitMillis, list.ReplicaID = -2, 0, -2
	expect := func(req kmsg.Request, denied bool) {
		t.Helper()
		codes := errorCodes(reflect.ValueOf(ask[kmsg.Response](w.connect(), 7, req)))
		if slices.ContainsFunc(codes, isRefusal) != denied {
			t.Errorf("%T: %v, want denied=%v", req, codes, denied)
		}
	}
	expect(list, true)
	w.rule(protocol.ACLAllow, protocol.ACLDescribe, protocol.ACLTopic, "events")
	expect(list, false)
	expect(fetch, true)
	w.rule(protocol.ACLAllow, protocol.ACLRead, protocol.ACLTopic, "events")
	expect(fetch, false)
}
