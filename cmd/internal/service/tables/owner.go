package tables

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/troupe-broker/troupe/actors/connect"
	"github.com/troupe-broker/troupe/actors/connect/iceberg"
	"github.com/troupe-broker/troupe/actors/env/sleep"
	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/cluster/config"
	"github.com/troupe-broker/troupe/cluster/image"
	"github.com/troupe-broker/troupe/cmd/internal/service/restore"
)

// syncTimeout bounds the wait for current metadata, which is looked for every syncPoll.
const syncTimeout, syncPoll = 3 * time.Second, 20 * time.Millisecond

// owner is an iceberg.Owner. Its stamp is the cluster ID and the controller's term, whose random ID no copy draws too.
type owner struct{ image func() *image.Image }

func (o owner) Stamp() string {
	img := o.image()
	if img.Term().ID == 0 {
		return ""
	}
	return fmt.Sprintf("%s/%d/%x", img.ClusterID, img.Term().Term, img.Term().ID)
}

func (o owner) Follows(_ context.Context, stamp string) bool {
	var p protocol.MetadataPosition
	term, sameCluster := strings.CutPrefix(stamp, o.image().ClusterID+"/")
	_, err := fmt.Sscanf(term, "%d/%x", &p.Term, &p.ID)
	return sameCluster && err == nil && o.image().Includes(p)
}

// errLagging takes the place of a reason to stop that a node's outdated metadata or logs can explain.
var errLagging = fmt.Errorf("this broker may not have current metadata (%w)", connect.ErrRetriable)

// metadata is the part of cluster.Images that tells whether the node lags.
type metadata interface {
	Load() *image.Image
	RequestSync() uint64
	Synced() uint64
}

// unlessLagging keeps a node that the others have replaced from calling their table foreign, or its log truncated. A
// reason to stop counts only if the leaders at the start of its session still lead.
func unlessLagging(ctx context.Context, err error, m metadata, topic protocol.TopicID, start *image.Image) error {
	if !errors.As(err, new(*iceberg.StopError)) {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, syncTimeout)
	defer cancel()
	for request := m.RequestSync(); m.Synced() < request; {
		if !sleep.For(ctx, syncPoll) {
			return errLagging
		}
	}
	now := m.Load()
	if now.Term().ID != start.Term().ID || !slices.Equal(leaderEpochs(now, topic), leaderEpochs(start, topic)) {
		return errLagging
	}
	return err
}

func leaderEpochs(img *image.Image, topic protocol.TopicID) (epochs []protocol.LeaderEpoch) {
	if t, exists := img.TopicByID(topic); exists {
		for _, p := range t.EachPartition {
			epochs = append(epochs, p.LeaderEpoch)
		}
	}
	return epochs
}

// checkBranch keeps a branch from taking a name that its original may need later. A table that does not exist yet has
// no stamp to protect it.
func (r *runner) checkBranch() error {
	origin := r.source.node.Images().Load().ClusterRestore()
	renamed := r.settings[config.IcebergTable] != config.IcebergTableName(r.topic, nil)
	if renamed || !restore.SharesTablePlace(origin, r.service.settings.Values().Static) {
		return nil
	}
	return &iceberg.StopError{
		Problem: "this cluster is a branch, and has the location or the catalog of its original's tables",
		Advice: fmt.Sprintf("give the brokers their own %s, or the topic a new %s",
			config.IcebergNamespace, config.IcebergTable),
	}
}
