package admin

import (
	"context"
	"errors"
	"fmt"

	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/transport/admin/problem"
)

// GroupSummary is a group of any type with its total lag.
type GroupSummary struct {
	Group
	Members int              `json:"members"`
	Topics  map[string]int64 `json:"topics" doc:"the known lag in each topic"`
	Lag     *int64           `json:"lag" doc:"total of the partitions whose lag is known; null if there are none"`
	Unknown int              `json:"unknown" doc:"partitions whose lag is not known"`
	Beyond  int              `json:"beyond_end,omitempty" doc:"partitions whose committed offset is beyond the log end"`
	Age     *float64         `json:"lag_seconds" doc:"of the partition with the largest lag; null if unknown"`

	positions Positions
}

var errNotDescribed = errors.New("the members and the lag of a group need DESCRIBE on it")

// SummarizeGroups returns all groups, sorted by name and without ages, using batched requests. An error that comes
// with rows says what is missing from them.
func (c *Client) SummarizeGroups(ctx context.Context) ([]GroupSummary, error) {
	listed, bad := c.ListGroups(ctx, nil, nil)
	rows, err := c.SummarizeListedGroups(ctx, listed)
	return rows, errors.Join(bad, err)
}

// SummarizeListedGroups is SummarizeGroups for some rows of ListGroups.
func (c *Client) SummarizeListedGroups(ctx context.Context, listed Groups) (_ []GroupSummary, bad error) {
	rows, byName := make([]GroupSummary, len(listed)), map[string]*GroupSummary{}
	var groups []GroupInfo
	var active, shares []string
	var names []string
	for _, g := range listed {
		names = append(names, g.Group)
	}
	described := map[string]bool{} // DESCRIBE on the cluster lists all groups
	for _, name := range c.Permitted(ctx, protocol.ACLDescribe, protocol.ACLGroup, names...) {
		described[name] = true
	}
	for i, g := range listed {
		rows[i].Group, rows[i].Topics, byName[g.Group] = g, map[string]int64{}, &rows[i]
		switch {
		case !described[g.Group]:
			bad = errNotDescribed
		case g.Type == "share":
			shares = append(shares, g.Group)
		case g.State == "Empty":
			groups = append(groups, GroupInfo{Group: g.Group})
		default:
			active = append(active, g.Group)
		}
	}
	if len(active) > 0 {
		infos, err := c.listedGroupInfos(ctx, active)
		groups, bad = append(groups, infos...), errors.Join(bad, err)
	}
	positions, err := groupPositions(ctx, c, groups, false)
	for i, g := range groups {
		row := byName[g.Group]
		row.Members, row.positions = len(g.Members), positions[i]
		row.sum()
	}
	return rows, errors.Join(bad, err, summarizeShares(ctx, c, shares, byName))
}

func summarizeShares(ctx context.Context, c *Client, names []string, byName map[string]*GroupSummary) error {
	if len(names) == 0 {
		return nil
	}
	described, bad := c.Admin.DescribeShareGroups(ctx, names...)
	offsets, err := c.Admin.DescribeShareGroupOffsets(ctx, names...)
	bad = errors.Join(problem.ShardError(bad), problem.ShardError(err))
	for _, name := range names {
		if err := offsets[name].Err; err != nil {
			bad = errors.Join(bad, fmt.Errorf("share group %q: %w", name, err))
		}
		byName[name].Members = len(described[name].Members)
		for _, p := range sharePositions(offsets[name].Offsets) {
			byName[name].add(p.Topic, p.Lag)
		}
	}
	return bad
}

func (s *GroupSummary) sum() {
	s.Topics, s.Lag, s.Unknown, s.Beyond = map[string]int64{}, nil, 0, 0
	for _, p := range s.positions {
		s.add(p.Topic, p.Lag)
		if p.BeyondEnd() {
			s.Beyond++
		}
	}
}

func (s *GroupSummary) add(topic string, lag *int64) {
	if lag == nil {
		s.Unknown++
		s.Topics[topic] += 0 // lists the topic
		return
	}
	if s.Lag == nil {
		s.Lag = new(int64)
	}
	*s.Lag += *lag
	s.Topics[topic] += *lag
}

// MeasureSummaries adds the ages to some rows of one SummarizeGroups result. It reads one record for each row.
func (c *Client) MeasureSummaries(ctx context.Context, rows []GroupSummary) {
	all, worst := make([]Positions, len(rows)), make([]Positions, len(rows))
	for i := range rows {
		all[i] = rows[i].positions
	}
	discountMarkers(ctx, c, all) // these rows may have been beyond markerProbesMax
	for i := range rows {
		for _, p := range all[i] {
			if p.Lag != nil && (worst[i] == nil || *p.Lag > *worst[i][0].Lag) {
				worst[i] = Positions{p}
			}
		}
	}
	c.MeasureAges(ctx, c.config.Now(), worst...)
	for i := range rows {
		if worst[i] != nil {
			rows[i].sum()
			rows[i].Age = worst[i][0].Age
		}
	}
}
