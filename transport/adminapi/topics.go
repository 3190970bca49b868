package adminapi

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/transport/admin"
	"github.com/troupe-broker/troupe/transport/admin/display"
)

func topicRoutes() []route {
	return []route{
		get("/topics", "List topics", listTopics),
		post("/topics", "Create a topic", createTopic),
		get("/topics/{name}", "Describe a topic and its partitions", describeTopic),
		patch("/topics/{name}", "Set or unset settings, or add partitions", alterTopic),
		del("/topics/{name}", "Delete a topic", deleteTopic),
		get("/topics/{name}/settings", "List a topic's settings with their documentation", listTopicSettings),
		post("/topics/{name}/trim", "Delete the oldest records", trimTopic),
		post("/topics/{name}/reassign", "Move a topic's replicas, and wait for the moves", reassignTopic).
			withTimeout(24 * time.Hour).withBodyMax(16 << 20),
	}
}

type topicRow struct {
	admin.TopicInfo
	Bytes  *int64 `json:"bytes,omitempty" doc:"On the leaders' disks. Needs DESCRIBE on the cluster."`
	Groups *int64 `json:"groups,omitempty" doc:"Groups that read the topic and that the user may describe."`
	Lag    *int64 `json:"lag,omitempty" doc:"The largest lag of these groups, in offsets."`
}

func listTopics(ctx context.Context, c *caller, in *struct {
	Paging
	Internal bool `query:"internal" doc:"Include internal topics."`
	Usage    bool `query:"usage" doc:"Add bytes, groups and lag, which takes longer. Sorting by them implies it."`
	Short    bool `query:"short" doc:"Omit healthy topics named like those of the registry, Connect, mirrors, Streams."`
}) (page[*topicRow], error) {
	topics, err := c.ListTopics(ctx, in.Internal)
	if err != nil {
		return page[*topicRow]{}, err
	}
	if in.Short {
		topics = slices.DeleteFunc(topics, admin.TopicInfo.Auxiliary)
	}
	rows := make([]*topicRow, len(topics))
	for i, t := range topics {
		rows[i] = &topicRow{TopicInfo: t}
	}
	byUsage := slices.Contains([]string{"bytes", "groups", "lag"}, strings.TrimPrefix(in.Sort, "-"))
	if byUsage {
		addTopicUsage(ctx, c, rows)
	}
	unknown := new(int64(-1))
	out, err := paginate(in.Paging, rows, func(r *topicRow) string { return r.Topic }, columns[*topicRow]{
		"partitions": by(func(r *topicRow) int { return r.Partitions }),
		"health":     by(func(r *topicRow) int64 { return -int64(r.Leaderless)<<32 - int64(r.Lagging) }),
		"bytes":      by(func(r *topicRow) int64 { return *cmp.Or(r.Bytes, unknown) }),
		"groups":     by(func(r *topicRow) int64 { return *cmp.Or(r.Groups, unknown) }),
		"lag":        by(func(r *topicRow) int64 { return *cmp.Or(r.Lag, unknown) }),
	})
	if in.Usage && !byUsage {
		addTopicUsage(ctx, c, out.Items)
	}
	out.Missing = c.missing()
	return out, err
}

func addTopicUsage(ctx context.Context, c *caller, rows []*topicRow) {
	if len(rows) == 0 {
		return
	}
	var names []string
	for _, r := range rows {
		names = append(names, r.Topic)
	}
	sizes, err := c.TopicSizes(ctx, names)
	if err != nil {
		c.warn("sizes: " + c.Explain(err).Error())
	}
	groups, err := c.SummarizeGroups(ctx)
	if err != nil {
		c.warn("groups and lag: " + c.Explain(err).Error())
	}
	lags := map[string][]int64{}
	for _, g := range groups {
		for topic, lag := range g.Topics {
			lags[topic] = append(lags[topic], lag)
		}
	}
	for _, r := range rows {
		if size, ok := sizes[r.Topic]; ok {
			r.Bytes = &size
		}
		if err != nil && len(lags[r.Topic]) == 0 {
			continue // its groups may be among those that could not be read
		}
		r.Groups = new(int64(len(lags[r.Topic])))
		if *r.Groups > 0 && r.Leaderless == 0 {
			r.Lag = new(slices.Max(lags[r.Topic]))
		}
	}
}

type topicName struct {
	Name string `path:"name"`
}

type topicDetails struct {
	admin.TopicDescription
	Offsets *int64   `json:"offsets" doc:"The size of the offset ranges, an upper bound on records; null if unknown."`
	Missing []string `json:"missing,omitempty"`
}

func describeTopic(ctx context.Context, c *caller, in *topicName) (topicDetails, error) {
	found, err := c.DescribeTopics(ctx, []string{in.Name}, false)
	if len(found) == 0 {
		return topicDetails{}, err
	}
	if offline := found[0].Leaderless; offline > 0 {
		c.warn("offsets and sizes of " + display.Count(offline, "partition") + " without a leader")
	} else if err != nil && !errors.Is(err, kerr.TopicAuthorizationFailed) { // DESCRIBE_CONFIGS is optional here
		c.warn("offsets or settings: " + c.Explain(err).Error())
	}
	out := topicDetails{found[0], new(int64), c.missing()}
	for _, p := range out.Parts {
		*out.Offsets += p.End - p.Start
		if p.Start < 0 || p.End < 0 {
			out.Offsets = nil
			break
		}
	}
	return out, nil
}

func listTopicSettings(ctx context.Context, c *caller, in *topicName) ([]admin.TopicSetting, error) {
	if err := c.require(ctx, protocol.ACLDescribeConfigs, protocol.ACLTopic, in.Name); err != nil {
		return nil, err
	}
	return c.TopicSettings(ctx, in.Name)
}
