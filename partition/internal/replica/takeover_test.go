package replica

import (
	"strings"
	"testing"
	"time"

	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/partition/producer"
)

func TestANewLeaderWaitsForTheFirstBatchesOfAnUnknownProducer(t *testing.T) {
	type step struct {
		at       time.Duration
		produce  string
		appended bool
	}
	for name, c := range map[string]struct {
		previous protocol.NodeID
		steps    []step
	}{
		"the first batch is late": {2, []step{
			{0, "seq=1", false}, {0, "seq=2", false}, {time.Second, "seq=1", false},
			{30 * time.Second, "seq=0", true}, {30 * time.Second, "seq=1", true},
		}},
		"the state has expired": {2, []step{
			{takeoverWait - 1, "seq=7", false}, {takeoverWait, "seq=8", false},
			{takeoverWait, "seq=7", true}, {takeoverWait, "seq=8", true},
		}},
		"the producer is old":         {2, []step{{0, "seq=50000000", true}}},
		"nobody else has led":         {protocol.NoNode, []step{{0, "seq=7", true}}},
		"the sequence wraps too soon": {protocol.NoNode, []step{{0, "seq=0 behind=yes", false}}},
	} {
		s := &machineStage{producers: producer.NewState(producer.Config{})}
		s.machine = NewMachine(Partition{TopicName: "t"}, 0, s.producers)
		s.machine.Follow(Follower{Leader: c.previous}, &protocol.LogConfig{}, Log{}, &s.out)
		s.do([]string{"lead", "isr=1"})
		s.do([]string{"settle"})
		for i, step := range c.steps {
			s.now.Mono = step.at
			said := s.do(strings.Fields("produce pid=7 " + step.produce))
			if refused := strings.Contains(said, "offset -1"); refused == step.appended {
				t.Errorf("%s, step %d: %s", name, i, said)
			}
			if step.appended {
				s.do([]string{"appended"})
			}
		}
	}
}
