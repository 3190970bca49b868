package node

import (
	"errors"
	"slices"
	"time"

	"github.com/troupe-broker/troupe/actors"
	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/cluster/config"
	"github.com/troupe-broker/troupe/cluster/image"
	"github.com/troupe-broker/troupe/cmd/internal/service/restore"
	"github.com/troupe-broker/troupe/group/txn"
	"github.com/troupe-broker/troupe/partition/backup"
)

// backupService connects the backup actors to a node's settings and metadata.
type backupService struct {
	*serviceHost
	ready   func() bool     // the node serves clients
	service *backup.Service // nil without backup.enable
}

func (b *backupService) start(tiered *tieredStorage) (err error) {
	s := b.settings
	if tiered.storage == nil || !s.Bool(config.BackupEnable) {
		return nil
	}
	c := backup.Config{
		Node: b.id.node, Table: b.table, URL: s.BackupURL(), Keys: s.BackupKeys(), Limits: tiered.limits,
		Interval: s.Duration("backup.interval.ms"), Retention: s.Duration("backup.retention.ms"),
		Metadata: b.metadata, Kind: b.topicKinds(), Reads: restore.Reads, Committing: txn.Committing,
		Remember: b.rememberSeries, Secret: b.isSecret,
		Reach: func(node protocol.NodeID) actors.PID { return b.reach(node, protocol.BackupsRouter) },
		Uploads: func() (int, int64) {
			u := tiered.uploads()
			return u.Uploads, u.Rate
		},
	}
	c.Store, err = tiered.stores.Open(c.URL)
	if err != nil {
		return err
	}
	c.Tiered, err = tiered.stores.Tiered()
	if err == nil {
		b.service, err = backup.Start(b.system, c)
	}
	return err
}

func (b *backupService) rememberSeries(text string) {
	set := protocol.AlterOp{Op: protocol.ConfigSet, ConfigEntry: protocol.ConfigEntry{Key: config.BackupSeries,
		Value: text}}
	if to := b.controller(); !to.IsZero() {
		b.system.Ask(to, &protocol.AlterConfigs{
			Resources: []protocol.AlterResource{{Type: protocol.ResourceBroker, Ops: []protocol.AlterOp{set}}},
		}, time.Minute, func(any, error) {})
	}
}

// topicKinds knows Connect's topics by their default names too, because its workers may run elsewhere.
func (b *backupService) topicKinds() func(string) backup.Kind {
	s := b.settings
	worker, _ := s.Worker()
	offsets := slices.Concat(s.List("backup.offsets.topics"),
		[]string{protocol.OffsetsTopic, "connect-offsets", worker["offset.storage.topic"]})
	return func(topic string) backup.Kind {
		switch {
		case slices.Contains(offsets, topic):
			return backup.Positions
		case b.isSecret(topic):
			return backup.Secret
		case topic == protocol.SchemasTopic:
			return backup.Schemas
		}
		return backup.Data
	}
}

func (b *backupService) metadata() backup.Metadata {
	if !b.ready() {
		return backup.Metadata{}
	}
	img, values := b.images.Load(), b.images.Broker().Values()
	series, _ := config.Find(img.DefaultBrokerConfig(), config.BackupSeries)
	restores := map[string]protocol.TopicID{}
	for _, r := range img.Restores() {
		if !r.OfCluster() && r.Phase != protocol.RestoreDone {
			restores[r.ID] = r.Source
		}
	}
	return backup.Metadata{
		Ready: true, Supported: img.Level() >= image.LevelBackups && img.Term().ID != 0, InTouch: b.images.InTouch(),
		Cluster: b.id.cluster, Offset: img.MetadataOffset, Position: img.Term().MetadataPosition,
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

// check gives no reason, because reasons name the store and topics, which need a permission.
func (b *backupService) check() error {
	if b.service.Status().Problem != "" {
		return errors.New("the last restore point is overdue, or there is another problem; run 'troupe backup status'")
	}
	return nil
}
