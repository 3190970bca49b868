package replication

import (
	"math"
	"time"

	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/partition/internal/replica"
	"github.com/troupe-broker/troupe/partition/internal/view"
)

// ThrottlePause is how long replicas wait at a time that have to: so late is it noticed that more may go, or that the settings are others.
const ThrottlePause = 100 * time.Millisecond

// Throttle holds one side of a node, that of its leaders or of its followers, to leader.replication.throttled.rate or follower.replication.throttled.rate. Only
// replicas that topics name wait for it, and of these only who is behind; what goes for the others of them counts as well. So with a rate below what is
// written nobody catches up, as in Kafka. Source: KIP-73; ReplicaManager.shouldLeaderThrottle, ReplicaFetcherThread.shouldFollowerThrottle.
type Throttle struct {
	table *view.Table
	Rate  func() int64 // nil: there is none
	Pace  replica.Pace
}

// On reports whether there is a rate, which costs nothing to ask.
func (t *Throttle) On() (rate int64, ok bool) {
	if t.Rate == nil {
		return 0, false
	}
	rate = t.Rate()
	return rate, rate != math.MaxInt64
}

func (t *Throttle) Exceeded(now time.Duration) bool {
	rate, ok := t.On()
	return ok && t.Pace.Exceeded(now, rate)
}

// count takes note of records that go between nodes, of those partitions that the topic's setting, found by of, names for a node.
func (t *Throttle) count(now time.Duration, parts []protocol.PulledPartition, of func(*protocol.LogConfig) protocol.ReplicaList, node protocol.NodeID) {
	rate, ok := t.On()
	if !ok {
		return
	}
	bytes := 0
	for i := range parts {
		if n := len(parts[i].Batches); n > 0 && t.names(parts[i].Partition, of, node) {
			bytes += n
		}
	}
	t.Pace.Count(now, rate, bytes)
}

// names reports whether the topic's setting names the replica of a partition on a node.
func (t *Throttle) names(tp protocol.TopicPartition, of func(*protocol.LogConfig) protocol.ReplicaList, node protocol.NodeID) bool {
	h := t.table.Get(tp)
	if h == nil {
		return false
	}
	c := h.View().Config
	return c != nil && of(c).Has(tp.Partition, node)
}

func leaderThrottled(c *protocol.LogConfig) protocol.ReplicaList   { return c.LeaderThrottled }
func followerThrottled(c *protocol.LogConfig) protocol.ReplicaList { return c.FollowerThrottled }
