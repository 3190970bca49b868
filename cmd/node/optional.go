package node

import (
	"cmp"

	"github.com/troupe-broker/troupe/actors"
	"github.com/troupe-broker/troupe/actors/env"
	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/cluster"
	"github.com/troupe-broker/troupe/cluster/config"
	"github.com/troupe-broker/troupe/cluster/controller"
	"github.com/troupe-broker/troupe/cluster/image"
	"github.com/troupe-broker/troupe/partition"
	"github.com/troupe-broker/troupe/partition/backup"
)

// serviceHost is what the optional services know of their node. It is immutable, and any goroutine may use it.
type serviceHost struct {
	id       identity
	settings *config.Broker // at the start
	env      env.Env
	system   *actors.System
	images   *cluster.Images
	table    *partition.Table

	joined     func() bool // the node has current metadata
	controller func() actors.PID
	reach      func(node protocol.NodeID, router string) actors.PID
}

func (h *serviceHost) isSecret(topic string) bool {
	return controller.IsSecret(h.images.Load(), h.settings.Values().Static, topic)
}

// wireServices gives the optional services their dependencies. It starts none of them.
func (n *Node) wireServices() *serviceHost {
	host := &serviceHost{
		id: n.id, settings: n.settings, env: n.env, system: n.system, images: n.images, table: n.table,
		joined: n.joined.Load, controller: n.controller, reach: n.reach,
	}
	n.audit = auditing{serviceHost: host}
	n.logins = authenticator{serviceHost: host, log: n.log, expectsUser: n.config.ExpectsUser, serving: n.serving.Load}
	n.tiered = tieredStorage{serviceHost: host, inForce: n.inForce}
	n.restores = restoreService{serviceHost: host}
	n.backups = backupService{serviceHost: host, ready: n.ready.Load}
	n.tables = icebergTables{serviceHost: host, written: n.config.Tables}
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
	n.restores.service.Wake()
	if !n.ready.Load() && checkRestoring(n.images.Load()) == nil {
		n.becameReady()
	}
}

// RemoteStorage returns the node's tiered storage, or nil without remote.storage.url.
func (n *Node) RemoteStorage() *partition.RemoteStorage {
	return n.tiered.storage
}

// TieredStorageURL returns the location of the cluster's tiered storage. It is empty if there is none, and until the
// node has current metadata, which says whether the cluster is a restored one.
func (n *Node) TieredStorageURL() string {
	return n.tiered.url()
}

// TableSettings returns a topic's config.Broker.TableSettings, with the dynamic broker settings in force.
func (n *Node) TableSettings(t *image.Topic) map[string]string {
	return n.inForce().broker.TableSettings(t.Name, t.Config)
}

// TableStatuses returns the status of the Iceberg table of each topic that has one and whose partition 0 this node
// leads. It does not block.
func (n *Node) TableStatuses() (out []protocol.TableStatus) {
	return n.tables.statuses()
}

// IsSecretTopic reports whether a topic's records must not reach an object store in clear.
func (n *Node) IsSecretTopic(topic string) bool {
	return n.tiered.isSecret(topic)
}

// BackupStatus implements backup.Operations.
func (n *Node) BackupStatus() (backup.Status, []backup.Progress) {
	return n.backups.service.Status(), n.restores.service.Progress()
}

// RestoreTopic implements backup.Operations.
func (n *Node) RestoreTopic(r backup.TopicRequest, by protocol.Requester, done func(*backup.Plan, protocol.Fault)) {
	r.Series = cmp.Or(r.Series, n.backups.service.Status().Series)
	n.restores.restoreTopic(r, by, done)
}
