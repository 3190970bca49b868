package node

import (
	"cmp"

	"github.com/troupe-broker/troupe/actors"
	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/cluster/config"
	"github.com/troupe-broker/troupe/cluster/image"
	"github.com/troupe-broker/troupe/cmd/node/internal/optional"
	"github.com/troupe-broker/troupe/partition"
	"github.com/troupe-broker/troupe/partition/backup"
)

// ErrNotRestored is in the error of a node with Config.Restore whose cluster is not the restored one.
var ErrNotRestored = optional.ErrNotRestored

// wireServices gives the optional services their dependencies. It starts none of them.
func (n *Node) wireServices() *optional.Host {
	host := &optional.Host{
		Node: n.id.node, Cluster: n.id.cluster,
		Settings: n.settings, Env: n.env, System: n.system, Images: n.images, Table: n.table,
		Joined: n.joined.Load, Controller: n.controller, Reach: n.reach,
	}
	n.audit = auditing{Host: host}
	n.logins = authenticator{Host: host, log: n.log, expectsUser: n.config.ExpectsUser, serving: n.serving.Load}
	n.tiered = optional.Tiered{
		Host: host, InForce: func() *config.Broker { return n.inForce().broker }, Cleaner: n.cleaner,
		ObjectStore: n.config.ObjectStore, OpenStore: n.config.OpenStore, AdjustRemote: n.config.AdjustRemote,
	}
	n.restores = optional.Restores{Host: host}
	n.backups = optional.Backups{Host: host, Ready: n.ready.Load}
	n.tables = optional.Tables{Host: host, Written: n.config.Tables}
	return host
}

// reach returns a router of another node. It is zero without a link.
func (n *Node) reach(node protocol.NodeID, router string) actors.PID {
	if n.links == nil {
		return actors.PID{}
	}
	return n.links.Router(node, router)
}

// followRestores runs in the controller's turn, for every image.
func (n *Node) followRestores() {
	if !n.joined.Load() {
		return
	}
	n.restores.Service.Wake()
	if !n.ready.Load() && optional.CheckRestoring(n.images.Load()) == nil {
		n.becameReady()
	}
}

// RemoteStorage returns the node's tiered storage, or nil without remote.storage.url.
func (n *Node) RemoteStorage() *partition.RemoteStorage {
	return n.tiered.Storage
}

// TieredStorageURL returns the location of the cluster's tiered storage. It is empty if there is none, and until the
// node has current metadata, which says whether the cluster is a restored one.
func (n *Node) TieredStorageURL() string {
	return n.tiered.URL()
}

// TableSettings returns a topic's config.Broker.TableSettings, with the dynamic broker settings in force.
func (n *Node) TableSettings(t *image.Topic) map[string]string {
	return n.inForce().broker.TableSettings(t.Name, t.Config)
}

// TableStatuses returns the status of the Iceberg table of each topic that has one and whose partition 0 this node
// leads. It does not block.
func (n *Node) TableStatuses() (out []protocol.TableStatus) {
	return n.tables.Statuses()
}

// NoteTableOffsets lets retention on all nodes remove what a table that this node writes has committed. It owns the
// offsets, and does not block.
func (n *Node) NoteTableOffsets(t protocol.TableOffsets) {
	if n.tables.Holds != nil {
		n.tables.Holds.Learn(t)
	}
}

// IsSecretTopic reports whether a topic's records must not reach an object store in clear.
func (n *Node) IsSecretTopic(topic string) bool {
	return n.tiered.IsSecret(topic)
}

// BackupStatus implements backup.Operations.
func (n *Node) BackupStatus() (backup.Status, []backup.Progress) {
	return n.backups.Service.Status(), n.restores.Service.Progress()
}

// RestoreTopic implements backup.Operations.
func (n *Node) RestoreTopic(r backup.TopicRequest, by protocol.Requester, done func(*backup.Plan, protocol.Fault)) {
	r.Series = cmp.Or(r.Series, n.backups.Service.Status().Series)
	n.restores.RestoreTopic(r, by, done)
}
