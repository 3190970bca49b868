package node

import (
	"cmp"
	"errors"
	"fmt"
	"slices"

	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/cluster/config"
	"github.com/troupe-broker/troupe/cluster/image"
	"github.com/troupe-broker/troupe/cmd/internal/service/restore"
	"github.com/troupe-broker/troupe/group"
	"github.com/troupe-broker/troupe/partition/backup"
)

// ErrNotRestored is in the error of a node with Config.Restore whose cluster is not the restored one.
var ErrNotRestored = errors.New("a restore needs empty data directories on all nodes, each started with it")

// restoreService connects the restorer to a node.
type restoreService struct {
	*serviceHost
	service *restore.Service // nil without tiered storage
}

// start spawns the restorer. It calls failed if the restore of the whole cluster cannot succeed.
func (r *restoreService) start(tiered *tieredStorage, groups *group.Directory, failed func(error)) (err error) {
	if tiered.storage == nil {
		return nil
	}
	r.service, err = restore.Start(r.system, restore.Config{
		Node: r.id.node, Settings: r.settings, Images: r.images, Stores: tiered.stores, Remote: tiered.storage,
		Table: r.table, Groups: groups, Controller: r.controller, Reach: r.reach, Joined: r.joined, Failed: failed,
		Secret: r.isSecret,
	})
	return err
}

// checkCluster fails if the node was told to restore, and has joined a cluster that is something else.
func (r *restoreService) checkCluster(wanted *protocol.Restore) error {
	has := r.images.Load().ClusterRestore()
	switch {
	case has != nil && has.Phase < protocol.RestoreCopying && r.service == nil:
		return fmt.Errorf("the cluster is being restored, which needs %s on every node", config.RemoteURL)
	case wanted == nil:
		return nil
	case has == nil:
		return fmt.Errorf("cluster %s was not restored from a backup: %w", r.id.cluster, ErrNotRestored)
	}
	// Nodes that start together may find different latest points, of which the founder's counts.
	other := wanted.ID == "" && (wanted.Point != 0 && wanted.Point != has.Point ||
		wanted.PointTime != 0 && wanted.PointTime < has.PointTime)
	if other || wanted.URL != has.URL || cmp.Or(wanted.Series, has.Series) != has.Series {
		return fmt.Errorf("cluster %s was restored from point %d (%s) of series %s in %s: %w",
			r.id.cluster, has.Point, backup.FormatTime(has.PointTime), has.Series, has.URL, ErrNotRestored)
	}
	return nil
}

// checkRestoring fails while the cluster is restored, and does not serve clients yet.
func checkRestoring(img *image.Image) error {
	if r := img.ClusterRestore(); r != nil && r.Phase < protocol.RestoreCopying {
		return fmt.Errorf("restoring point %d from %s (%v)", r.Point, r.URL, r.Phase)
	}
	return nil
}

// check gives no reason, because reasons name the store and topics, which need a permission.
func (r *restoreService) check() error {
	if slices.ContainsFunc(r.service.Progress(), func(p backup.Progress) bool { return p.Problem != "" }) {
		return errors.New("a restore is held up; run 'troupe backup status'")
	}
	return nil
}

func (r *restoreService) restoreTopic(
	q backup.TopicRequest, by protocol.Requester, done func(*backup.Plan, protocol.Fault),
) {
	if r.service == nil || len(r.settings.BackupKeys()) == 0 {
		done(nil, protocol.Fault{Code: protocol.InvalidConfig, Reason: fmt.Sprintf(
			"Node %d has no backup: it needs %s=true, %s and %s.",
			r.id.node, config.BackupEnable, config.RemoteURL, config.BackupKey)})
		return
	}
	r.service.RestoreTopic(q, by, done)
}
