package cli

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/streams/reset"
)

const streamsHelp = `See applications of Kafka Streams and of troupe's library for Go, and have them begin anew.

A streams group (KIP-1071) tells its topology and its tasks. A classic group tells only what its members
read: its internal topics are known by their names, APPLICATION-...-changelog and -repartition.`

func (a *app) streams() *cobra.Command {
	c := noun("streams", "See stream processors and their topologies, and reset them", a.streamsList(), a.streamsDescribe(), a.streamsTopology(), a.streamsReset())
	c.Long = streamsHelp
	return c
}

// assignsTasks reports whether what the members of a classic group go by is the assignor of Kafka Streams (StreamsPartitionAssignor), or one of actors/streams/instance.
func assignsTasks(assignor string) bool {
	return assignor == "stream" || strings.HasPrefix(assignor, "troupe-streams")
}

// application is a stream processor as far as its group and the names of topics tell.
type application struct {
	groupInfo
	Internal []internalTopic `json:"internal_topics" doc:"those that exist"`
}

type internalTopic struct {
	Topic      string `json:"topic"`
	Partitions int    `json:"partitions"`
}

// parts are the subtopologies that the group knows of: none if it is a classic one.
func (g groupInfo) parts() []kmsg.StreamsGroupDescribeResponseGroupTopologySubtopology {
	if g.streams == nil || g.streams.Topology == nil {
		return nil
	}
	return g.streams.Topology.Subtopologies
}

// surroundings are what else there is in a cluster. It takes all groups to tell whose a topic is.
type surroundings struct {
	groups groupRows
	topics kadm.TopicDetails
	owners map[string]string // by topic, as its name has it
}

func lookAround(ctx context.Context, c *client) (s surroundings, err error) {
	if s.groups, err = listGroups(ctx, c, nil, nil); err != nil {
		return s, err
	}
	if s.topics, err = c.admin.ListTopics(ctx); err != nil {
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
func (s surroundings) application(g groupInfo) application {
	told, input := map[string]bool{}, map[string]bool{}
	for _, p := range g.parts() {
		for _, t := range slices.Concat(p.StateChangelogTopics, p.RepartitionSourceTopics) {
			told[t.Topic] = true
		}
		for _, topic := range p.SourceTopics {
			input[topic] = true
		}
	}
	out := application{groupInfo: g, Internal: []internalTopic{}}
	for _, t := range s.topics.Sorted() {
		if told[t.Topic] && !input[t.Topic] || len(g.parts()) == 0 && s.owners[t.Topic] == g.Group {
			out.Internal = append(out.Internal, internalTopic{t.Topic, len(t.Partitions)})
		}
	}
	return out
}

// streaming reports whether the group is that of a stream processor. Of a classic one that has no members only its topics can tell.
func (p application) streaming() bool {
	return p.Type == "streams" || assignsTasks(p.Assignor) || p.idle() && len(p.Internal) > 0
}

func (p application) owns(topic string) bool {
	return slices.ContainsFunc(p.Internal, func(t internalTopic) bool { return t.Topic == topic })
}

// repartitions reports whether the group has a repartition topic of that name in its topology, be it there or deleted.
func (g groupInfo) repartitions(topic string) bool {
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
func lookApplication(ctx context.Context, c *client, name string) (application, error) {
	g, err := lookGroup(ctx, c, name)
	if err != nil {
		return application{}, err
	}
	around, err := lookAround(ctx, c)
	return around.application(g), err
}

type applications []application

func (rows applications) table() [][]string {
	out := [][]string{{"APPLICATION", "TYPE", "STATE", "MEMBERS", "INTERNAL TOPICS"}}
	for _, r := range rows {
		out = append(out, []string{r.Group, r.Type, r.State, decimal(len(r.Members)), decimal(len(r.Internal))})
	}
	return out
}

func (a *app) streamsList() *cobra.Command {
	cmd := &cobra.Command{
		Use: "list [REGEX...]", Aliases: []string{"ls"}, Short: "List applications", ValidArgsFunction: a.completeGroups,
		Long: "List applications: all of them, or those whose whole name one of the expressions matches.\nOne with a classic group and without internal topics is seen only while it runs.",
	}
	return prints(a, cmd, func(ctx context.Context, args []string) (applications, error) {
		match, err := matcher(args)
		if err != nil {
			return nil, err
		}
		return withClient(a, ctx, func(ctx context.Context, c *client) (applications, error) {
			return listApplications(ctx, c, match)
		})
	})
}

// listApplications returns the Streams applications whose names match.
func listApplications(ctx context.Context, c *client, match func(name string) bool) (applications, error) {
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
	rows := applications{}
	if len(names) == 0 {
		return rows, nil
	}
	groups, err := lookGroups(ctx, c, names)
	for _, g := range groups {
		if p := around.application(g); p.streaming() {
			rows = append(rows, p)
		}
	}
	return rows, err
}

// taskRow is one copy of a task of a streams group.
type taskRow struct {
	Part      string `json:"subtopology"`
	Partition int32  `json:"partition"`
	Role      string `json:"role" doc:"active, standby or warm-up"`
	Member    string `json:"member"`
	Process   string `json:"process" doc:"the instance, of which the member is a thread"`
	Endpoint  string `json:"endpoint,omitempty" doc:"where the instance answers queries"`
}

func tasksOf(g groupInfo) []taskRow {
	rows := []taskRow{}
	if g.streams == nil {
		return rows
	}
	for _, m := range g.streams.Members {
		row := taskRow{Member: m.MemberID, Process: m.ProcessID}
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
	slices.SortFunc(rows, func(x, y taskRow) int {
		return cmp.Or(compareNumbered(x.Part, y.Part), cmp.Compare(x.Partition, y.Partition), cmp.Compare(x.Role, y.Role), cmp.Compare(x.Member, y.Member))
	})
	return rows
}

// compareNumbered has 9 before 10.
func compareNumbered(x, y string) int { return cmp.Or(cmp.Compare(len(x), len(y)), cmp.Compare(x, y)) }

// applicationView is what streams describe prints.
type applicationView struct {
	application
	Tasks   []taskRow `json:"tasks" doc:"empty for a classic group"`
	Offsets positions `json:"offsets"`
}

func (v applicationView) table() [][]string {
	tasks, topics := [][]string{{"TASK", "ROLE", "MEMBER", "PROCESS", "ENDPOINT"}}, [][]string{{"INTERNAL TOPIC", "PARTITIONS"}}
	for _, t := range v.Tasks {
		tasks = append(tasks, []string{t.Part + "_" + decimal(t.Partition), t.Role, t.Member, t.Process, orDash(t.Endpoint)})
	}
	for _, t := range v.Internal {
		topics = append(topics, []string{t.Topic, decimal(t.Partitions)})
	}
	out := v.groupInfo.table()
	for _, section := range [][][]string{v.Members.table(), tasks, topics, v.Offsets.table()} {
		if len(section) > 1 {
			out = append(append(out, nil), section...)
		}
	}
	return out
}

func (a *app) streamsDescribe() *cobra.Command {
	cmd := &cobra.Command{
		Use: "describe APPLICATION", Short: "Show members, tasks, internal topics and lag of an application",
		Args: argCount(1, 1, "the name of one application"), ValidArgsFunction: a.completeGroups,
	}
	return prints(a, cmd, func(ctx context.Context, names []string) (applicationView, error) {
		return withClient(a, ctx, func(ctx context.Context, c *client) (applicationView, error) {
			return describeApplication(ctx, c, names[0])
		})
	})
}

// describeApplication returns members, tasks, internal topics and lag of a Streams application.
func describeApplication(ctx context.Context, c *client, name string) (applicationView, error) {
	p, err := lookApplication(ctx, c, name)
	if err != nil {
		return applicationView{}, err
	}
	at, err := groupPositions(ctx, c, []groupInfo{p.groupInfo})
	if err == nil {
		markAges(ctx, c, c.config.Now(), at...)
	}
	return applicationView{p, tasksOf(p.groupInfo), at[0]}, err
}
