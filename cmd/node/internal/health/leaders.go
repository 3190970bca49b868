package health

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/cluster/condition"
)

// takeOverMax is how long a node may take to serve a partition that the metadata says it leads.
const takeOverMax = 5 * time.Second

// leaderWatch finds the partitions for which clients are sent to this node, and get NOT_LEADER_OR_FOLLOWER from it.
type leaderWatch struct {
	*Sources

	mu       sync.Mutex
	unserved waits
}

func (w *leaderWatch) sample(now time.Time) waits {
	w.mu.Lock()
	defer w.mu.Unlock()
	img, unserved := w.Cluster.Image(), waits{}
	for t := range img.EachTopic {
		for i, p := range t.EachPartition {
			at := protocol.TopicPartition{Topic: t.ID, Partition: i}
			if img.Leader(p) == w.NodeID && w.refuses(at) && !img.AwaitsRestore(at) {
				unserved.note(w.unserved, at, wait{topic: t.Name, epoch: p.LeaderEpoch, since: now})
			}
		}
	}
	w.unserved = unserved
	return unserved
}

// refuses is false for an offline log, which is a condition of its own.
func (w *leaderWatch) refuses(at protocol.TopicPartition) bool {
	h := w.Table.Get(at)
	return h == nil || !serves(h.View()) && h.View().Err != protocol.KafkaStorageError
}

func (w *leaderWatch) conditions(context.Context) []condition.Found {
	now := time.Now()
	late := w.sample(now).longer(takeOverMax, now)
	if len(late) == 0 {
		return nil
	}
	f := condition.LeaderNotServing.OnNode(w.node(), fmt.Sprintf(
		"%s has not started to serve %d of the partitions that it leads within %s", w.nodeName(), len(late),
		takeOverMax))
	return []condition.Found{f.Affecting(condition.Topic, slices.Sorted(maps.Keys(oldestByTopic(late)))...)}
}
