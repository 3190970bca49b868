package admin

import (
	"context"
	"errors"
	"fmt"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/cluster/image"
	"github.com/troupe-broker/troupe/transport/admin/display"
	"github.com/troupe-broker/troupe/transport/admin/problem"
	"github.com/troupe-broker/troupe/transport/internal/tagged"
)

// Upgrade is the level of a cluster, and what its nodes support.
type Upgrade struct {
	Level  int16         `json:"level" doc:"that the cluster has finalised: troupe.version"`
	Newest int16         `json:"newest_level" doc:"that every node supports"`
	Nodes  []UpgradeNode `json:"nodes"`
	Result string        `json:"result" doc:"finalised, nothing to finalise or, with --dry-run, would be finalised; empty if that failed"`
}

type UpgradeNode struct {
	ID    int32  `json:"id"`
	Build string `json:"build,omitempty" doc:"the release it runs; missing for releases that do not report it"`
	State string `json:"state" doc:"ready or fenced"`
	Level int16  `json:"newest_level" doc:"that the node supports"`
}

// Results of an upgrade.
const (
	LevelFinalised = "finalised"
	LevelWouldBe   = "would be finalised"
	LevelIsNewest  = "nothing to finalise"
)

// UpgradeCluster finalizes the highest feature level that all nodes of a troupe cluster support. That cannot be undone.
// dry only validates.
func (c *Client) UpgradeCluster(ctx context.Context, dry bool) (Upgrade, error) {
	u, err := readLevels(ctx, c)
	if err != nil {
		return Upgrade{}, err
	}
	if u.Newest <= u.Level {
		u.Result = LevelIsNewest
		return u, nil
	}
	if err := finalise(ctx, c, u.Newest, dry); err != nil {
		return u, err
	}
	if u.Result = LevelWouldBe; !dry {
		u.Level, u.Result = u.Newest, LevelFinalised
	}
	return u, nil
}

// readLevels asks for the level of the cluster and for those that its nodes support.
func readLevels(ctx context.Context, c *Client) (u Upgrade, err error) {
	versions := kmsg.NewPtrApiVersionsRequest()
	versions.ClientSoftwareName, versions.ClientSoftwareVersion = "troupe", "cli"
	features, err := versions.RequestWith(ctx, c)
	if err != nil {
		return u, err
	}
	for _, f := range features.FinalizedFeatures {
		if f.Name == image.LevelFeature {
			u.Level = f.MaxVersionLevel
		}
	}
	ask := kmsg.NewPtrDescribeClusterRequest()
	ask.IncludeFencedBrokers = true
	cluster, err := ask.RequestWith(ctx, c)
	if err == nil {
		err = kerr.ErrorForCode(cluster.ErrorCode)
	}
	if err != nil {
		return u, err
	}
	for i := range cluster.Brokers {
		b := &cluster.Brokers[i]
		n := UpgradeNode{ID: b.NodeID, State: map[bool]string{true: NodeFenced, false: NodeReady}[b.IsFenced]}
		var told bool
		if n.Build, n.Level, told = tagged.Release(b); !told || u.Level == 0 {
			return u, &problem.Error{What: "the brokers do not report their feature levels", Why: "they run Apache Kafka",
				Next: "use kafka-features.sh"}
		}
		if u.Newest == 0 || n.Level < u.Newest {
			u.Newest = n.Level
		}
		u.Nodes = append(u.Nodes, n)
	}
	return u, nil
}

// finalise has the cluster finalise a level, or ask whether it would.
func finalise(ctx context.Context, c *Client, level int16, dry bool) error {
	req := kmsg.NewPtrUpdateFeaturesRequest()
	update := kmsg.NewUpdateFeaturesRequestFeatureUpdate()
	update.Feature, update.MaxVersionLevel, update.UpgradeType = image.LevelFeature, level, 1
	req.FeatureUpdates, req.ValidateOnly = append(req.FeatureUpdates, update), dry
	resp, err := req.RequestWith(ctx, c)
	if err != nil {
		return err
	}
	if err = kerr.ErrorForCode(resp.ErrorCode); errors.Is(err, kerr.InvalidUpdateVersion) {
		return &problem.Error{What: fmt.Sprintf("%s %d cannot be finalised", image.LevelFeature, level), Why: display.OrEmpty(resp.ErrorMessage), Next: "troupe cluster upgrade --dry-run", Cause: err}
	}
	return err
}
