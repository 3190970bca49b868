package replica

import (
	"slices"
	"strings"
	"testing"

	"github.com/troupe-broker/troupe/actors"
	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/partition/producer"
)

func TestTheReserveOfProducersIsClosedToAChurningClient(t *testing.T) {
	s := &machineStage{producers: producer.NewState(producer.Config{MaxProducers: 1, Reserve: 5})}
	s.machine = NewMachine(Partition{TopicName: "t"}, 0, s.producers)
	s.do([]string{"lead", "isr=1", "min=1"})
	denied := func(id string, churning bool) bool {
		p := s.produce(arguments{"pid": id}, protocol.Head{ReplyTo: actors.NewPID("n", "client")})
		p.Churning = churning
		s.machine.Step(s.now, p, &s.out)
		return strings.Contains(s.tell(), protocol.ThrottlingQuotaExceeded.Name())
	}
	// The last is a retry, which must be recognized.
	got := []bool{denied("1", true), denied("2", true), denied("3", false), denied("1", true)}
	if !slices.Equal(got, []bool{false, true, false, false}) || s.producers.Len() != 2 {
		t.Errorf("denied: %v; %d producers", got, s.producers.Len())
	}
}
