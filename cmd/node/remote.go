package node

import (
	"fmt"
	"slices"

	"github.com/troupe-broker/troupe/actors/env"
	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/cluster/config"
	"github.com/troupe-broker/troupe/cluster/image"
	"github.com/troupe-broker/troupe/cmd/internal/service/restore"
	"github.com/troupe-broker/troupe/partition"
	"github.com/troupe-broker/troupe/partition/storage"
)

// defaultUploads is what remote.log.manager.copier.thread.pool.size=-1 means.
const defaultUploads = 10

// tieredStorage connects tiered storage to a node's settings and metadata.
type tieredStorage struct {
	*serviceHost
	inForce func() *resolved

	// These are zero without remote.storage.url.
	limits  partition.RemoteLimits
	stores  *restore.Stores
	storage *partition.RemoteStorage
}

// start must run before the partition host, which removes the marker of a clean shutdown from logDir.
func (r *tieredStorage) start(c *Config, logDir env.FS) error {
	s := r.settings
	if !s.HasRemoteStorage() {
		return nil
	}
	r.limits = partition.DefaultRemoteLimits()
	r.limits.ObjectBytes = s.Int("remote.storage.object.bytes")
	r.limits.UploadInterval = s.Duration("remote.storage.upload.interval.ms")
	if c.AdjustRemote != nil {
		c.AdjustRemote(&r.limits)
	}
	r.stores = restore.NewStores(s, r.images.Load, c.ObjectStore, c.OpenStore)
	objects, err := r.stores.Tiered()
	if err != nil {
		return err
	}
	r.storage, err = partition.StartRemoteStorage(r.system, partition.RemoteStorageConfig{
		Node: s.NodeID, Table: r.table, Store: objects, Location: r.stores.TieredURL,
		CacheFS: logDir, CacheBytes: s.Int("remote.storage.cache.bytes"),
		Limits: r.limits, Interval: s.Duration("remote.log.manager.task.interval.ms"),
		CleanStart: storage.ClosedCleanly(logDir),
		Metadata:   r.metadata, Controller: r.controller, Uploads: r.uploads, Downloads: r.downloads,
	})
	return err
}

func (r *tieredStorage) close() {
	if r.stores != nil {
		r.stores.Close()
	}
}

func liveNodes(img *image.Image) (live []protocol.NodeID) {
	for _, node := range img.LiveNodes() {
		live = append(live, node.ID)
	}
	return live
}

func (r *tieredStorage) metadata() partition.RemoteMetadata {
	if !r.joined() {
		return partition.RemoteMetadata{}
	}
	img := r.images.Load()
	live := liveNodes(img)
	return partition.RemoteMetadata{
		Ready: true, Supported: img.Level() >= image.LevelTiering && img.Term().ID != 0, Cluster: r.id.cluster,
		Position: img.Term().MetadataPosition, Includes: img.Includes, Store: img.RemoteStore(),
		Housekeeper: len(live) > 0 && live[0] == r.id.node, Live: live, Restoring: checkRestoring(img) != nil,
		Topic: func(id protocol.TopicID) partition.RemoteTopic {
			t, ok := img.TopicByID(id)
			if !ok {
				return partition.RemoteTopic{Deleted: slices.Contains(img.Gone(), id)}
			}
			return partition.RemoteTopic{
				Exists: true, Tiered: config.IsTiered(t.Config), Generation: t.RemoteGeneration,
				Partitions: int(t.NumPartitions()),
			}
		},
		Tiered: func(yield func(protocol.TopicID, string) bool) {
			img.EachTopic(func(t *image.Topic) bool { return !config.IsTiered(t.Config) || yield(t.ID, t.Name) })
		},
	}
}

func (r *tieredStorage) uploads() partition.RemoteUploads {
	s := r.inForce()
	uploads := int(s.broker.Int("remote.log.manager.copier.thread.pool.size"))
	if uploads <= 0 {
		uploads = defaultUploads
	}
	return partition.RemoteUploads{
		Uploads: uploads, Rate: s.broker.Int("remote.log.manager.copy.max.bytes.per.second"),
		Compacts: !s.cleaner.Disabled, MapBytes: s.cleaner.MapBytes, MapFactor: s.cleaner.MapFactor,
	}
}

func (r *tieredStorage) downloads() (atOnce int, bytesPerSecond int64) {
	b := r.inForce().broker
	return int(b.Int("remote.log.reader.threads")), b.Int("remote.log.manager.fetch.max.bytes.per.second")
}

// check counts the problems. Their reasons name the store and topics, which need a permission.
func (r *tieredStorage) check() error {
	if problems := r.storage.Status(r.table).Problems; len(problems) > 0 {
		return fmt.Errorf("%d problems, the first of kind %s; run 'troupe cluster tiering'",
			len(problems), problems[0].Kind)
	}
	return nil
}

func (r *tieredStorage) url() string {
	if r.stores == nil || !r.joined() {
		return ""
	}
	return r.stores.TieredURL()
}
