package optional

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/troupe-broker/troupe/actors/env"
	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/cluster"
	"github.com/troupe-broker/troupe/cluster/config"
	"github.com/troupe-broker/troupe/cluster/controller"
	"github.com/troupe-broker/troupe/cluster/image"
	"github.com/troupe-broker/troupe/cmd/internal/service/restore"
	"github.com/troupe-broker/troupe/partition"
	"github.com/troupe-broker/troupe/partition/storage"
)

// defaultUploads is what remote.log.manager.copier.thread.pool.size=-1 means.
const defaultUploads = 10

// Tiered connects tiered storage to a node's settings and metadata.
type Tiered struct {
	*Host
	// InForce and Cleaner return the current dynamic settings.
	InForce func() *config.Broker
	Cleaner func() partition.CleanerConfig
	// These are as in node.Config, and nil in a broker.
	ObjectStore  env.ObjectStore
	OpenStore    func(url string) (env.ObjectStore, error)
	AdjustRemote func(*partition.RemoteLimits)

	// These are zero without remote.storage.url.
	limits    partition.RemoteLimits
	stores    *restore.Stores
	locations protocol.StoreLocations
	Storage   *partition.RemoteStorage
}

// Start must run before the partition host, which removes the marker of a clean shutdown from logDir.
func (r *Tiered) Start(logDir env.FS) error {
	s := r.Settings
	if !s.HasRemoteStorage() {
		return nil
	}
	r.limits = partition.DefaultRemoteLimits()
	r.limits.ObjectBytes = s.Int("remote.storage.object.bytes")
	r.limits.UploadInterval = s.Duration("remote.storage.upload.interval.ms")
	if r.AdjustRemote != nil {
		r.AdjustRemote(&r.limits)
	}
	r.stores = restore.NewStores(s, r.Images.Load, r.ObjectStore, r.OpenStore)
	objects, err := r.stores.Tiered()
	if err != nil {
		return err
	}
	var backups env.ObjectStore
	if s.Bool(config.BackupEnable) {
		backups, err = r.stores.Open(s.BackupURL())
		if err != nil {
			return err
		}
	}
	r.locations = config.StoreLocations(s.Values().Static)
	r.Storage, err = partition.StartRemoteStorage(r.System, partition.RemoteStorageConfig{
		Node: s.NodeID, Table: r.Table, Store: objects, Location: r.stores.TieredURL,
		Own: objects.Own, Previous: objects.Previous, Backup: backups,
		CacheFS: logDir, CacheBytes: s.Int("remote.storage.cache.bytes"), MemoryLimit: s.Int("memory.limit.bytes"),
		Limits: r.limits, Interval: s.Duration("remote.log.manager.task.interval.ms"),
		CleanStart: storage.ClosedCleanly(logDir),
		Metadata:   r.metadata, Controller: r.Controller, Uploads: r.uploads, Downloads: r.downloads,
	})
	return err
}

// Overdue is restore.Stores.Overdue; zero without a store.
func (r *Tiered) Overdue() time.Duration {
	if r.stores == nil {
		return 0
	}
	return r.stores.Overdue()
}

// Close closes the object stores.
func (r *Tiered) Close() {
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

// syncOf must be called before the image is loaded.
func syncOf(images *cluster.Images) partition.MetadataSync {
	return partition.MetadataSync{Request: images.RequestSync, Done: images.Synced()}
}

func (r *Tiered) metadata() partition.RemoteMetadata {
	if !r.Joined() {
		return partition.RemoteMetadata{}
	}
	sync := syncOf(r.Images)
	img := r.Images.Load()
	live := liveNodes(img)
	return partition.RemoteMetadata{
		Ready: true, HasTerm: img.Term().ID != 0, Cluster: r.Cluster,
		Position: img.Term().MetadataPosition, Includes: img.Includes, Store: img.RemoteStore(),
		Housekeeper: len(live) > 0 && live[0] == r.Node, Live: live, Restoring: CheckRestoring(img) != nil,
		Active: img.ActiveStore(), Stores: img.StoresInUse(r.locations),
		MayLag: r.Images.MayLag(), Sync: sync,
		Nodes:        func() []partition.RemoteNodeStores { return nodeStores(img) },
		MoveObstacle: func() string { return r.moveObstacle(img) },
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

func nodeStores(img *image.Image) (all []partition.RemoteNodeStores) {
	for _, node := range img.Nodes() {
		stores, known := controller.StoresOf(img, node.ID)
		all = append(all, partition.RemoteNodeStores{Node: node.ID, StoreLocations: stores, Known: known})
	}
	return all
}

// moveObstacle names the tables that a move would leave behind. Their metadata has absolute paths.
func (r *Tiered) moveObstacle(img *image.Image) string {
	if r.Settings.String(config.IcebergURL)+r.Settings.String(config.IcebergRESTURL) != "" {
		return ""
	}
	for t := range img.EachTopic {
		if config.IsIceberg(t.Config) {
			store := strings.TrimSuffix(r.stores.TieredURL(), "/")
			return fmt.Sprintf("Iceberg tables do not move with the store: set %s=%s/iceberg to keep them there, "+
				"and repeat any other remote.storage.previous.* settings as iceberg.storage.*; or name another place "+
				"to build them again", config.IcebergURL, store)
		}
	}
	return ""
}

func (r *Tiered) uploads() partition.RemoteUploads {
	s, cleaner := r.InForce(), r.Cleaner()
	uploads := int(s.Int("remote.log.manager.copier.thread.pool.size"))
	if uploads <= 0 {
		uploads = defaultUploads
	}
	return partition.RemoteUploads{
		Uploads: uploads, Rate: s.Int("remote.log.manager.copy.max.bytes.per.second"),
		Compacts: !cleaner.Disabled, MapBytes: cleaner.MapBytes, MapFactor: cleaner.MapFactor,
	}
}

func (r *Tiered) downloads() (atOnce int, bytesPerSecond int64) {
	b := r.InForce()
	return int(b.Int("remote.log.reader.threads")), b.Int("remote.log.manager.fetch.max.bytes.per.second")
}

// Check counts the problems. Their reasons name the store and topics, which need a permission.
func (r *Tiered) Check() error {
	if problems := r.Storage.Status(r.Table).Problems; len(problems) > 0 {
		return fmt.Errorf("%d problems, the first of kind %s; run 'troupe cluster tiering'",
			len(problems), problems[0].Kind)
	}
	return nil
}

// URL returns the location of the store. It is empty without one, and until the node has current metadata.
func (r *Tiered) URL() string {
	if r.stores == nil || !r.Joined() {
		return ""
	}
	return r.stores.TieredURL()
}
