package clusterapi

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/connect/mirror/link/internal/collect"
)

var errNotDescribed = errors.New("the cluster lists the group, but does not describe it")

// Membership says whether a group has members.
type Membership uint8

const (
	MembersAbsent Membership = iota
	MembersPresent
	MembersUnknown // the cluster lists the group without its state, and has not described it
)

func (g *Group) setMembers(present bool) {
	g.Membership, g.MembersErr = MembersAbsent, nil
	if present {
		g.Membership = MembersPresent
	}
}

// Active reports whether the group is known to have members.
func (g *Group) Active() bool { return g.Membership == MembersPresent }

// listedGroup converts a row of ListGroups, which has the state from version 4 and the type from version 5.
func listedGroup(row kmsg.ListGroupsResponseGroup) *Group {
	g := &Group{Name: row.Group, Kind: strings.ToLower(row.GroupType)}
	g.setMembers(hasMembers(row.GroupState))
	if g.Kind == "" && (row.ProtocolType == shareType || row.ProtocolType == "streams") {
		g.Kind = row.ProtocolType
	}
	g.Kind = cmp.Or(g.Kind, "classic")
	if row.GroupState == "" {
		g.Membership, g.MembersErr = MembersUnknown, errNotDescribed
	}
	return g
}

func hasMembers(state string) bool { return state != "" && state != "Empty" && state != "Dead" }

func (g *Group) MayBeActive() bool { return g.Membership != MembersAbsent }

// describeMembers finds out which of the groups that were listed without a state have members.
func (c *Cluster) describeMembers(ctx context.Context, groups map[string]*Group) {
	unknown := func() []string {
		return slices.DeleteFunc(collect.SortedKeys(groups), func(name string) bool {
			return groups[name].Membership != MembersUnknown
		})
	}
	for chunk := range slices.Chunk(unknown(), ResourcesPerRequest) {
		described, err := c.Admin.DescribeGroups(ctx, chunk...)
		for _, name := range chunk {
			g, d := groups[name], described[name]
			if d.Err == nil && (len(d.Members) > 0 || d.State != "" && d.State != "Dead") {
				g.setMembers(len(d.Members) > 0 || hasMembers(d.State))
			} else {
				g.MembersErr = cmp.Or(d.Err, err, errNotDescribed)
			}
		}
	}
	for chunk := range slices.Chunk(unknown(), ResourcesPerRequest) {
		described, _ := c.Admin.DescribeConsumerGroups(ctx, chunk...) // otherwise the first error stands
		for name, d := range described {
			if g := groups[name]; g != nil && d.Err == nil {
				g.Kind = "consumer"
				g.setMembers(len(d.Members) > 0)
			}
		}
	}
}

// Assigned reports whether a member of a group that has not committed yet may read one of the partitions.
func (c *Cluster) Assigned(ctx context.Context, g *Group, partitions map[Partition]Bounds) bool {
	topics, err := c.assignment(ctx, g)
	return err != nil || slices.ContainsFunc(topics.Topics(), func(name string) bool {
		_, ok := partitions[Partition{name, 0}]
		return ok
	})
}

func (c *Cluster) assignment(ctx context.Context, g *Group) (kadm.TopicsSet, error) {
	if g.Kind != "classic" && g.Kind != "consumer" {
		return nil, nil
	}
	if g.Kind == "classic" { // or of any type, if the cluster lists none
		described, err := c.Admin.DescribeGroups(ctx, g.Name)
		if d := described[g.Name]; d.State != "Dead" && !errors.Is(d.Err, kerr.GroupIDNotFound) {
			return described.AssignedPartitions(), cmp.Or(err, d.Err)
		}
	}
	described, err := c.Admin.DescribeConsumerGroups(ctx, g.Name)
	return described.AssignedPartitions(), cmp.Or(err, described[g.Name].Err)
}
