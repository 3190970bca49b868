package admin

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/transport/admin/display"
	"github.com/troupe-broker/troupe/transport/admin/problem"
)

// Group is a line of group list.
type Group struct {
	Group       string `json:"group"`
	Type        string `json:"type" doc:"classic, consumer (KIP-848), share, streams; empty if unknown"`
	State       string `json:"state"`
	Protocol    string `json:"protocol_type" doc:"consumer, connect or another protocol type; empty for a group that only has offsets"`
	Coordinator int32  `json:"coordinator" doc:"node id"`
}

type Groups []Group

// ListGroups asks every broker. Filters are applied here as well: a broker that does not know them ignores them. What some brokers
// answered comes with the error of the others.
func (c *Client) ListGroups(ctx context.Context, states, types []string) (Groups, error) {
	gone := c.Unreachable(ctx)
	req := kmsg.NewPtrListGroupsRequest()
	req.StatesFilter, req.TypesFilter = states, types
	rows := Groups{}
	var bad error
	for _, shard := range c.RequestSharded(ctx, req) {
		if shard.Err != nil {
			bad = errors.Join(bad, shard.Err)
			continue
		}
		resp := shard.Resp.(*kmsg.ListGroupsResponse)
		bad = errors.Join(bad, kerr.ErrorForCode(resp.ErrorCode))
		for _, g := range resp.Groups {
			if wanted(states, g.GroupState) && wanted(types, g.GroupType) {
				rows = append(rows, Group{Group: g.Group, Type: strings.ToLower(g.GroupType), State: g.GroupState, Protocol: g.ProtocolType, Coordinator: shard.Meta.NodeID})
			}
		}
	}
	slices.SortFunc(rows, func(x, y Group) int { return cmp.Compare(x.Group, y.Group) })
	if bad == nil {
		return rows, c.offlineCoordinators(ctx, protocol.OffsetsTopic, "groups")
	}
	if len(gone) > 0 {
		return rows, &problem.Error{
			What: "the list of groups may be incomplete", Why: "node " + display.List(gone) + " does not respond",
			Next: "troupe cluster health", Cause: bad,
		}
	}
	return rows, problem.NoGroups(bad)
}

func wanted(filter []string, value string) bool {
	return len(filter) == 0 || value == "" || slices.ContainsFunc(filter, func(f string) bool { return strings.EqualFold(f, value) })
}

// Member is one member of a group, of either generation.
type Member struct {
	Member     string            `json:"member"`
	Instance   string            `json:"instance,omitempty" doc:"group.instance.id of a static member"`
	Client     string            `json:"client"`
	Host       string            `json:"host"`
	Type       string            `json:"type" doc:"the member's protocol: classic, consumer or streams"`
	Epoch      *int32            `json:"epoch,omitempty" doc:"member epoch under KIP-848"`
	Rack       string            `json:"rack,omitempty"`
	Subscribed []string          `json:"subscribed" doc:"names of topics"`
	Regex      string            `json:"subscribed_regex,omitempty"`
	Assigned   []TopicPartitions `json:"assigned" doc:"partitions; of a member of a streams group those that its active tasks read"`
	Standby    []TopicPartitions `json:"standby,omitempty" doc:"partitions of the member's standby tasks, in a streams group"`
	Target     []TopicPartitions `json:"target,omitempty" doc:"the target assignment, if it differs from the current one"`
}

// TopicPartitions is a topic and some of its partitions.
type TopicPartitions struct {
	Topic      string  `json:"topic"`
	Partitions []int32 `json:"partitions"`
}

type Members []Member

func FormatPartitions(parts []TopicPartitions) string {
	var out []string
	for _, p := range parts {
		out = append(out, p.Topic+":"+display.List(p.Partitions))
	}
	return strings.Join(out, " ")
}

// GroupInfo is what a coordinator tells of a group, of either generation.
type GroupInfo struct {
	Group       string  `json:"group"`
	Type        string  `json:"type" doc:"classic, consumer (KIP-848) or streams (KIP-1071)"`
	State       string  `json:"state"`
	Protocol    string  `json:"protocol_type"`
	Assignor    string  `json:"assignor" doc:"partition assignor; empty without members"`
	Epoch       *int32  `json:"epoch,omitempty" doc:"group epoch under KIP-848"`
	Coordinator int32   `json:"coordinator" doc:"node id"`
	Address     string  `json:"coordinator_address"`
	Members     Members `json:"members"`

	streams *kmsg.StreamsGroupDescribeResponseGroup // nil unless it is a streams group
}

// Idle reports whether the group has no members, so that offsets may be moved from outside.
func (g GroupInfo) Idle() bool { return len(g.Members) == 0 }

// GroupInfos describes groups that may be of either generation, in the order asked for. A group that does not exist is an error
// that comes with the others.
//
// Source: KafkaAdminClient.describeConsumerGroups: the new request first, the old one for the groups it does not know.
func (c *Client) GroupInfos(ctx context.Context, names []string) ([]GroupInfo, error) {
	return c.groupInfos(ctx, names, func(name string) error { return unknownGroup(ctx, c, name) })
}

// groupInfos gets the error of a group that does not exist from missing.
func (c *Client) groupInfos(ctx context.Context, names []string, missing func(name string) error) ([]GroupInfo, error) {
	found := map[string]GroupInfo{}
	for _, g := range lookModern(ctx, c, names) {
		found[g.Group] = g
	}
	others := func() []string {
		return slices.DeleteFunc(slices.Clone(names), func(name string) bool { _, ok := found[name]; return ok })
	}
	for _, g := range lookStreams(ctx, c, others()) {
		found[g.Group] = g
	}
	classic := others()
	var bad error
	if len(classic) > 0 {
		described, err := c.Admin.DescribeGroups(ctx, classic...)
		bad = problem.NoGroups(problem.ShardError(err))
		for _, name := range classic {
			g, ok := described[name]
			switch {
			case !ok && err == nil, ok && (g.State == "Dead" || errors.Is(g.Err, kerr.GroupIDNotFound)):
				bad = errors.Join(bad, missing(name))
			case ok && g.Err != nil:
				bad = errors.Join(bad, fmt.Errorf("group %q: %w", name, g.Err))
			case ok:
				found[name] = classicGroup(g)
			}
		}
	}
	var out []GroupInfo
	for _, name := range names {
		if g, ok := found[name]; ok {
			out = append(out, g)
		}
	}
	return out, bad
}

// GroupInfo describes one group.
func (c *Client) GroupInfo(ctx context.Context, name string) (GroupInfo, error) {
	found, err := c.GroupInfos(ctx, []string{name})
	if err != nil || len(found) == 0 {
		return GroupInfo{}, err
	}
	return found[0], nil
}

// lookModern describes those groups that are of the new generation. It has no errors: a broker before 4.0 does not know the request,
// and what is wrong otherwise is wrong with the old request too.
func lookModern(ctx context.Context, c *Client, names []string) (out []GroupInfo) {
	req := kmsg.NewPtrConsumerGroupDescribeRequest()
	req.Groups = names
	for _, shard := range c.RequestSharded(ctx, req) {
		if shard.Err != nil {
			continue
		}
		for _, g := range shard.Resp.(*kmsg.ConsumerGroupDescribeResponse).Groups {
			if g.ErrorCode == 0 {
				nameTopics(ctx, c, g)
				out = append(out, modernGroup(shard.Meta, g))
			}
		}
	}
	return out
}

// nameTopics gives the topics of g their names. A broker may send their ids alone, as it may in any message that has both.
func nameTopics(ctx context.Context, c *Client, g kmsg.ConsumerGroupDescribeResponseGroup) {
	names := map[kadm.TopicID]string{}
	for i := range g.Members {
		for _, a := range []*kmsg.Assignment{&g.Members[i].Assignment, &g.Members[i].TargetAssignment} {
			for j := range a.TopicPartitions {
				t := &a.TopicPartitions[j]
				if t.Topic == "" && len(names) == 0 {
					topics, _ := c.Admin.ListTopicsWithInternal(ctx) // without it the id stands for the name
					for _, about := range topics {
						names[about.ID] = about.Topic
					}
				}
				if t.Topic == "" {
					t.Topic = cmp.Or(names[t.TopicID], protocol.TopicID(t.TopicID).String())
				}
			}
		}
	}
}

func modernGroup(b kgo.BrokerMetadata, g kmsg.ConsumerGroupDescribeResponseGroup) GroupInfo {
	out := GroupInfo{
		Group: g.Group, Type: "consumer", State: g.State, Protocol: "consumer", Assignor: g.AssignorName, Epoch: &g.Epoch,
		Coordinator: b.NodeID, Address: addressOfBroker(b), Members: Members{},
	}
	for _, m := range g.Members {
		row := Member{
			Member: m.MemberID, Instance: display.OrEmpty(m.InstanceID), Client: m.ClientID, Host: m.ClientHost, Type: "consumer", Epoch: &m.MemberEpoch,
			Rack: display.OrEmpty(m.RackID), Subscribed: slices.Sorted(slices.Values(m.SubscribedTopics)), Regex: display.OrEmpty(m.SubscribedTopicRegex),
			Assigned: assignedBy(m.Assignment),
		}
		if m.MemberType == 0 {
			row.Type = "classic"
		}
		if target := assignedBy(m.TargetAssignment); FormatPartitions(target) != FormatPartitions(row.Assigned) {
			row.Target = target
		}
		out.Members = append(out.Members, row)
	}
	slices.SortFunc(out.Members, func(x, y Member) int {
		return cmp.Or(cmp.Compare(x.Instance, y.Instance), cmp.Compare(x.Member, y.Member))
	})
	return out
}

func assignedBy(a kmsg.Assignment) []TopicPartitions {
	set := kadm.TopicsSet{}
	for _, t := range a.TopicPartitions {
		set.Add(t.Topic, t.Partitions...)
	}
	return SortedPartitions(set)
}

func classicGroup(g kadm.DescribedGroup) GroupInfo {
	out := GroupInfo{
		Group: g.Group, Type: "classic", State: g.State, Protocol: g.ProtocolType, Assignor: g.Protocol,
		Coordinator: g.Coordinator.NodeID, Address: addressOfBroker(g.Coordinator), Members: Members{},
	}
	for _, m := range g.Members {
		row := Member{Member: m.MemberID, Instance: display.OrEmpty(m.InstanceID), Client: m.ClientID, Host: m.ClientHost, Type: "classic", Assigned: []TopicPartitions{}}
		if join, ok := m.Join.AsConsumer(); ok {
			row.Subscribed = slices.Sorted(slices.Values(join.Topics))
		}
		if got, ok := m.Assigned.AsConsumer(); ok {
			set := kadm.TopicsSet{}
			for _, t := range got.Topics {
				set.Add(t.Topic, t.Partitions...)
			}
			row.Assigned = SortedPartitions(set)
		}
		out.Members = append(out.Members, row)
	}
	return out
}

// SortedPartitions lists a set by topic and partition.
func SortedPartitions(set kadm.TopicsSet) []TopicPartitions {
	out := []TopicPartitions{}
	for _, t := range set.Sorted() {
		out = append(out, TopicPartitions{t.Topic, t.Partitions})
	}
	return out
}

func addressOfBroker(b kgo.BrokerMetadata) string { return fmt.Sprintf("%s:%d", b.Host, b.Port) }

// unknownGroup is the problem of a group nobody has, with the nearest name that exists.
func unknownGroup(ctx context.Context, c *Client, name string) error {
	p := &problem.Error{What: fmt.Sprintf("no group %q", name), Next: "troupe group list", Kind: problem.NotFound, Cause: kerr.GroupIDNotFound}
	if isPattern(name) {
		p.Next = patternHelp("group", name)
	} else if rows, err := c.ListGroups(ctx, nil, nil); err == nil {
		var names []string
		for _, r := range rows {
			if r.Group == name && r.Type == "share" {
				return &problem.Error{What: fmt.Sprintf("%q is a share group", name), Next: "troupe share describe " + name, Kind: problem.NotFound, Cause: kerr.GroupIDNotFound}
			}
			names = append(names, r.Group)
		}
		if near := display.Nearest(name, names); near != "" {
			p.Next = fmt.Sprintf("did you mean %q? 'troupe group list' shows all", near)
		}
	}
	return p
}

// busyGroup is the problem of moving the offsets of a group whose members would move them back.
func busyGroup(g GroupInfo) error {
	return &problem.Error{
		What: fmt.Sprintf("group %q is in use by %s (state %s)", g.Group, display.Count(len(g.Members), "member"), g.State),
		Why:  "the members would overwrite the new offsets",
		Next: "stop its consumers and try again; 'troupe group members " + g.Group + "' lists them",
	}
}
