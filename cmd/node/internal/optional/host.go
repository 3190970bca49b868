// Package optional connects tiered storage, backups, restores, Iceberg tables and the schema registry to the settings
// and the metadata of a node. The node decides the order in which they start.
package optional

import (
	"github.com/troupe-broker/troupe/actors"
	"github.com/troupe-broker/troupe/actors/env"
	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/cluster"
	"github.com/troupe-broker/troupe/cluster/config"
	"github.com/troupe-broker/troupe/cluster/controller"
	"github.com/troupe-broker/troupe/partition"
)

// Host is what the optional services know of their node. It is immutable, and any goroutine may use it.
type Host struct {
	Node     protocol.NodeID
	Cluster  string
	Settings *config.Broker // at the start
	Env      env.Env
	System   *actors.System
	Images   *cluster.Images
	Table    *partition.Table

	Joined     func() bool // the node has current metadata
	Controller func() actors.PID
	Reach      func(node protocol.NodeID, router string) actors.PID
}

// IsSecret reports whether a topic's records must not reach an object store in clear.
func (h *Host) IsSecret(topic string) bool {
	return controller.IsSecret(h.Images.Load(), h.Settings.Values().Static, topic)
}
