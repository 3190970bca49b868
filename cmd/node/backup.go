package node

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/troupe-broker/troupe/actors"
	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/cluster/config"
	"github.com/troupe-broker/troupe/cluster/controller"
	"github.com/troupe-broker/troupe/cluster/image"
	"github.com/troupe-broker/troupe/cmd/internal/service/restore"
	"github.com/troupe-broker/troupe/group/txn"
	"github.com/troupe-broker/troupe/partition/backup"
)

// ErrNotRestored is in the error of a node with Config.Restore whose cluster is not the restored one.
var ErrNotRestored = errors.New("a restore needs empty data directories on all nodes, each started with it")

// startBackups spawns the actors of backups and restores.
func (n *Node) startBackups() (err error) {
	s := n.settings
	if n.remote == nil {
		return nil
	}
	n.restorer, err = restore.Start(n.system, restore.Config{
		Node: n.id.node, Settings: s, Images: n.images, Stores: n.stores, Remote: n.remote, Table: n.table,
		Groups: n.groups, Controller: n.controller, Reach: n.reach, Joined: n.joined.Load, Failed: n.fail,
		Secret: n.IsSecretTopic,
	})
	if err != nil || !s.Bool(config.BackupEnable) {
		return err
	}
	c := backup.Config{
		Node: n.id.node, Table: n.table, URL: s.BackupURL(), Keys: s.BackupKeys(), Limits: n.remoteLimits(),
		Interval: s.Duration("backup.interval.ms"), Retention: s.Duration("backup.retention.ms"),
		Metadata: n.backupMetadata, Kind: n.topicKinds(), Reads: restore.Reads, Committing: txn.Committing,
		Remember: n.rememberSeries, Secret: n.IsSecretTopic,
		Reach: func(node protocol.NodeID) actors.PID { return n.reach(node, protocol.BackupsRouter) },
		Uploads: func() (int, int64) {
			u := n.remoteUploads()
			return u.Uploads, u.Rate
		},
	}
	c.Store, err = n.stores.Open(c.URL)
	if err != nil {
		return err
	}
	c.Tiered, err = n.stores.Tiered()
	if err == nil {
		n.backups, err = backup.Start(n.system, c)
	}
	return err
}

func (n *Node) rememberSeries(text string) {
	set := protocol.AlterOp{Op: protocol.ConfigSet, ConfigEntry: protocol.ConfigEntry{Key: config.BackupSeries,
		Value: text}}
	if to := n.controller(); !to.IsZero() {
		n.system.Ask(to, &protocol.AlterConfigs{
			Resources: []protocol.AlterResource{{Type: protocol.ResourceBroker, Ops: []protocol.AlterOp{set}}},
		}, time.Minute, func(any, error) {})
	}
}

// reach returns a router of another node. It is zero without a link.
func (n *Node) reach(node protocol.NodeID, router string) actors.PID {
	if n.links == nil {
		return actors.PID{}
	}
	return n.links.Router(node, router)
}

// IsSecretTopic reports whether a topic's records must not reach an object store in clear.
func (n *Node) IsSecretTopic(topic string) bool {
	return controller.IsSecret(n.images.Load(), n.settings.Values().Static, topic)
}

// topicKinds knows Connect's topics by their default names too, because its workers may run elsewhere.
func (n *Node) topicKinds() func(string) backup.Kind {
	s := n.settings
	worker, _ := s.Worker()
	offsets := slices.Concat(s.List("backup.offsets.topics"),
		[]string{protocol.OffsetsTopic, "connect-offsets", worker["offset.storage.topic"]})
	return func(topic string) backup.Kind {
		switch {
		case slices.Contains(offsets, topic):
			return backup.Positions
		case n.IsSecretTopic(topic):
			return backup.Secret
		case topic == protocol.SchemasTopic:
			return backup.Schemas
		}
		return backup.Data
	}
}

func (n *Node) backupMetadata() backup.Metadata {
	if !n.ready.Load() {
		return backup.Metadata{}
	}
	img, values := n.images.Load(), n.images.Broker().Values()
	series, _ := config.Find(img.DefaultBrokerConfig(), config.BackupSeries)
	restores := map[string]protocol.TopicID{}
	for _, r := range img.Restores() {
		if !r.OfCluster() && r.Phase != protocol.RestoreDone {
			restores[r.ID] = r.Source
		}
	}
	return backup.Metadata{
		Ready: true, Supported: img.Level() >= image.LevelBackups && img.Term().ID != 0, InTouch: n.images.InTouch(),
		Cluster: n.id.cluster, Offset: img.MetadataOffset, Position: img.Term().MetadataPosition,
		Includes: img.Includes, Live: liveNodes(img), Restores: restores, Remembered: series,
		NextProducerID: img.NextProducerID, LeaderEpoch: img.Seen().LeaderEpoch,
		Partitions: func(yield func(backup.Leadership) bool) {
			for t := range img.EachTopic {
				for i, p := range t.EachPartition {
					tp := protocol.TopicPartition{Topic: t.ID, Partition: i}
					if !yield(backup.Leadership{
						TopicPartition: tp, Name: t.Name, Leader: img.Leader(p), LeaderEpoch: p.LeaderEpoch,
					}) {
						return
					}
				}
			}
		},
		Settings: func() ([]byte, error) { return restore.EncodeSettings(img, values) },
	}
}

// checkRestored fails if the node was told to restore, and has joined a cluster that is something else.
func (n *Node) checkRestored() error {
	wanted, has := n.config.Restore, n.images.Load().ClusterRestore()
	switch {
	case has != nil && has.Phase < protocol.RestoreCopying && n.remote == nil:
		return fmt.Errorf("the cluster is being restored, which needs %s on every node", config.RemoteURL)
	case wanted == nil:
		return nil
	case has == nil:
		return fmt.Errorf("cluster %s was not restored from a backup: %w", n.id.cluster, ErrNotRestored)
	}
	// Nodes that start together may find different latest points, of which the founder's counts.
	other := wanted.ID == "" && (wanted.Point != 0 && wanted.Point != has.Point ||
		wanted.PointTime != 0 && wanted.PointTime < has.PointTime)
	if other || wanted.URL != has.URL || cmp.Or(wanted.Series, has.Series) != has.Series {
		return fmt.Errorf("cluster %s was restored from point %d (%s) of series %s in %s: %w",
			n.id.cluster, has.Point, backup.FormatTime(has.PointTime), has.Series, has.URL, ErrNotRestored)
	}
	return nil
}

// checkRestoring fails while the cluster is restored, and does not serve clients yet.
func (n *Node) checkRestoring() error {
	if r := n.images.Load().ClusterRestore(); r != nil && r.Phase < protocol.RestoreCopying {
		return fmt.Errorf("restoring point %d from %s (%v)", r.Point, r.URL, r.Phase)
	}
	return nil
}

// followRestores runs in the controller's turn, for every image.
func (n *Node) followRestores() {
	if !n.joined.Load() {
		return
	}
	n.restorer.Wake()
	if !n.ready.Load() && n.checkRestoring() == nil {
		n.becameReady()
	}
}

// BackupStatus implements backup.Operations.
func (n *Node) BackupStatus() (backup.Status, []backup.Progress) {
	return n.backups.Status(), n.restorer.Progress()
}

// checkBackup gives no reason, because reasons name the store and topics, which need a permission.
func (n *Node) checkBackup() error {
	if n.backups.Status().Problem != "" {
		return errors.New("the last restore point is overdue, or there is another problem; run 'troupe backup status'")
	}
	return nil
}

// checkRestores gives no reason either.
func (n *Node) checkRestores() error {
	if slices.ContainsFunc(n.restorer.Progress(), func(p backup.Progress) bool { return p.Problem != "" }) {
		return errors.New("a restore is held up; run 'troupe backup status'")
	}
	return nil
}

// RestoreTopic implements backup.Operations.
func (n *Node) RestoreTopic(r backup.TopicRequest, by protocol.Requester, done func(*backup.Plan, protocol.Fault)) {
	if n.restorer == nil || len(n.settings.BackupKeys()) == 0 {
		done(nil, protocol.Fault{Code: protocol.InvalidConfig, Reason: fmt.Sprintf(
			"Node %d has no backup: it needs %s=true, %s and %s.",
			n.id.node, config.BackupEnable, config.RemoteURL, config.BackupKey)})
		return
	}
	r.Series = cmp.Or(r.Series, n.backups.Status().Series)
	n.restorer.RestoreTopic(r, by, done)
}
