package admin

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/cluster/image"
	"github.com/troupe-broker/troupe/transport/admin/display"
)

// leaderless is the predicted result of an unclean election without a candidate.
const leaderless = "left without a leader: no replica is available"

var errLeaderless = errors.New(leaderless + "; start a replica's node, or read its log for the cause and the fix")

// ElectionCandidate is one replica in an unclean election.
type ElectionCandidate struct {
	Node      int32  `json:"node"`
	LastEpoch int32  `json:"last_leader_epoch" doc:"of its last record; -1 if the log is empty or unavailable"`
	LogEnd    int64  `json:"log_end" doc:"-1 if the log is unavailable"`
	Chosen    bool   `json:"chosen" doc:"the controller is expected to elect it"`
	LostFrom  *int64 `json:"lost_from" doc:"first offset it loses, or earlier if unavailable; null if unknown"`
	Error     string `json:"error,omitempty"`
}

// inspect reads the logs of the candidates and predicts the result of each unclean election.
func (all Elections) inspect(ctx context.Context, r *replicaReader) {
	predictable := len(all) > 0 && electsByLog(ctx, r.client)
	tiered := all.tieredTopics(ctx, r.client)
	for i := range all {
		e, at := &all[i], TopicPartition{all[i].Topic, all[i].Partition}
		e.Tiered = tiered[e.Topic]
		for _, node := range e.Replicas {
			end, epoch, err := r.offset(ctx, at, node, logEndTimestamp)
			one := ElectionCandidate{Node: node, LastEpoch: epoch, LogEnd: end}
			if err != nil {
				one.Error = err.Error()
			}
			e.Candidates = append(e.Candidates, one)
		}
		if !predictable {
			continue
		}
		best := slices.MaxFunc(e.Candidates, compareCandidates)
		if best.LogEnd < 0 {
			e.Result = leaderless
			continue
		}
		e.Result = "led by node " + display.Decimal(best.Node)
		for j := range e.Candidates {
			one := &e.Candidates[j]
			one.Chosen, one.LostFrom = one.Node == best.Node, &best.LogEnd
			if !one.Chosen && one.LogEnd >= 0 {
				one.LostFrom = r.divergence(ctx, at, best, *one)
			}
		}
	}
}

// tieredTopics leaves out those whose settings cannot be read, so that their loss is overestimated.
func (all Elections) tieredTopics(ctx context.Context, c *Client) map[string]bool {
	ctx, cancel := c.WithTimeout(ctx)
	defer cancel()
	tiered := map[string]bool{}
	for _, e := range all {
		tiered[e.Topic] = false
	}
	configs, _ := c.Admin.DescribeTopicConfigs(ctx, slices.Collect(maps.Keys(tiered))...)
	stored, _ := c.inObjectStore(ctx, configs)
	for _, name := range stored {
		tiered[name] = true
	}
	return tiered
}

// electsByLog reports whether the controller compares logs. Apache Kafka does not.
func electsByLog(ctx context.Context, c *Client) bool {
	ctx, cancel := c.WithTimeout(ctx)
	defer cancel()
	req := kmsg.NewPtrApiVersionsRequest()
	req.ClientSoftwareName, req.ClientSoftwareVersion = "troupe", c.config.Version
	resp, err := req.RequestWith(ctx, c)
	return err == nil && slices.ContainsFunc(resp.FinalizedFeatures,
		func(f kmsg.ApiVersionsResponseFinalizedFeature) bool {
			return f.Name == image.LevelFeature
		})
}

// compareCandidates is the controller's order (Survey.longest). An empty log has no epoch to compare.
func compareCandidates(a, b ElectionCandidate) int {
	if a.LastEpoch < 0 || b.LastEpoch < 0 {
		return cmp.Compare(a.LogEnd, b.LogEnd)
	}
	return cmp.Or(cmp.Compare(a.LastEpoch, b.LastEpoch), cmp.Compare(a.LogEnd, b.LogEnd))
}

// divergence returns the offset to which a follower would truncate, or nil if a replica cannot be read. The two logs
// take turns to name the end of an epoch until both have that epoch (KIP-279).
func (r *replicaReader) divergence(ctx context.Context, at TopicPartition, leader, follower ElectionCandidate) *int64 {
	f := replicaFetch{offset: min(leader.LogEnd, follower.LogEnd), lastEpoch: follower.LastEpoch, maxBytes: 1}
	for node, other := leader.Node, follower.Node; f.lastEpoch >= 0; node, other = other, node {
		got, err := r.fetch(ctx, at, node, f)
		if err != nil {
			return nil
		}
		d := got.DivergingEpoch
		if d.EndOffset < 0 {
			break
		}
		f.offset = min(f.offset, d.EndOffset)
		if d.Epoch >= f.lastEpoch {
			break
		}
		f.lastEpoch = d.Epoch
	}
	return &f.offset
}
