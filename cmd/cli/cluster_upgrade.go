package cli

import (
	"context"
	"errors"
	"fmt"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/cluster/image"
	"github.com/troupe-broker/troupe/transport/kafka/api"
)

// upgrade is the level of a cluster, and what its nodes support.
type upgrade struct {
	Level  int16         `json:"level" doc:"that the cluster has finalised: troupe.version"`
	Newest int16         `json:"newest_level" doc:"that every node supports"`
	Nodes  []upgradeNode `json:"nodes"`
	Result string        `json:"result" doc:"finalised, nothing to finalise or, with --dry-run, would be finalised; empty if that failed"`
}

type upgradeNode struct {
	ID    int32  `json:"id"`
	Build string `json:"build,omitempty" doc:"the release it runs; missing if it is from before nodes told"`
	State string `json:"state" doc:"ready or fenced"`
	Level int16  `json:"newest_level" doc:"that the node supports"`
}

// Results of an upgrade.
const (
	levelFinalised = "finalised"
	levelWouldBe   = "would be finalised"
	levelIsNewest  = "nothing to finalise"
)

func (u upgrade) table() [][]string {
	out := [][]string{{"ID", "BUILD", "STATE", "SUPPORTS"}}
	for _, n := range u.Nodes {
		out = append(out, []string{decimal(n.ID), orDash(n.Build), n.State, "up to " + decimal(n.Level)})
	}
	return append(out, nil, []string{"LEVEL", "NEWEST", "RESULT"}, []string{decimal(u.Level), decimal(u.Newest), u.Result})
}

func (a *app) clusterUpgrade() *cobra.Command {
	cmd := &cobra.Command{
		Use: "upgrade", Short: "Let the cluster use what a new release brings", Args: argCount(0, 0, "no arguments"),
		Long: "Show which release every node runs, and finalise the newest level (troupe.version) that all of them support, also those that are away. Before that a cluster\n" +
			"whose nodes run a new release does nothing that the one before does not know: each node can go back. Afterwards none can.\n\n" +
			"To upgrade a cluster restart one node after the other with the new release, and wait in between for 'troupe cluster health --wait 5m'.",
		Example: "  troupe cluster upgrade --dry-run\n  troupe cluster upgrade",
	}
	dry := cmd.Flags().Bool("dry-run", false, "show the nodes and what would be finalised, and finalise nothing")
	return prints(a, cmd, func(ctx context.Context, _ []string) (upgrade, error) {
		return withClient(a, ctx, func(ctx context.Context, c *client) (upgrade, error) {
			return upgradeCluster(ctx, c, *dry)
		})
	})
}

// upgradeCluster finalizes the highest feature level that all nodes of a troupe cluster support. That cannot be undone.
// dry only validates.
func upgradeCluster(ctx context.Context, c *client, dry bool) (upgrade, error) {
	u, err := readLevels(ctx, c)
	if err != nil {
		return upgrade{}, err
	}
	if u.Newest <= u.Level {
		u.Result = levelIsNewest
		return u, nil
	}
	if err := finalise(ctx, c, u.Newest, dry); err != nil {
		return u, err
	}
	if u.Result = levelWouldBe; !dry {
		u.Level, u.Result = u.Newest, levelFinalised
	}
	return u, nil
}

// readLevels asks for the level of the cluster and for those that its nodes support.
func readLevels(ctx context.Context, c *client) (u upgrade, err error) {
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
		n := upgradeNode{ID: b.NodeID, State: map[bool]string{true: nodeFenced, false: nodeReady}[b.IsFenced]}
		var told bool
		if n.Build, n.Level, told = api.Release(b); !told || u.Level == 0 {
			return u, &problem{what: "the brokers do not tell which levels they support", why: "they are Apache Kafka's, or of a troupe from before there were levels",
				next: "restart all nodes of a troupe with one release first; for Apache Kafka use its kafka-features.sh"}
		}
		if u.Newest == 0 || n.Level < u.Newest {
			u.Newest = n.Level
		}
		u.Nodes = append(u.Nodes, n)
	}
	return u, nil
}

// finalise has the cluster finalise a level, or ask whether it would.
func finalise(ctx context.Context, c *client, level int16, dry bool) error {
	req := kmsg.NewPtrUpdateFeaturesRequest()
	update := kmsg.NewUpdateFeaturesRequestFeatureUpdate()
	update.Feature, update.MaxVersionLevel, update.UpgradeType = image.LevelFeature, level, 1
	req.FeatureUpdates, req.ValidateOnly = append(req.FeatureUpdates, update), dry
	resp, err := req.RequestWith(ctx, c)
	if err != nil {
		return err
	}
	if err = kerr.ErrorForCode(resp.ErrorCode); errors.Is(err, kerr.InvalidUpdateVersion) {
		return &problem{what: fmt.Sprintf("%s %d cannot be finalised", image.LevelFeature, level), why: value(resp.ErrorMessage), next: "troupe cluster upgrade --dry-run", cause: err}
	}
	return err
}
