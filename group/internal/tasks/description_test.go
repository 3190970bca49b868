package tasks

import (
	"testing"
	"time"

	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/group/internal/step"
)

// asked has a member heartbeat, or join with a topology, and checks whether it is asked for a description.
func (s *sim) asked(why, id string, joins *protocol.Topology, want bool) {
	s.t.Helper()
	c := &protocol.HeartbeatStreams{Member: protocol.Member{MemberID: id}, Topology: joins, RebalanceTimeout: time.Minute, Describes: id != "old"}
	if joins == nil {
		c.MemberEpoch = s.g.members[id].epoch
	}
	if a := s.beat(c); a.Failed() || a.Describe != want {
		s.t.Errorf("%s: %s is asked: %v, %+v", why, id, a.Describe, a.Fault)
	}
}

func (s *sim) says(id string, epoch int32, d protocol.Description, want protocol.Code) {
	s.t.Helper()
	var out step.Out
	s.g.Step(s.now(), &protocol.UpdateDescription{GroupID: "g", MemberID: id, TopologyEpoch: epoch, Description: d}, &out)
	if f := out.Replies[0].Msg.(*protocol.DescriptionUpdated).Fault; f.Code != want || len(out.Records) > 0 {
		s.t.Errorf("%s describes epoch %d: %+v and %d records, want %s", id, epoch, f, len(out.Records), want.Name())
	}
}

// shows checks the name of the first step that the group is described with; empty for no description.
func (s *sim) shows(why, want string) {
	s.t.Helper()
	got := ""
	if d := s.g.describe(&protocol.DescribeStreams{}).Description; d != nil {
		got = d.Steps()[0].Name
	}
	if got != want {
		s.t.Errorf("%s: the description is %q, not %q", why, got, want)
	}
}

func oneStep(name string, kind protocol.StepKind) protocol.Description {
	return protocol.Description{Parts: []protocol.DescribedPart{{ID: "0", Steps: []protocol.DescribedStep{{Name: name, Kind: kind}}}}}
}

func TestADescriptionIsAskedForWhenNoMemberHasGivenOne(t *testing.T) {
	s := newSim(t, 1)
	leaves := func(ids ...string) {
		for _, id := range ids {
			s.beat(&protocol.HeartbeatStreams{Member: protocol.Member{MemberID: id}, MemberEpoch: leaveEpoch})
		}
	}
	s.asked("it cannot", "old", words(), false)
	s.asked("the first who can", "a", words(), true)
	s.asked("a has time", "b", words(), false)
	s.mono += askPause
	s.asked("a did not answer", "b", nil, true)
	leaves("b")
	s.asked("b never will", "a", nil, true)
	s.says("a", 0, oneStep("first", protocol.SourceStep), protocol.None)
	s.mono += askPause
	s.asked("there is one", "c", words(), false)
	leaves("a")
	s.shows("its author has left", "first")
	s.asked("its author has left", "c", nil, true)
	s.says("c", 0, oneStep("second", protocol.SourceStep), protocol.None)
	s.shows("replaced", "second")

	s.restart(s.log)
	s.shows("a new coordinator", "")
	s.asked("a new coordinator", "c", nil, true)
	s.says("c", 0, oneStep("third", protocol.SourceStep), protocol.None)

	leaves("old")
	other := words()
	other.Subtopologies[0].Sources = []string{"pages"}
	s.asked("another topology of the same epoch", "c", other, true)
	s.shows("another topology", "")
	s.says("c", 0, oneStep("fourth", protocol.SourceStep), protocol.None)
	leaves("c")
	s.shows("an empty group", "fourth")
	s.finish(&step.Out{Records: s.g.Tombstone()})
	if s.shows("a deleted group", ""); s.g.Weight() != 0 {
		t.Errorf("a deleted group weighs %d bytes", s.g.Weight())
	}
}

func TestWhichDescriptionsAreRefused(t *testing.T) {
	s, good, newer := newSim(t, 1), oneStep("good", protocol.SinkStep), words()
	s.says("a", 0, good, protocol.GroupIDNotFound)
	newer.Epoch = 1
	s.asked("the first", "a", newer, true)
	s.mono += askPause
	s.asked("it is behind", "behind", words(), false)
	s.says("nobody", 1, good, protocol.UnknownMemberID)
	s.says("behind", 1, good, protocol.InvalidRequest)
	s.says("a", 0, good, protocol.InvalidRequest)
	s.says("a", 1, oneStep("odd", 0), protocol.InvalidRequest)
	s.says("a", 1, oneStep("odd", 4), protocol.InvalidRequest)
	sink := good.Parts[0].Steps[0]
	s.says("a", 1, protocol.Description{Globals: []protocol.GlobalStore{{Source: sink, Processor: sink}}}, protocol.InvalidRequest)
	good.Parts[0].Steps[0].Next = make([]string, descriptionMax/nameSize) // no text at all
	s.says("a", 1, good, protocol.StreamsTopologyDescriptionUpdateFailed)
	s.shows("all were refused", "")
	s.asked("it would be too large again", "a", nil, false)
}
