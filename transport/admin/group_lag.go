package admin

import (
	"context"
	"errors"
	"regexp"
)

// GroupLag is how far one group is behind.
type GroupLag struct {
	Group      string    `json:"group"`
	State      string    `json:"state"`
	Partitions int       `json:"partitions"`
	Unknown    int       `json:"unknown" doc:"partitions whose lag is not known: nothing committed, or no leader"`
	Lag        int64     `json:"lag" doc:"total of the partitions whose lag is known"`
	Age        *float64  `json:"lag_seconds" doc:"how long the oldest record not yet read has been waiting; null if unknown"`
	Offsets    Positions `json:"offsets,omitempty" doc:"each partition, of groups named on the command line"`
}

type GroupLags []GroupLag

// LagOf adds up the lag of the partitions of a group.
func LagOf(g GroupInfo, rows Positions) GroupLag {
	out := GroupLag{Group: g.Group, State: g.State, Partitions: len(rows), Offsets: rows}
	none := 0.0
	oldest := &none
	for _, p := range rows {
		if p.Lag == nil {
			if out.Unknown++; p.Error != "" {
				oldest = nil
			}
			continue
		}
		out.Lag += *p.Lag
		if p.Age == nil || oldest == nil {
			oldest = nil // a partition with lag that could not be read may hold the oldest record
		} else if *p.Age > *oldest {
			oldest = p.Age
		}
	}
	out.Age = oldest
	return out
}

// warnBeyondEnd warns of commits whose lag of zero hides that records will be skipped.
func (c *Client) warnBeyondEnd(group string, rows Positions) {
	for _, p := range rows {
		if p.BeyondEnd() {
			c.warn("warning: group %q has committed offset %d of %s:%d, beyond the log end (%d), so new records "+
				"will be skipped; stop its consumers and run: troupe group seek %s --topic %s:%d --to %d",
				group, *p.Committed, p.Topic, p.Partition, p.End, shellGroup(group), p.Topic, p.Partition, p.End)
		}
	}
}

// shellGroup is the name of a group for a suggested command, or a placeholder if a shell would interpret it.
func shellGroup(name string) string {
	if !plainGroup.MatchString(name) {
		return "GROUP"
	}
	return name
}

var plainGroup = regexp.MustCompile(`^\w[\w.-]*$`)

// Lag returns the lag of the groups by partition or, without names, the totals of all consumer groups.
func (c *Client) Lag(ctx context.Context, names []string) (GroupLags, error) {
	var listed error
	totals := len(names) == 0
	describe := c.GroupInfos
	if totals {
		describe = c.listedGroupInfos
		var rows Groups
		rows, listed = c.ListGroups(ctx, nil, nil)
		for _, r := range rows {
			if r.Type != "share" { // share groups commit no offsets
				names = append(names, r.Group)
			}
		}
	}
	out := GroupLags{}
	if len(names) == 0 {
		return out, listed
	}
	groups, bad := describe(ctx, names)
	at, err := c.GroupPositions(ctx, groups)
	c.MeasureAges(ctx, c.config.Now(), at...)
	for i, g := range groups {
		c.warnBeyondEnd(g.Group, at[i])
		lag := LagOf(g, at[i])
		if err != nil && len(at[i]) == 0 { // its offsets may be what could not be read
			lag.Age = nil
		}
		if totals {
			lag.Offsets = nil
		}
		out = append(out, lag)
	}
	return out, errors.Join(listed, bad, err)
}
