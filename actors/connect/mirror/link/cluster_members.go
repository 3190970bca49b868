package link

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

var errNotDescribed = errors.New("the cluster lists the group, but does not describe it")

// membership says whether a group has members.
type membership uint8

const (
	membersAbsent membership = iota
	membersPresent
	membersUnknown // the cluster lists the group without its state, and has not described it
)

func (g *group) setMembers(present bool) {
	g.membership, g.membersErr = membersAbsent, nil
	if present {
		g.membership = membersPresent
	}
}

// active reports whether the group is known to have members.
func (g *group) active() bool { return g.membership == membersPresent }

// listedGroup converts a row of ListGroups, which has the state from version 4 and the type from version 5.
func listedGroup(row kmsg.ListGroupsResponseGroup) *group {
	g := &group{name: row.Group, kind: strings.ToLower(row.GroupType)}
	g.setMembers(hasMembers(row.GroupState))
	if g.kind == "" && (row.ProtocolType == shareType || row.ProtocolType == "streams") {
		g.kind = row.ProtocolType
	}
	g.kind = cmp.Or(g.kind, "classic")
	if row.GroupState == "" {
		g.membership, g.membersErr = membersUnknown, errNotDescribed
	}
	return g
}

func hasMembers(state string) bool { return state != "" && state != "Empty" && state != "Dead" }

func (g *group) mayBeActive() bool { return g.membership != membersAbsent }

// describeMembers finds out which of the groups that were listed without a state have members.
func (c *cluster) describeMembers(ctx context.Context, groups map[string]*group) {
	unknown := func() []string {
		return slices.DeleteFunc(sortedKeys(groups), func(name string) bool {
			return groups[name].membership != membersUnknown
		})
	}
	for chunk := range slices.Chunk(unknown(), resourcesPerRequest) {
		described, err := c.admin.DescribeGroups(ctx, chunk...)
		for _, name := range chunk {
			g, d := groups[name], described[name]
			if d.Err == nil && (len(d.Members) > 0 || d.State != "" && d.State != "Dead") {
				g.setMembers(len(d.Members) > 0 || hasMembers(d.State))
			} else {
				g.membersErr = cmp.Or(d.Err, err, errNotDescribed)
			}
		}
	}
	for chunk := range slices.Chunk(unknown(), resourcesPerRequest) {
		described, _ := c.admin.DescribeConsumerGroups(ctx, chunk...) // otherwise the first error stands
		for name, d := range described {
			if g := groups[name]; g != nil && d.Err == nil {
				g.kind = "consumer"
				g.setMembers(len(d.Members) > 0)
			}
		}
	}
}

// assigned reports whether a member of a group that has not committed yet may read one of the partitions.
func (c *cluster) assigned(ctx context.Context, g *group, partitions map[Partition]bounds) bool {
	topics, err := c.assignment(ctx, g)
	return err != nil || slices.ContainsFunc(topics.Topics(), func(name string) bool {
		_, ok := partitions[Partition{name, 0}]
		return ok
	})
}

func (c *cluster) assignment(ctx context.Context, g *group) (kadm.TopicsSet, error) {
	if g.kind != "classic" && g.kind != "consumer" {
		return nil, nil
	}
	if g.kind == "classic" { // or of any type, if the cluster lists none
		described, err := c.admin.DescribeGroups(ctx, g.name)
		if d := described[g.name]; d.State != "Dead" && !errors.Is(d.Err, kerr.GroupIDNotFound) {
			return described.AssignedPartitions(), cmp.Or(err, d.Err)
		}
	}
	described, err := c.admin.DescribeConsumerGroups(ctx, g.name)
	return described.AssignedPartitions(), cmp.Or(err, described[g.name].Err)
}
