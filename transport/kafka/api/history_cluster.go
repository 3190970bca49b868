package api

import (
	"slices"
	"time"

	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/cluster/image"
	"github.com/troupe-broker/troupe/cluster/placement"
	"github.com/troupe-broker/troupe/transport/internal/history"
)

// clusterView is what the recorder remembers of all nodes, so that their history outlives their processes.
type clusterView struct {
	image     *image.Image // nil at first
	nodes     []history.Node
	elections int64
	disks     map[protocol.NodeID]nodeDisk
}

// nodeDisk is the last known size of a node's replicas, which stays while the node is down.
type nodeDisk struct {
	stored      int64
	incarnation [16]byte
	loading     time.Duration // until this time a report may lack logs that are not open yet
}

// logLoadTime is how long after its start a node's reports can only raise its size.
const logLoadTime = 30 * time.Second

// observe updates the view and copies it to the sample.
func (v *clusterView) observe(img *image.Image, reports map[protocol.NodeID]placement.Report, into *history.Sample) {
	var nodes []history.Node
	disks := map[protocol.NodeID]nodeDisk{}
	for _, n := range img.Nodes() {
		nodes = append(nodes, history.Node{ID: int32(n.ID), Up: !n.Fenced, Incarnation: n.Incarnation})
		d, known := v.disks[n.ID]
		if n.Fenced || known && n.Incarnation != d.incarnation {
			d.loading = into.At + logLoadTime
		}
		if r, ok := reports[n.ID]; ok && (into.At >= d.loading || r.Stored > d.stored) {
			d.stored = r.Stored
		}
		d.incarnation = n.Incarnation
		disks[n.ID], into.ClusterStored = d, into.ClusterStored+d.stored
	}
	if !slices.Equal(nodes, v.nodes) { // otherwise samples share the list
		v.nodes = nodes
	}
	if v.image != nil && v.image.ChangeOffset != img.ChangeOffset {
		v.elections += leaderChanges(v.image, img)
	}
	v.image, v.disks = img, disks
	into.Nodes, into.Elections = v.nodes, v.elections
}

// leaderChanges counts the partitions that have a new leader.
func leaderChanges(before, after *image.Image) (n int64) {
	after.EachTopic(func(t *image.Topic) bool {
		old, ok := before.TopicByID(t.ID)
		if !ok || old == t {
			return true
		}
		for number, p := range t.EachPartition {
			if was, ok := old.Partition(number); ok && p.Leader != was.Leader && p.Leader != protocol.NoNode {
				n++
			}
		}
		return true
	})
	return n
}
