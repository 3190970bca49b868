package store

import (
	"strings"
	"testing"

	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/cluster"
	"github.com/troupe-broker/troupe/cluster/image"
)

func TestAnUnusableTopicIsRefusedWithTheFix(t *testing.T) {
	img, id, replicas := image.Empty(), protocol.TopicID{1}, []protocol.NodeID{1}
	for i, step := range []struct {
		record image.Record
		fix    string
	}{
		{&image.BrokerRegistered{Node: 1}, ""},
		{&image.TopicCreated{Name: protocol.SchemasTopic, ID: id}, "exactly one"},
		{&image.PartitionAdded{Topic: id, Leader: 1, Replicas: replicas}, "--set cleanup.policy=compact"},
		{&image.PartitionAdded{Topic: id, Partition: 1, Leader: 1, Replicas: replicas}, "troupe topic delete"},
	} {
		img, _ = img.Apply(int64(i), []image.Record{step.record})
		_, f := locate(img, cluster.NewImages().Broker(), 1)
		if f.Failed() != (step.fix != "") || !strings.Contains(f.Reason, step.fix) {
			t.Errorf("after %+v: %+v, want %q", step.record, f, step.fix)
		}
	}
}
