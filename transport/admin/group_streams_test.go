package admin

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// TestTasksAreShownAsWhatTheyRead: partitions that a topic does not have are those of another one that the task reads.
func TestTasksAreShownAsWhatTheyRead(t *testing.T) {
	active := []kmsg.TaskIDs{{SubtopologyID: "0", Partitions: []int32{0, 2}}, {SubtopologyID: "1", Partitions: []int32{1}}}
	g := kmsg.StreamsGroupDescribeResponseGroup{Group: "g", State: "Reconciling", Members: []kmsg.StreamsGroupDescribeResponseGroupMember{{
		MemberID:         "m",
		Assignment:       kmsg.StreamsAssignment{ActiveTasks: active[:1], StandbyTasks: []kmsg.TaskIDs{{SubtopologyID: "1", Partitions: []int32{0}}}},
		TargetAssignment: kmsg.StreamsAssignment{ActiveTasks: active},
	}}}
	read := map[string][]TopicPartitions{"0": {{"in", []int32{0, 1, 2}}, {"small", []int32{0}}}, "1": {{"again", []int32{0, 1}}}}
	m := streamsGroup(kgo.BrokerMetadata{}, g, read).Members[0]
	got := FormatPartitions(m.Assigned) + "; " + FormatPartitions(m.Standby) + "; " + FormatPartitions(m.Target)
	if got != "in:0,2 small:0; again:0; again:1 in:0,2 small:0" {
		t.Error(got)
	}
}
