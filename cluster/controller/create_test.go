package controller

import (
	"fmt"
	"testing"

	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/cluster/image"
)

// Two of five are live, and replicas must wait for others.
func TestLiveBrokersGetReplicasBeforeFencedOnes(t *testing.T) {
	s := newStage(t)
	for id := range 5 {
		s.run(fmt.Sprintf("join %d member=%[1]d", id+1))
	}
	s.run("fence 3,4,5")
	s.out.Reset()
	s.run("create t partitions=50 rf=3")
	topic, ok := s.img.Topic("t")
	if !ok {
		t.Fatal(s.out.String())
	}
	for number, p := range topic.EachPartition {
		if len(p.Replicas) != 3 || len(p.ISR) != 2 {
			t.Errorf("partition %d is on %v, in sync are %v", number, p.Replicas, p.ISR)
		}
	}
}

// A leader of the release before would take records of another cluster for those of a producer, and give them offsets of its own.
func TestMirrorsWaitForTheLevel(t *testing.T) {
	img, now := joined(t)
	create := &protocol.CreateTopics{Topics: []protocol.NewTopic{{Name: "t", Partitions: 1, ReplicationFactor: 1, Configs: []protocol.ConfigEntry{{Key: "mirror.source", Value: "a/t"}}}}}
	for level, want := range map[int16]protocol.Code{image.LevelFirst: protocol.UnsupportedVersion, image.LevelMirrors: protocol.None} {
		img, _ := img.Apply(3, []image.Record{&image.FeatureLevelSet{Name: image.LevelFeature, Level: level}})
		d := Decide(img, now, create)
		if f := d.Answer.(*protocol.TopicsCreated).Topics[0].Fault; f.Code != want {
			t.Errorf("level %d: %+v, want %s", level, f, want.Name())
		}
	}
}
