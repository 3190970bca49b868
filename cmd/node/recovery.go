package node

import (
	"slices"

	"github.com/troupe-broker/troupe/actors/env"
	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/cluster/config"
	"github.com/troupe-broker/troupe/partition"
	"github.com/troupe-broker/troupe/partition/storage"
)

// configureRecovery gives the partition host what it needs to compare and repair logs.
func (n *Node) configureRecovery(c *partition.HostConfig) {
	c.Incarnation = n.self.Incarnation
	c.ScrubRate, c.ScrubEvery = n.settings.Int("log.scrub.rate"), n.settings.Duration("log.scrub.interval.ms")
	c.SetAsideBytes, c.Placement = n.settings.Int("log.set.aside.bytes"), n.placement
	c.RecoveryTimeout = n.settings.Duration("leader.recovery.timeout.ms")
	if n.config.Dispatcher == nil { // the simulator deletes files only while a node is down
		c.FileCheckEvery = fileCheckEvery
	}
	if n.links != nil {
		c.Reach = n.links.Router
	}
}

// placement describes the partition of a set-aside copy by the metadata in force.
func (n *Node) placement(tp protocol.TopicPartition) partition.Placement {
	img := n.images.Load()
	out := partition.Placement{MetadataOffset: img.MetadataOffset, Leader: protocol.NoNode}
	t, p := img.Find(tp)
	if t == nil {
		// Before the first image nothing is known to be missing.
		out.Exists, out.TopicDeleted = img.MetadataOffset < 0, slices.Contains(img.Gone(), tp.Topic)
		return out
	}
	out.TopicName, out.Exists = t.Name, p != nil
	if p == nil {
		return out
	}
	out.Leader = img.Leader(p)
	settings, err := config.InForce(n.images.Broker().Values(), t.Config)
	out.LeaderEpoch, out.Compacted = p.LeaderEpoch, err == nil && settings.Compact
	out.UncleanEpoch, out.PossibleLossEpoch = p.UncleanEpoch(), p.PossibleLossEpoch()
	out.RestartEpoch, out.ForcedEpoch = p.RestartEpoch(), p.ForcedEpoch(n.id.node)
	return out
}

// shutDownBy returns the incarnation whose clean shutdown left the log directories as they are, or zero.
func (n *Node) shutDownBy() [16]byte {
	var dirs []env.FS
	for _, d := range n.logDirs() {
		dirs = append(dirs, d.fs)
	}
	return storage.ShutDownBy(dirs...)
}
