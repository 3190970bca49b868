package controller

import (
	"slices"
	"testing"

	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/actors/record"
	"github.com/troupe-broker/troupe/cluster/image"
)

func TestMigrationOutlivesSnapshots(t *testing.T) {
	img, now := joined(t)
	now.Rand = func() uint64 { return 1 }
	apply := func(records ...image.Record) bool {
		img, _ = img.Apply(img.MetadataOffset+1, records)
		return len(records) > 0
	}
	id := protocol.TopicID{1}
	reserve := func() bool { return apply(Decide(img, now, &protocol.ReserveProducerIDs{}).Records...) }
	truncate := func(epoch protocol.LeaderEpoch, end int64) bool {
		ends := []protocol.MirrorEnd{{LeaderEpoch: epoch, End: end}}
		return apply(Decide(img, now, &protocol.TruncateMirror{Topic: id, Ends: ends}).Records...)
	}
	apply(&image.TopicCreated{Name: "t", ID: id},
		&image.PartitionAdded{Topic: id, Leader: 1, Replicas: []protocol.NodeID{1}},
		&image.ConfigChanged{Resource: protocol.ResourceTopic, Name: "t", Key: record.MirrorSource, Value: "s"})
	got := []bool{reserve(), reserve(), truncate(0, 5), truncate(0, 1), truncate(1, 9), truncate(2, 7)}
	if !slices.Equal(got, []bool{true, false, true, false, true, true}) {
		t.Errorf("changed: %v", got)
	}
	restored, _ := image.Empty().Apply(img.MetadataOffset, slices.Collect(img.Records))
	topic, _ := restored.Topic("t")
	p, _ := topic.Partition(0)
	want := []protocol.Truncation{{LeaderEpoch: 1, End: 5}, {LeaderEpoch: 3, End: 7}}
	if !slices.Equal(p.Truncations(), want) || restored.Hash() != img.Hash() || restored.Sizes() != img.Sizes() {
		t.Errorf("restored %v and the floor %d", p.Truncations(), restored.ProducerIDFloor)
	}
}
