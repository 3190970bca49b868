package optional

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

// Restores connects the restorer to a node.
type Restores struct {
	*Host
	Service *restore.Service // nil without tiered storage
}

// Start spawns the restorer. It calls failed if the restore of the whole cluster cannot succeed.
func (r *Restores) Start(tiered *Tiered, groups *group.Directory, failed func(error)) (err error) {
	if tiered.Storage == nil {
		return nil
	}
	r.Service, err = restore.Start(r.System, restore.Config{
		Node: r.Node, Settings: r.Settings, Images: r.Images, Stores: tiered.stores, Remote: tiered.Storage,
		Table: r.Table, Groups: groups, Controller: r.Controller, Reach: r.Reach, Joined: r.Joined, Failed: failed,
		Secret: r.IsSecret,
	})
	return err
}

// CheckCluster fails if the node was told to restore, and has joined a cluster that is something else.
func (r *Restores) CheckCluster(wanted *protocol.Restore) error {
	has := r.Images.Load().ClusterRestore()
	switch {
	case has != nil && has.Phase < protocol.RestoreCopying && r.Service == nil:
		return fmt.Errorf("the cluster is being restored, which needs %s on every node", config.RemoteURL)
	case wanted == nil:
		return nil
	case has == nil:
		return fmt.Errorf("cluster %s was not restored from a backup: %w", r.Cluster, ErrNotRestored)
	}
	// Nodes that start together may find different latest points, of which the founder's counts.
	other := wanted.ID == "" && (wanted.Point != 0 && wanted.Point != has.Point ||
		wanted.PointTime != 0 && wanted.PointTime < has.PointTime)
	if other || wanted.URL != has.URL || cmp.Or(wanted.Series, has.Series) != has.Series {
		return fmt.Errorf("cluster %s was restored from point %d (%s) of series %s in %s: %w",
			r.Cluster, has.Point, backup.FormatTime(has.PointTime), has.Series, has.URL, ErrNotRestored)
	}
	return nil
}

// CheckRestoring fails while the cluster is restored, and does not serve clients yet.
func CheckRestoring(img *image.Image) error {
	if r := img.ClusterRestore(); r != nil && r.Phase < protocol.RestoreCopying {
		return fmt.Errorf("restoring point %d from %s (%v)", r.Point, r.URL, r.Phase)
	}
	return nil
}

// Check gives no reason, because reasons name the store and topics, which need a permission.
func (r *Restores) Check() error {
	if slices.ContainsFunc(r.Service.Progress(), func(p backup.Progress) bool { return p.Problem != "" }) {
		return errors.New("a restore is held up; run 'troupe backup status'")
	}
	return nil
}

// RestoreTopic is that of backup.Operations.
func (r *Restores) RestoreTopic(
	q backup.TopicRequest, by protocol.Requester, done func(*backup.Plan, protocol.Fault),
) {
	if r.Service == nil || len(r.Settings.BackupKeys()) == 0 {
		done(nil, protocol.Fault{Code: protocol.InvalidConfig, Reason: fmt.Sprintf(
			"Node %d has no backup: it needs %s=true, %s and %s.",
			r.Node, config.BackupEnable, config.RemoteURL, config.BackupKey)})
		return
	}
	r.Service.RestoreTopic(q, by, done)
}
