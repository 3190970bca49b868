package scenarios

import (
	"io"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/protocol"
)

// quickRestart checks that a leader that restarts before it is fenced gets a new leader epoch. It may have lost the
// end of its log, and consumers detect that only by the epoch (KIP-320).
func quickRestart(seed uint64, trace io.Writer) *Result {
	fault := operatorFault{name: "quick restart", play: (*operator).restartOnlyReplica}
	r := runOperator(seed, fault, nil, trace)
	r.Scenario = "quick-restart"
	return r
}

// restartOnlyReplica uses a partition with one replica, which has no election that would raise its epoch anyway.
func (o *operator) restartOnlyReplica() {
	var key protocol.TopicPartition
	topic := kmsg.CreateTopicsRequestTopic{Topic: "single", NumPartitions: 1, ReplicationFactor: 1}
	req := &kmsg.CreateTopicsRequest{Version: 7, TimeoutMillis: 5000, Topics: []kmsg.CreateTopicsRequestTopic{topic}}
	insist(o, req, func(r *kmsg.CreateTopicsResponse) int16 {
		key.Topic = r.Topics[0].TopicID
		return r.Topics[0].ErrorCode
	})
	previous := protocol.NoLeaderEpoch
	for range 3 {
		if !o.until(recoveryMax, func() bool { return o.leader(key) != nil }) {
			o.fail("%s has no leader", topic.Topic)
			return
		}
		leader := o.leader(key)
		epoch := leader.view(key).LeaderEpoch
		if epoch <= previous {
			o.fail("node %d leads in epoch %d again after a power loss", leader.id, epoch)
		}
		previous = epoch
		o.note("power off %d", leader.id)
		leader.crash(true)
		o.start(leader)
	}
}
