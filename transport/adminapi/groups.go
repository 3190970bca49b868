package adminapi

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strings"
	"time"

	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/transport/admin"
	"github.com/troupe-broker/troupe/transport/admin/diagnose"
	"github.com/troupe-broker/troupe/transport/admin/problem"
)

const (
	groupAgesMax = 100 // rows of one response whose lag in seconds is measured
	warningsMax  = 5   // reported for one error: a node that is down causes one for each of its groups
)

func groupRoutes() []route {
	return []route{
		get("/groups", "List groups, the largest lag first", listGroups),
		get("/groups/{name}", "Describe a group", describeGroup),
		get("/groups/{name}/why", "Explain why a group is slow or stuck", explainGroup),
		get("/groups/{name}/topology", "Describe the topology of a Streams application", describeTopology),
		get("/groups/{name}/history", "Get the lag of a group over the last hour", getGroupHistory),
		del("/groups/{name}/offsets", "Delete a group's offsets in some partitions", deleteOffsets),
		post("/groups/{name}/reset", "Reset the offsets of a group without members", resetGroup),
		del("/groups/{name}", "Delete a group and its offsets", deleteGroup),
	}
}

// lacking adds the error of a partial result to the request's warnings, and returns them.
func (c *caller) lacking(err error) []string {
	if err == nil {
		return c.missing()
	}
	for i, one := range problem.Split(err) {
		if i == warningsMax {
			c.warn("further errors are omitted")
			break
		}
		c.warn(problem.Explain(c.Explain(one)).Error())
	}
	return c.missing()
}

type groupFilter struct {
	Paging
	Type  string `query:"type" enum:"classic,consumer,share,streams"`
	State string `query:"state" doc:"Such as Stable or Empty."`
	Topic string `query:"topic" doc:"Only groups with offsets or assignments in this topic."`
	Brief bool   `query:"brief" doc:"Respond faster, without members, topics and lag. No effect with topic."`
}

func (f *groupFilter) matches(g admin.Group) bool {
	return (f.Type == "" || f.Type == cmp.Or(g.Type, "classic")) &&
		(f.State == "" || strings.EqualFold(f.State, g.State)) &&
		strings.Contains(strings.ToLower(g.Group), strings.ToLower(f.Search))
}

// find filters before it measures lag, which costs far more than listing.
func (f *groupFilter) find(ctx context.Context, c *caller) (rows []admin.GroupSummary, _ error) {
	listed, bad := c.ListGroups(ctx, nil, nil)
	listed = slices.DeleteFunc(listed, func(g admin.Group) bool { return !f.matches(g) })
	if f.Brief && f.Topic == "" {
		for _, g := range listed {
			rows = append(rows, admin.GroupSummary{Group: g, Topics: map[string]int64{}})
		}
		return rows, bad
	}
	rows, err := c.SummarizeListedGroups(ctx, listed)
	if f.Topic != "" {
		rows = slices.DeleteFunc(rows, func(g admin.GroupSummary) bool { _, reads := g.Topics[f.Topic]; return !reads })
	}
	return rows, errors.Join(bad, err)
}

func listGroups(ctx context.Context, c *caller, in *groupFilter) (page[admin.GroupSummary], error) {
	type row = admin.GroupSummary
	rows, partial := in.find(ctx, c)
	in.Sort = cmp.Or(in.Sort, "-lag")
	out, err := paginate(in.Paging, rows, func(g row) string { return g.Group.Group }, columns[row]{
		"lag":     by(func(g row) int64 { return *cmp.Or(g.Lag, new(int64(-1))) }),
		"type":    by(func(g row) string { return g.Type }),
		"state":   by(func(g row) string { return g.State }),
		"members": by(func(g row) int { return g.Members }),
	})
	c.MeasureSummaries(ctx, out.Items[:min(len(out.Items), groupAgesMax)])
	out.Missing = c.lacking(partial)
	return out, err
}

type groupPath struct {
	Name string `path:"name"`
}

type groupDetail struct {
	admin.GroupDetail
	Missing  []string `json:"missing,omitempty" doc:"What could not be read, and why."`
	Readable []string `json:"readable_topics" doc:"Those of its topics that the user may read."`
}

func describeGroup(ctx context.Context, c *caller, in *groupPath) (*groupDetail, error) {
	g, err := c.DescribeAnyGroup(ctx, in.Name)
	if g == nil {
		return nil, err
	}
	var topics []string
	for _, p := range g.Offsets {
		topics = append(topics, p.Topic)
	}
	readable := c.Permitted(ctx, protocol.ACLRead, protocol.ACLTopic, slices.Compact(topics)...)
	return &groupDetail{*g, c.lacking(err), readable}, nil
}

func explainGroup(ctx context.Context, c *caller, in *struct {
	Name  string `path:"name"`
	Watch int    `query:"watch" minimum:"1" maximum:"20" default:"12" doc:"Seconds to watch a lagging group, at most."`
}) (diagnose.Reasons, error) {
	return diagnose.WhyGroup(ctx, c.Client, in.Name, time.Duration(in.Watch)*time.Second)
}

func describeTopology(ctx context.Context, c *caller, in *groupPath) (admin.Topology, error) {
	return c.DescribeTopology(ctx, in.Name)
}

type groupHistory struct {
	Points []admin.LagPoint     `json:"points" nullable:"false"`
	Events []admin.HistoryEvent `json:"events,omitempty" doc:"Only with DESCRIBE on the cluster."`
}

func getGroupHistory(ctx context.Context, c *caller, in *groupPath) (out groupHistory, err error) {
	if err := c.require(ctx, protocol.ACLDescribe, protocol.ACLGroup, in.Name); err != nil {
		return out, err
	}
	out.Points, err = c.GroupHistory(ctx, in.Name, time.Hour)
	if err != nil {
		return out, err
	}
	if c.MayOnCluster(ctx, protocol.ACLDescribe) {
		cluster, err := c.History(ctx, time.Hour)
		return groupHistory{out.Points, cluster.Events}, err
	}
	return out, nil
}

func deleteOffsets(ctx context.Context, c *caller, in *struct {
	Name string `path:"name"`
	Destructive
	Topic string `query:"topic" required:"true" doc:"TOPIC or TOPIC:0,2."`
}) (admin.Changes, error) {
	selected, err := admin.ParseSelections([]string{in.Topic})
	if err != nil {
		return nil, err
	}
	plan, err := c.PlanDeleteOffsets(ctx, in.Name, selected)
	if err != nil {
		return nil, err
	}
	return c.DeleteOffsets(ctx, in.Name, plan, in.DryRun)
}

type resetRequest struct {
	To      string              `json:"to,omitempty" doc:"earliest, latest, an offset, +5, -5, -1h or a time."`
	Like    string              `json:"like,omitempty" doc:"Another group, whose offsets are copied."`
	Topics  []string            `json:"topics,omitempty" doc:"TOPIC or TOPIC:0,2; by default all with an offset."`
	Offsets admin.OffsetChanges `json:"offsets,omitempty" doc:"The offsets of a dry run, to apply exactly those."`
}

type resetResult struct {
	Summary string              `json:"summary"`
	Offsets admin.OffsetChanges `json:"offsets"`
	Blocked string              `json:"blocked,omitempty" doc:"Why the plan cannot be applied now."`
}

func resetGroup(ctx context.Context, c *caller, in *struct {
	Name string `path:"name"`
	Destructive
	Body resetRequest
}) (*resetResult, error) {
	offsets := in.Body.Offsets
	if offsets == nil {
		plan, err := planReset(ctx, c, in.Name, in.Body)
		if err != nil {
			return nil, err
		}
		if in.DryRun {
			return &resetResult{plan.Offsets.Summary(), plan.Offsets, strings.Join(c.lacking(plan.Err()), "; ")}, nil
		}
		if err := plan.Err(); err != nil {
			return nil, err
		}
		offsets = plan.Offsets
	} else if in.DryRun || in.Body.To != "" || in.Body.Like != "" || in.Body.Topics != nil {
		return nil, problem.Usage("", "offsets cannot be combined with to, like, topics or dry_run")
	}
	offsets, err := c.SeekExactly(ctx, in.Name, offsets)
	if err != nil && offsets != nil { // Kafka commits each partition on its own
		failure := c.explain(err)
		failure.What = "the reset is incomplete (" + offsets.Summary() + "): " + failure.What
		return nil, failure
	}
	return &resetResult{Summary: offsets.Summary(), Offsets: offsets}, err
}

func planReset(ctx context.Context, c *caller, name string, r resetRequest) (*admin.SeekPlan, error) {
	if (r.To == "") == (r.Like == "") {
		return nil, problem.Usage(`{"to": "earliest"}`, "a reset needs exactly one of to, like and offsets")
	}
	selected, err := admin.ParseSelections(r.Topics)
	target := admin.LikeGroup(r.Like)
	if err == nil && r.To != "" {
		target, err = admin.ParseSeekTarget(r.To, c.Config().Now())
	}
	if err != nil {
		return nil, err
	}
	return c.PlanAnySeek(ctx, name, target, selected)
}

// deleteGroup returns the group as it was, which is also the plan.
func deleteGroup(ctx context.Context, c *caller, in *struct {
	Name string `path:"name"`
	Destructive
}) (*groupDetail, error) {
	g, err := describeGroup(ctx, c, &groupPath{in.Name})
	if err == nil && !in.DryRun {
		_, err = c.DeleteGroups(ctx, []string{in.Name})
	}
	return g, err
}
