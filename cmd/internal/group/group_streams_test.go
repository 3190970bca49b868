package group

import (
	"strings"
	"testing"

	"github.com/troupe-broker/troupe/transport/admin"
)

func TestMembersTableShowsStandbyAndTargetPartitions(t *testing.T) {
	active := []admin.TopicPartitions{{Topic: "in", Partitions: []int32{0, 2}}, {Topic: "small", Partitions: []int32{0}}}
	lines := memberRowsTable(admin.Members{{
		Type: "streams", Assigned: active, Standby: []admin.TopicPartitions{{Topic: "again", Partitions: []int32{0}}},
		Target: append([]admin.TopicPartitions{{Topic: "again", Partitions: []int32{1}}}, active...),
	}})
	if got := strings.Join(lines[1], " "); !strings.HasSuffix(got, "streams in:0,2 small:0 standby again:0 -> again:1 in:0,2 small:0") {
		t.Error(got)
	}
}
