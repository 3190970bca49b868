package tables

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/troupe-broker/troupe/actors/env/sleep"
	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/cluster/image"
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
