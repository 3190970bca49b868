package tasks

import (
	"strings"
	"testing"

	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/group/internal/step"
)

// Native clients are not bound by what Kafka's protocol can say.
func TestAnIDThatNoRecordCanHoldIsRefused(t *testing.T) {
	long := strings.Repeat("m", protocol.StringMax+1)
	for what, change := range map[string]func(c *protocol.HeartbeatStreams){
		"no id":    func(c *protocol.HeartbeatStreams) { c.MemberID = "" },
		"id":       func(c *protocol.HeartbeatStreams) { c.MemberID = long },
		"rack":     func(c *protocol.HeartbeatStreams) { c.Rack = long },
		"endpoint": func(c *protocol.HeartbeatStreams) { c.Endpoint = &protocol.Endpoint{Host: long} },
		"tag":      func(c *protocol.HeartbeatStreams) { c.Tags, c.TagsSet = []protocol.ConfigEntry{{Value: long}}, true },
		"sink": func(c *protocol.HeartbeatStreams) {
			c.Topology.Subtopologies = []protocol.Subtopology{{Sinks: []string{long}}}
		},
		"setting": func(c *protocol.HeartbeatStreams) {
			c.Topology.Subtopologies = []protocol.Subtopology{{Repartitions: []protocol.InternalTopic{{Configs: []protocol.ConfigEntry{{Value: long}}}}}}
		},
		"topic": func(c *protocol.HeartbeatStreams) {
			c.Topology.Subtopologies = []protocol.Subtopology{{Changelogs: []protocol.InternalTopic{{Name: long}}}}
		},
	} {
		var out step.Out
		c := &protocol.HeartbeatStreams{Member: protocol.Member{GroupID: "g", MemberID: "m"}, Topology: &protocol.Topology{}}
		change(c)
		New("g", Config{}).Step(step.Now{}, c, &out)
		if f := out.Replies[0].Msg.(*protocol.StreamsHeartbeat).Fault; !strings.Contains(f.Reason, "ids must not exceed") || len(out.Records) > 0 {
			t.Errorf("%s: %+v, %d records", what, f, len(out.Records))
		}
	}
}

func TestWhoLeavesCanStopTheApplication(t *testing.T) {
	s := newSim(t, 1)
	s.topic("lines", 2)
	failed, other := s.join("A", ""), s.join("B", "")
	s.settle()
	s.beat(&protocol.HeartbeatStreams{Member: protocol.Member{MemberID: failed.id}, MemberEpoch: leaveEpoch, Shutdown: true})
	a := s.beat(&protocol.HeartbeatStreams{Member: protocol.Member{MemberID: other.id}, MemberEpoch: other.epoch, RebalanceTimeout: -1})
	if n := len(a.Statuses); n == 0 || a.Statuses[n-1].Code != protocol.ShutdownApplication {
		t.Errorf("the other member is told %+v", a.Statuses)
	}
}

func TestAnotherTopologyBeginsWithoutTasks(t *testing.T) {
	s := newSim(t, 1)
	s.topic("lines", 2)
	old := s.join("A", "i")
	s.settle()
	s.beat(&protocol.HeartbeatStreams{Member: protocol.Member{MemberID: old.id, InstanceID: "i"}, MemberEpoch: staticLeaveEpoch})
	smaller := &protocol.Topology{Subtopologies: []protocol.Subtopology{{ID: "0", Sources: []string{"lines"}}}}
	join := &protocol.HeartbeatStreams{Member: protocol.Member{MemberID: "new", InstanceID: "i"}, Process: "A", Topology: smaller, Owned: &protocol.Tasks{}}
	a := s.beat(join)
	if len(a.Tasks.Active) > 0 {
		t.Errorf("at first it is given %v", a.Tasks.Active)
	}
	s.tick(s.mono + config.AssignmentInterval)
	a = s.beat(&protocol.HeartbeatStreams{Member: join.Member, MemberEpoch: a.MemberEpoch, Owned: a.Tasks})
	if a.Tasks == nil || len(a.Tasks.Active) != 1 || a.Tasks.Active[0].Subtopology != "0" {
		t.Errorf("then it is given %v", a.Tasks)
	}
	s.checkLog()
}

// Else a heartbeat is answered with 5,000 times the partitions of a topic.
func TestATopicThatIsNamedOftenIsReadOnce(t *testing.T) {
	twice := protocol.Subtopology{ID: "0", Sources: []string{"t", "t"}, Repartitions: []protocol.InternalTopic{{Name: "t"}}}
	if got := topicsRead(&protocol.Topology{Subtopologies: []protocol.Subtopology{twice, twice}}, "0"); len(got) != 1 {
		t.Errorf("it reads %v", got)
	}
}

func TestWhatIsEmptyHasItsWeight(t *testing.T) {
	const n = 1000
	of := func(s protocol.Subtopology) *protocol.Topology {
		return &protocol.Topology{Subtopologies: []protocol.Subtopology{s}}
	}
	for name, c := range map[string]*protocol.HeartbeatStreams{
		"tags":     {Tags: make([]protocol.ConfigEntry, n), TagsSet: true},
		"settings": {Topology: of(protocol.Subtopology{Changelogs: []protocol.InternalTopic{{Configs: make([]protocol.ConfigEntry, n)}}})},
		"joins":    {Topology: of(protocol.Subtopology{Copartitioned: make([]protocol.Copartition, n)})},
	} {
		if got := New("g", config).Adds(c); got < 32*n {
			t.Errorf("%d %s weigh %d bytes", n, name, got)
		}
	}
}
