package main

import (
	"fmt"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// thread is a member of a streams group that does nothing: the tools come without Kafka Streams.
type thread struct {
	*tools
	client *kgo.Client
	beat   *kmsg.StreamsGroupHeartbeatRequest
}

// joinStreams returns when the member has the tasks of an application with one store.
func joinStreams(j *tools, client *kgo.Client, group, topic string) (*thread, error) {
	t := &thread{j, client, kmsg.NewPtrStreamsGroupHeartbeatRequest()}
	t.beat.Group, t.beat.MemberID, t.beat.ProcessID, t.beat.RebalanceTimeoutMillis = group, "thread-1", kmsg.StringPtr("process-1"), 60_000
	t.beat.ActiveTasks, t.beat.StandbyTasks, t.beat.WarmupTasks = []kmsg.TaskIDs{}, []kmsg.TaskIDs{}, []kmsg.TaskIDs{}
	t.beat.Topology = &kmsg.StreamsGroupHeartbeatRequestTopology{Subtopologies: []kmsg.StreamsGroupHeartbeatRequestTopologySubtopology{{
		SubtopologyID: "0", SourceTopics: []string{topic}, StateChangelogTopics: []kmsg.TopicInfo{{Topic: group + "-store-changelog"}},
	}}}
	for end := time.Now().Add(toolTimeout); len(t.beat.ActiveTasks) == 0; time.Sleep(200 * time.Millisecond) {
		if err := t.heartbeat(); err != nil && !kerr.IsRetriable(err) || time.Now().After(end) {
			return nil, fmt.Errorf("the member of %s has no tasks: %v", group, err)
		}
	}
	return t, nil
}

func (t *thread) heartbeat() error {
	at := kadm.NewClient(t.client).FindGroupCoordinators(t.ctx, t.beat.Group)[t.beat.Group]
	if at.Err != nil {
		return at.Err
	}
	resp, err := t.beat.RequestWith(t.ctx, t.client.Broker(int(at.NodeID)))
	if err == nil {
		err = kerr.ErrorForCode(resp.ErrorCode)
	}
	if err != nil {
		return err
	}
	if t.beat.MemberEpoch, t.beat.Topology, t.beat.RebalanceTimeoutMillis = resp.MemberEpoch, nil, -1; resp.ActiveTasks != nil {
		t.beat.ActiveTasks = resp.ActiveTasks
	}
	return nil
}

// leaveAt leaves the group with an offset: the tool moves only those that there are.
func (t *thread) leaveAt(topic string, offset int64) error {
	t.beat.MemberEpoch = -1
	if err := t.heartbeat(); err != nil {
		return err
	}
	offsets := kadm.Offsets{}
	offsets.AddOffset(topic, 0, offset, -1)
	return kadm.NewClient(t.client).CommitAllOffsets(t.ctx, t.beat.Group, offsets)
}

func streamsGroupCommand(j *tools) error {
	const class, group, topic = "streams.StreamsGroupCommand", "flow", "flow-in"
	if err := j.create(topic, 1); err != nil {
		return err
	}
	if err := j.produce(topic, numbered(10)...); err != nil {
		return err
	}
	client, err := kgo.NewClient(kgo.SeedBrokers(j.target.plain...))
	if err != nil {
		return err
	}
	defer client.Close()
	member, err := joinStreams(j, client, group, topic)
	if err != nil {
		return err
	}
	for _, s := range []struct {
		before      func() error
		wants, args []string
	}{
		{member.heartbeat, []string{group, "Stable"}, []string{"--list", "--state"}},
		{member.heartbeat, []string{"thread-1", "process-1", "ACTIVE: 0:[0]"}, []string{"--describe", "--group", group, "--members", "--verbose"}},
		{func() error { return member.leaveAt(topic, 10) }, []string{topic}, []string{"--reset-offsets", "--group", group, "--input-topic", topic, "--to-offset", "4", "--execute"}},
		{nil, []string{"Empty"}, []string{"--describe", "--group", group, "--state"}},
		{nil, []string{"Request succeeded", "Successful"}, []string{"--delete-offsets", "--group", group, "--input-topic", topic}},
		{nil, []string{"successful"}, []string{"--delete", "--group", group, "--delete-all-internal-topics"}},
	} {
		if s.before != nil {
			err = s.before()
		}
		if err == nil {
			err = j.see(s.wants, class, s.args...)
		}
		if err != nil {
			return err
		}
	}
	return topicsAre(j, group, topic)
}

// streamsResetter takes any group for that of an application.
func streamsResetter(j *tools) error {
	const group, topic = "anew", "anew-in"
	for _, name := range []string{topic, group + "-store-changelog"} {
		if err := j.create(name, 1); err != nil {
			return err
		}
	}
	if err := j.produce(topic, numbered(10)...); err != nil {
		return err
	}
	if err := committed(j, "classic", topic, group, 10); err != nil {
		return err
	}
	if err := j.see([]string{"Done."}, "StreamsResetter", "--application-id", group, "--input-topics", topic, "--shift-by", "-7"); err != nil {
		return err
	}
	if err := j.see([]string{"3               10              7"}, "consumer.group.ConsumerGroupCommand", "--describe", "--group", group); err != nil {
		return err
	}
	return topicsAre(j, group, topic)
}

// topicsAre checks that one topic is left of those that begin with the name of an application.
func topicsAre(j *tools, application, left string) error {
	out, err := j.broker("TopicCommand", "--list", "--topic", application+"-.*")
	if err == nil && strings.TrimSpace(out) != left {
		err = fmt.Errorf("the topics of %s are %q, not %s alone", application, strings.Fields(out), left)
	}
	return err
}
