package node

import (
	"github.com/troupe-broker/troupe/actors/env"
	"github.com/troupe-broker/troupe/partition"
	"github.com/troupe-broker/troupe/partition/storage"
)

// configureRecovery gives the partition host what it needs to compare and repair logs.
func (n *Node) configureRecovery(c *partition.HostConfig) {
	c.Incarnation, c.Level3 = n.self.Incarnation, n.images.RecoveryEnabled
	c.ScrubRate, c.ScrubEvery = n.settings.Int("log.scrub.rate"), n.settings.Duration("log.scrub.interval.ms")
	c.SetAsideBytes = n.settings.Int("log.set.aside.bytes")
	c.RecoveryTimeout = n.settings.Duration("leader.recovery.timeout.ms")
	if n.links != nil {
		c.Reach = n.links.Router
	}
}

// shutDownBy returns the incarnation whose clean shutdown left the log directories as they are, or zero.
func (n *Node) shutDownBy() [16]byte {
	var dirs []env.FS
	for _, d := range n.logDirs() {
		dirs = append(dirs, d.fs)
	}
	return storage.ShutDownBy(dirs...)
}
