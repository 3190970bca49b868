package admin

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/streams/reset"
)

// assignsTasks reports whether what the members of a classic group go by is the assignor of Kafka Streams (StreamsPartitionAssignor), or one of actors/streams/instance.
func assignsTasks(assignor string) bool {
	return assignor == "stream" || strings.HasPrefix(assignor, "troupe-streams")
}

// Application is a stream processor as far as its group and the names of topics tell.
type Application struct {
	GroupInfo
	Internal []InternalTopic `json:"internal_topics" doc:"those that exist"`
}

type InternalTopic struct {
	Topic      string `json:"topic"`
	Partitions int    `json:"partitions"`
}

// parts are the subtopologies that the group knows of: none if it is a classic one.
func (g GroupInfo) parts() []kmsg.StreamsGroupDescribeResponseGroupTopologySubtopology {
	if g.streams == nil || g.streams.Topology == nil {
		return nil
	}
	return g.streams.Topology.Subtopologies
}

// surroundings are what else there is in a cluster. It takes all groups to tell whose a topic is.
type surroundings struct {
	groups Groups
	topics kadm.TopicDetails
	owners map[string]string // by topic, as its name has it
}

func lookAround(ctx context.Context, c *Client) (s surroundings, err error) {
	if s.groups, err = c.ListGroups(ctx, nil, nil); err != nil {
		return s, err
	}
	if s.topics, err = c.Admin.ListTopics(ctx); err != nil {
		return s, err
	}
	var names []string
	for _, g := range s.groups {
		names = append(names, g.Group)
	}
	s.owners = map[string]string{}
	for topic := range s.topics {
		s.owners[topic] = reset.Owner(topic, names)
	}
	return s, nil
}

// application finds the internal topics of a group. Kafka Streams may take the topic of a table for its changelog: that is somebody's input, whatever it is called.
func (s surroundings) application(g GroupInfo) Application {
	told, input := map[string]bool{}, map[string]bool{}
	for _, p := range g.parts() {
		for _, t := range slices.Concat(p.StateChangelogTopics, p.RepartitionSourceTopics) {
			told[t.Topic] = true
		}
		for _, topic := range p.SourceTopics {
			input[topic] = true
		}
	}
	out := Application{GroupInfo: g, Internal: []InternalTopic{}}
	for _, t := range s.topics.Sorted() {
		if told[t.Topic] && !input[t.Topic] || len(g.parts()) == 0 && s.owners[t.Topic] == g.Group {
			out.Internal = append(out.Internal, InternalTopic{t.Topic, len(t.Partitions)})
		}
	}
	return out
}

// streaming reports whether the group is that of a stream processor. Of a classic one that has no members only its topics can tell.
func (p Application) streaming() bool {
	return p.Type == "streams" || assignsTasks(p.Assignor) || p.Idle() && len(p.Internal) > 0
}

func (p Application) owns(topic string) bool {
	return slices.ContainsFunc(p.Internal, func(t InternalTopic) bool { return t.Topic == topic })
}

// repartitions reports whether the group has a repartition topic of that name in its topology, be it there or deleted.
func (g GroupInfo) repartitions(topic string) bool {
	for _, p := range g.parts() {
		for _, t := range p.RepartitionSourceTopics {
			if t.Topic == topic {
				return true
			}
		}
	}
	return false
}

// lookApplication takes any group for an application: a classic one without stores that does not run cannot be told from others.
func lookApplication(ctx context.Context, c *Client, name string) (Application, error) {
	g, err := c.GroupInfo(ctx, name)
	if err != nil {
		return Application{}, err
	}
	around, err := lookAround(ctx, c)
	return around.application(g), err
}

type Applications []Application

// ListApplications returns the Streams applications whose names match.
func (c *Client) ListApplications(ctx context.Context, match func(name string) bool) (Applications, error) {
	around, err := lookAround(ctx, c)
	if err != nil {
		return nil, err
	}
	var names []string
	for _, g := range around.groups {
		if match(g.Group) && g.Type != "share" && g.Type != "consumer" {
			names = append(names, g.Group)
		}
	}
	rows := Applications{}
	if len(names) == 0 {
		return rows, nil
	}
	groups, err := c.GroupInfos(ctx, names)
	for _, g := range groups {
		if p := around.application(g); p.streaming() {
			rows = append(rows, p)
		}
	}
	return rows, err
}

// StreamsTask is one copy of a task of a streams group.
type StreamsTask struct {
	Part      string `json:"subtopology"`
	Partition int32  `json:"partition"`
	Role      string `json:"role" doc:"active, standby or warm-up"`
	Member    string `json:"member"`
	Process   string `json:"process" doc:"the instance, of which the member is a thread"`
	Endpoint  string `json:"endpoint,omitempty" doc:"where the instance answers queries"`
}

func tasksOf(g GroupInfo) []StreamsTask {
	rows := []StreamsTask{}
	if g.streams == nil {
		return rows
	}
	for _, m := range g.streams.Members {
		row := StreamsTask{Member: m.MemberID, Process: m.ProcessID}
		if at := m.UserEndpoint; at != nil {
			row.Endpoint = fmt.Sprintf("%s:%d", at.Host, at.Port)
		}
		for role, tasks := range map[string][]kmsg.TaskIDs{"active": m.Assignment.ActiveTasks, "standby": m.Assignment.StandbyTasks, "warm-up": m.Assignment.WarmupTasks} {
			for _, t := range tasks {
				for _, row.Partition = range t.Partitions {
					row.Part, row.Role = t.SubtopologyID, role
					rows = append(rows, row)
				}
			}
		}
	}
	slices.SortFunc(rows, func(x, y StreamsTask) int {
		return cmp.Or(compareNumbered(x.Part, y.Part), cmp.Compare(x.Partition, y.Partition), cmp.Compare(x.Role, y.Role), cmp.Compare(x.Member, y.Member))
	})
	return rows
}

// compareNumbered has 9 before 10.
func compareNumbered(x, y string) int { return cmp.Or(cmp.Compare(len(x), len(y)), cmp.Compare(x, y)) }

// ApplicationDescription is what streams describe prints.
type ApplicationDescription struct {
	Application
	Tasks   []StreamsTask `json:"tasks" doc:"empty for a classic group"`
	Offsets Positions     `json:"offsets"`
}

// DescribeApplication returns members, tasks, internal topics and lag of a Streams application.
func (c *Client) DescribeApplication(ctx context.Context, name string) (ApplicationDescription, error) {
	p, err := lookApplication(ctx, c, name)
	if err != nil {
		return ApplicationDescription{}, err
	}
	at, err := c.GroupPositions(ctx, []GroupInfo{p.GroupInfo})
	if err == nil {
		c.MeasureAges(ctx, c.config.Now(), at...)
	}
	return ApplicationDescription{p, tasksOf(p.GroupInfo), at[0]}, err
}
