package node

import (
	"fmt"
	"slices"

	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/cluster/config"
	"github.com/troupe-broker/troupe/cluster/image"
	"github.com/troupe-broker/troupe/cmd/internal/service/restore"
	"github.com/troupe-broker/troupe/partition"
	"github.com/troupe-broker/troupe/partition/storage"
)

// defaultUploads is what remote.log.manager.copier.thread.pool.size=-1 means.
const defaultUploads = 10

// RemoteStorage returns the node's tiered storage, or nil without remote.storage.url.
func (n *Node) RemoteStorage() *partition.RemoteStorage { return n.remote }

// startRemoteStorage must run before the partition host, which removes the marker of a clean shutdown.
func (n *Node) startRemoteStorage() (err error) {
	s := n.settings
	if !s.HasRemoteStorage() {
		return nil
	}
	c := partition.RemoteStorageConfig{
		Node: s.NodeID, Table: n.table,
		CacheFS: n.dirs[0].fs, CacheBytes: s.Int("remote.storage.cache.bytes"),
		Limits: n.remoteLimits(), Interval: s.Duration("remote.log.manager.task.interval.ms"),
		CleanStart: storage.ClosedCleanly(n.dirs[0].fs),
		Metadata:   n.remoteMetadata, Controller: n.controller, Uploads: n.remoteUploads, Downloads: n.remoteDownloads,
	}
	n.stores = restore.NewStores(s, n.images.Load, n.config.ObjectStore, n.config.OpenStore)
	c.Store, err = n.stores.Tiered()
	if err != nil {
		return err
	}
	c.Location = n.stores.TieredURL
	n.remote, err = partition.StartRemoteStorage(n.system, c)
	return err
}

func (n *Node) remoteLimits() partition.RemoteLimits {
	limits := partition.DefaultRemoteLimits()
	limits.ObjectBytes = n.settings.Int("remote.storage.object.bytes")
	limits.UploadInterval = n.settings.Duration("remote.storage.upload.interval.ms")
	if n.config.AdjustRemote != nil {
		n.config.AdjustRemote(&limits)
	}
	return limits
}

func (n *Node) closeObjectStore() {
	if n.stores != nil {
		n.stores.Close()
	}
}

func liveNodes(img *image.Image) (live []protocol.NodeID) {
	for _, node := range img.LiveNodes() {
		live = append(live, node.ID)
	}
	return live
}

func (n *Node) remoteMetadata() partition.RemoteMetadata {
	if !n.joined.Load() {
		return partition.RemoteMetadata{}
	}
	img := n.images.Load()
	live := liveNodes(img)
	return partition.RemoteMetadata{
		Ready: true, Supported: img.Level() >= image.LevelTiering && img.Term().ID != 0, Cluster: n.id.cluster,
		Position: img.Term().MetadataPosition, Includes: img.Includes, Store: img.RemoteStore(),
		Housekeeper: len(live) > 0 && live[0] == n.id.node, Live: live, Restoring: n.checkRestoring() != nil,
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

func (n *Node) remoteUploads() partition.RemoteUploads {
	r := n.inForce()
	uploads := int(r.broker.Int("remote.log.manager.copier.thread.pool.size"))
	if uploads <= 0 {
		uploads = defaultUploads
	}
	return partition.RemoteUploads{
		Uploads: uploads, Rate: r.broker.Int("remote.log.manager.copy.max.bytes.per.second"),
		Compacts: !r.cleaner.Disabled, MapBytes: r.cleaner.MapBytes, MapFactor: r.cleaner.MapFactor,
	}
}

func (n *Node) remoteDownloads() (atOnce int, bytesPerSecond int64) {
	b := n.inForce().broker
	return int(b.Int("remote.log.reader.threads")), b.Int("remote.log.manager.fetch.max.bytes.per.second")
}

// checkRemote counts the problems. Their reasons name the store and topics, which need a permission.
func (n *Node) checkRemote() error {
	if problems := n.remote.Status(n.table).Problems; len(problems) > 0 {
		return fmt.Errorf("%d problems, the first of kind %s; run 'troupe cluster tiering'",
			len(problems), problems[0].Kind)
	}
	return nil
}

// TableSettings returns a topic's config.Broker.TableSettings, with the dynamic broker settings in force.
func (n *Node) TableSettings(t *image.Topic) map[string]string {
	return n.inForce().broker.TableSettings(t.Name, t.Config)
}

// TieredStorageURL returns the location of the cluster's tiered storage. It is empty if there is none, and until the
// node has current metadata, which says whether the cluster is a restored one.
func (n *Node) TieredStorageURL() string {
	if n.stores == nil || !n.joined.Load() {
		return ""
	}
	return n.stores.TieredURL()
}

// TableStatuses returns the status of the Iceberg table of each topic that has one and whose partition 0 this node
// leads. It does not block.
func (n *Node) TableStatuses() (out []protocol.TableStatus) {
	written := map[string]protocol.TableStatus{}
	if n.config.Tables != nil {
		for _, s := range n.config.Tables() {
			written[s.Topic] = s
		}
	}
	for t := range n.images.Load().EachTopic {
		if p, ok := t.Partition(0); !ok || p.Leader != n.id.node || !config.IsIceberg(t.Config) {
			continue
		}
		s, ok := written[t.Name]
		if !ok {
			s = n.unwrittenTable(t)
		}
		out = append(out, s)
	}
	return out
}

// unwrittenTable is the status of a table that the writer does not report.
func (n *Node) unwrittenTable(t *image.Topic) protocol.TableStatus {
	s := protocol.TableStatus{
		Topic: t.Name, Namespace: n.settings.String(config.IcebergNamespace),
		Name: config.IcebergTableName(t.Name, t.Config), State: protocol.TableStopped, Lag: -1,
	}
	switch {
	case n.IsSecretTopic(t.Name):
		s.Problem = "the topic is secret, so no rows are written; any earlier rows are in the table's store in clear"
		s.Advice = "set iceberg.enable=false; if the table exists, delete its files and rotate the secrets"
	case n.config.Tables != nil:
		s.State = protocol.TableStarting
	case !n.settings.HasIceberg():
		s.Problem = "this broker has no table writer, because it has no store configured"
		s.Advice = "set " + config.IcebergURL + " on every node and restart them, or set iceberg.enable=false"
	default:
		s.Problem = "this broker has no table writer, because it is embedded or was built with the tag noconnect"
		s.Advice = "run the full troupe binary, or set iceberg.enable=false"
	}
	return s
}

// checkTables counts the tables that cannot commit. Their names and problems need a permission.
func (n *Node) checkTables() error {
	count := map[protocol.TableState]int{}
	for _, s := range n.TableStatuses() {
		count[s.State]++
	}
	if stopped, retrying := count[protocol.TableStopped], count[protocol.TableRetrying]; stopped+retrying > 0 {
		return fmt.Errorf("%d stopped, %d retrying; run 'troupe cluster health'", stopped, retrying)
	}
	return nil
}
