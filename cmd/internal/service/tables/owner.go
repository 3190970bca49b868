package tables

import (
	"context"
	"errors"
	"fmt"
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

// metadataPatience is how long this node's metadata may be behind that of a table's last writer.
const metadataPatience = 2 * time.Second

// owner is an iceberg.Owner. Its stamp is the cluster ID and the controller's term, whose random ID no copy draws too.
type owner struct{ image func() *image.Image }

func (o owner) Stamp() string {
	img := o.image()
	if img.Level() < image.LevelActiveStore || img.Term().ID == 0 {
		return ""
	}
	return fmt.Sprintf("%s/%d/%x", img.ClusterID, img.Term().Term, img.Term().ID)
}

func (o owner) Follows(ctx context.Context, stamp string) bool {
	var p protocol.MetadataPosition
	term, sameCluster := strings.CutPrefix(stamp, o.image().ClusterID+"/")
	_, err := fmt.Sscanf(term, "%d/%x", &p.Term, &p.ID)
	if !sameCluster || err != nil {
		return false
	}
	if p.Term > o.image().Term().Term {
		sleep.For(ctx, metadataPatience)
	}
	return o.image().Includes(p)
}

// errLagging takes the place of a reason to stop that a node's outdated metadata or logs can explain.
var errLagging = fmt.Errorf("this broker may not have current metadata (%w)", connect.ErrRetriable)

// unlessLagging keeps a node that the others have replaced from calling their table foreign, or its log truncated.
func unlessLagging(err error, mayLag bool) error {
	if mayLag && errors.As(err, new(*iceberg.StopError)) {
		return errLagging
	}
	return err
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
