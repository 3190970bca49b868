package optional

import (
	"cmp"
	"errors"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors"
	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/actors/record"
	"github.com/troupe-broker/troupe/cluster/config"
	"github.com/troupe-broker/troupe/cmd/internal/service/restore"
	"github.com/troupe-broker/troupe/group/txn"
	"github.com/troupe-broker/troupe/partition/backup"
)

// Backups connects the backup actors to a node's settings and metadata.
type Backups struct {
	*Host
	Ready   func() bool     // the node serves clients
	Service *backup.Service // nil without backup.enable
}

// Start spawns the backup actors, if backups are enabled.
func (b *Backups) Start(tiered *Tiered) (err error) {
	s := b.Settings
	if tiered.Storage == nil || !s.Bool(config.BackupEnable) {
		return nil
	}
	c := backup.Config{
		Node: b.Node, Table: b.Table, URL: s.BackupURL(), Keys: s.BackupKeys(), Limits: tiered.limits,
		Interval: s.Duration("backup.interval.ms"), Retention: b.retention,
		Metadata: b.metadata, Kind: b.topicKinds(), Reads: restore.Reads, Committing: txn.Committing,
		Remember: func(text string) { b.setFinding(config.BackupSeries, text) },
		SetAlarm: func(text string) { b.setFinding(config.BackupDamage, text) },
		Secret:   b.IsSecret, Producer: producerOf,
		Reach: func(node protocol.NodeID) actors.PID { return b.Reach(node, protocol.BackupsRouter) },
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
		b.Service, err = backup.Start(b.System, c)
	}
	return err
}

func producerOf(transaction []byte) int64 {
	var v kmsg.TxnMetadataValue
	_ = v.ReadFrom(transaction) // txn.Committing has decoded it
	return v.ProducerID
}

// setFinding sets a cluster-wide setting, or deletes it if the text is empty.
func (b *Backups) setFinding(key, text string) {
	set := protocol.AlterOp{Op: protocol.ConfigSet, ConfigEntry: protocol.ConfigEntry{Key: key, Value: text}}
	if text == "" {
		set.Op = protocol.ConfigDelete
	}
	if to := b.Controller(); !to.IsZero() {
		b.System.Ask(to, &protocol.AlterConfigs{
			Resources: []protocol.AlterResource{{Type: protocol.ResourceBroker, Ops: []protocol.AlterOp{set}}},
		}, time.Minute, func(any, error) {})
	}
}

// topicKinds knows Connect's topics by their default names too, because its workers may run elsewhere.
func (b *Backups) topicKinds() func(string) backup.Kind {
	s := b.Settings
	worker, _ := s.Worker()
	offsets := slices.Concat(s.List("backup.offsets.topics"),
		[]string{protocol.OffsetsTopic, "connect-offsets", worker["offset.storage.topic"]})
	return func(topic string) backup.Kind {
		switch {
		case slices.Contains(offsets, topic):
			return backup.Positions
		case b.IsSecret(topic):
			return backup.Secret
		case topic == protocol.SchemasTopic:
			return backup.Schemas
		}
		return backup.Data
	}
}

func (b *Backups) metadata() backup.Metadata {
	if !b.Ready() {
		return backup.Metadata{}
	}
	sync := syncOf(b.Images)
	img, values := b.Images.Load(), b.Images.Broker().Values()
	series, _ := config.Find(img.DefaultBrokerConfig(), config.BackupSeries)
	alarm, _ := config.Find(img.DefaultBrokerConfig(), config.BackupDamage)
	restores := map[string]protocol.TopicID{}
	for _, r := range img.Restores() {
		if !r.OfCluster() && r.Phase != protocol.RestoreDone {
			restores[r.ID] = r.Source
		}
	}
	origin := img.ClusterRestore()
	return backup.Metadata{
		Ready: true, InTouch: b.Images.InTouch() && img.Term().ID != 0,
		Cluster: b.Cluster, Offset: img.MetadataOffset, Position: img.Term().MetadataPosition,
		Includes: img.Includes, Live: liveNodes(img), Restores: restores, Remembered: series, Alarm: alarm,
		NextProducerID: img.NextProducerID, LeaderEpoch: img.Seen().LeaderEpoch, Sync: sync,
		Partitions: func(yield func(backup.Leadership) bool) {
			for t := range img.EachTopic {
				source, _ := config.Find(t.Config, record.MirrorSource)
				for i, p := range t.EachPartition {
					tp := protocol.TopicPartition{Topic: t.ID, Partition: i}
					if !yield(backup.Leadership{
						TopicPartition: tp, Name: t.Name, Leader: img.Leader(p), LeaderEpoch: p.LeaderEpoch,
						Mirrored: source != "",
					}) {
						return
					}
				}
			}
		},
		Exclude:   b.Images.Broker().List(config.BackupExclude),
		OwnBackup: origin != nil && origin.OwnBackup,
		Settings:  func(o backup.Omissions) ([]byte, error) { return restore.EncodeSettings(img, values, o) },
	}
}

// Check gives no reason, because reasons name the store and topics, which need a permission.
func (b *Backups) Check() error {
	if b.Service.Status().Problem != "" {
		return errors.New("the last restore point is overdue, or there is another problem; run 'troupe backup status'")
	}
	return nil
}

// retention is the longest backup.retention.ms of any node, once the metadata is known.
func (b *Backups) retention() time.Duration {
	return cmp.Or(b.Images.Broker(), b.Settings).Duration("backup.retention.ms")
}
