package controller

import (
	"fmt"
	"testing"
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
