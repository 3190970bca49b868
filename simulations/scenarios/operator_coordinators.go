package scenarios

import (
	"io"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/protocol"
)

// coordinatorReload checks what coordinators must do on their own after they have loaded their logs.
func coordinatorReload(seed uint64, trace io.Writer) *Result {
	fault := operatorFault{name: "coordinator reload", play: (*operator).reloadCoordinators}
	r := runOperator(seed, fault, nil, trace)
	r.Scenario = "coordinator-reload"
	return r
}

// reloadCoordinators cuts the power between a transaction's decision and its markers. Its producer sends no further
// request, so only the coordinator can complete it. A static member that was replaced before must stay fenced.
func (o *operator) reloadCoordinators() {
	const group, instance = "static", "instance-1"
	insist(o, &kmsg.FindCoordinatorRequest{Version: 3, CoordinatorKey: group},
		func(r *kmsg.FindCoordinatorResponse) int16 { return r.ErrorCode })
	replaced := o.joinStatic(group, instance)
	o.joinStatic(group, instance)

	for _, n := range o.nodes {
		n.host.Timing.Work = 20 * time.Millisecond // the response overtakes the flush of the markers
	}
	o.transact(o.topics[2])
	o.note("power off all")
	for _, n := range o.nodes {
		n.crash(true)
	}
	o.startAll()
	o.awaitRecovery()

	insist(o, replaced, func(r *kmsg.HeartbeatResponse) int16 {
		switch protocol.Code(r.ErrorCode) {
		case protocol.None:
			o.fail("the heartbeat of a replaced static member succeeds")
		case protocol.FencedInstanceID:
			return 0
		}
		return r.ErrorCode
	})
}

// joinStatic makes a new process of an instance the only member of a group, and returns its heartbeat.
func (o *operator) joinStatic(group, instance string) *kmsg.HeartbeatRequest {
	heartbeat := &kmsg.HeartbeatRequest{Version: 3, Group: group, InstanceID: &instance}
	insist(o, &kmsg.JoinGroupRequest{
		Version: 5, Group: group, InstanceID: &instance, SessionTimeoutMillis: 600_000, RebalanceTimeoutMillis: 1000,
		ProtocolType: "test", Protocols: []kmsg.JoinGroupRequestProtocol{{Name: "test"}},
	}, func(r *kmsg.JoinGroupResponse) int16 {
		heartbeat.MemberID = r.MemberID
		heartbeat.Generation = r.Generation
		return r.ErrorCode
	})
	insist(o, &kmsg.SyncGroupRequest{
		Version: 3, Group: group, InstanceID: &instance, MemberID: heartbeat.MemberID, Generation: heartbeat.Generation,
	}, func(r *kmsg.SyncGroupResponse) int16 { return r.ErrorCode })
	return heartbeat
}
