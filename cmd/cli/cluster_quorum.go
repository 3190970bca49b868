package cli

import (
	"context"
	"time"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// clusterQuorum are the nodes that keep the metadata of the cluster.
type clusterQuorum struct {
	Leader        int32          `json:"leader" doc:"node id; -1 if nobody leads"`
	Epoch         int32          `json:"epoch" doc:"rises with every election"`
	HighWatermark int64          `json:"high_watermark" doc:"what is before it is agreed"`
	Members       []quorumMember `json:"members"`
}

// quorumMember is one of them. A log end is an offset of the metadata log.
type quorumMember struct {
	Node     int32    `json:"node"`
	Role     string   `json:"role" doc:"leader; voter: a majority of them must be there; observer: learns what was agreed"`
	LogEnd   int64    `json:"log_end" doc:"-1 if it is not known"`
	Behind   *int64   `json:"behind" doc:"entries that the leader has and it has not; null if that is not known"`
	Heard    *float64 `json:"heard_seconds_ago" doc:"by the leader; null if that is not known"`
	CaughtUp *float64 `json:"caught_up_seconds_ago" doc:"when it had everything last; null if that is not known"`
}

func (q clusterQuorum) table() [][]string {
	out := [][]string{{"NODE", "ROLE", "LOG END", "BEHIND", "HEARD"}}
	for _, m := range q.Members {
		end, behind := "-", "-"
		if m.LogEnd >= 0 {
			end = decimal(m.LogEnd)
		}
		if m.Behind != nil {
			behind = decimal(*m.Behind)
		}
		out = append(out, []string{decimal(m.Node), m.Role, end, behind, ago(m.Heard)})
	}
	state := "epoch " + decimal(q.Epoch) + ", agreed up to offset " + decimal(q.HighWatermark)
	if q.Leader < 0 {
		state = "nobody leads: metadata cannot change until most of the voters are there; " +
			"if they are lost for good: troupe cluster recover --help"
	}
	return append(out, nil, []string{state})
}

func (a *app) clusterQuorum() *cobra.Command {
	cmd := &cobra.Command{
		Use: "quorum", Short: "Show which nodes agree on the metadata, and how far each is", Args: argCount(0, 0, "no arguments"),
		Long: "Show the nodes that keep the metadata: topics, settings, who leads what. One of them leads, the voters agree with it, observers learn.\n" +
			"As long as most of the voters are there the metadata can change; reading and writing records goes on without.",
	}
	return prints(a, cmd, func(ctx context.Context, _ []string) (clusterQuorum, error) {
		return withClient(a, ctx, func(ctx context.Context, c *client) (clusterQuorum, error) {
			return describeQuorum(ctx, c)
		})
	})
}

// describeQuorum returns the leader, voters and observers of the metadata quorum.
func describeQuorum(ctx context.Context, c *client) (clusterQuorum, error) {
	cluster, err := kmsg.NewPtrDescribeClusterRequest().RequestWith(ctx, c)
	if err != nil {
		return clusterQuorum{}, err
	}
	return askQuorum(ctx, c, cluster)
}

func quorumOf(resp *kmsg.DescribeQuorumResponse) (q clusterQuorum, err error) {
	if err := kerr.ErrorForCode(resp.ErrorCode); err != nil {
		return q, err
	}
	if len(resp.Topics) != 1 || len(resp.Topics[0].Partitions) != 1 {
		return q, kerr.UnknownTopicOrPartition
	}
	p := &resp.Topics[0].Partitions[0]
	if err := kerr.ErrorForCode(p.ErrorCode); err != nil {
		return q, err
	}
	q = clusterQuorum{Leader: p.LeaderID, Epoch: p.LeaderEpoch, HighWatermark: p.HighWatermark}
	end := int64(-1)
	for _, v := range p.CurrentVoters {
		if v.ReplicaID == p.LeaderID {
			end = v.LogEndOffset
		}
	}
	add := func(role string, members []kmsg.DescribeQuorumResponseTopicPartitionReplicaState) {
		for _, m := range members {
			row := quorumMember{Node: m.ReplicaID, Role: role, LogEnd: m.LogEndOffset, Heard: secondsAgo(m.LastFetchTimestamp), CaughtUp: secondsAgo(m.LastCaughtUpTimestamp)}
			if m.ReplicaID == p.LeaderID {
				row.Role = "leader"
			}
			if behind := end - m.LogEndOffset; end >= 0 && m.LogEndOffset >= 0 {
				row.Behind = &behind
			}
			q.Members = append(q.Members, row)
		}
	}
	add("voter", p.CurrentVoters)
	add("observer", p.Observers)
	return q, nil
}

// secondsAgo is the age of a time in milliseconds since 1970; nil if that is none.
func secondsAgo(ms int64) *float64 {
	if ms < 0 {
		return nil
	}
	age := max(0, time.Since(time.UnixMilli(ms)).Seconds())
	return &age
}
