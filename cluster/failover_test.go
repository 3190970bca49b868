package cluster

import (
	"log/slog"
	"slices"
	"testing"
	"time"

	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/cluster/image"
)

// In no image does a broker lead that is fenced, while another is in sync: neither when a follower of raft is lost nor when the controller is.
func TestOthersLeadWhatALostBrokerLed(t *testing.T) {
	v := threeVoters(t)
	first := v.replicated(3)
	lost := v.nodes[int(first.id)%3]
	for _, n := range []*voter{lost, first} {
		n.proc.Kill()
		second := v.leader(n)
		v.until("led by others", func() bool { return v.ledWithout(second, n.id) })
		v.boot(n)
		v.until("ready again", func() bool { return n.ready })
	}
}

// A new controller that has heard of nobody lets everybody keep a place, and takes it from the lost when it has.
func TestTheLostLeaveWhenOthersAreHeardOf(t *testing.T) {
	v := threeVoters(t)
	first := v.replicated(2)
	first.proc.Kill()
	for _, n := range v.nodes {
		if n != first {
			n.system.Send(n.pid, &LinkChanged{Node: first.id, Member: memberOf(first.id), Gone: true})
		}
	}
	second := v.leader(first)
	v.until("out of all sets", func() bool {
		topic, _ := second.images.Load().Topic("t")
		for _, p := range topic.EachPartition {
			if slices.Contains(p.ISR, first.id) {
				return false
			}
		}
		return true
	})
}

func TestAHeartbeatIsNewsAfterSilence(t *testing.T) {
	s := &sessions{interval: time.Second, of: map[protocol.NodeID]*session{}, gone: map[protocol.NodeID]bool{}}
	for i, at := range []struct {
		now  time.Duration
		gone bool
		news bool
	}{{1, false, true}, {2, false, false}, {4, false, false}, {7, false, true}, {8, true, true}, {9, false, false}} {
		s.gone[2] = at.gone
		if news := s.heartbeat(at.now*time.Second, &protocol.BrokerHeartbeat{Node: 2}); news != at.news {
			t.Errorf("heartbeat %d: news is %v", i, news)
		}
	}
}

// A machine that falls silent is given a session from its last word on, also if that was the controller's and others had to elect one first.
func TestASilentControllerHasOneSession(t *testing.T) {
	v := threeVoters(t)
	lost := v.replicated(3)
	lost.cut = true
	since := v.w.Now()
	next := v.leader(lost)
	v.until("led by others", func() bool { return v.ledWithout(next, lost.id) })
	if after := v.w.Now() - since; after < 2400*time.Millisecond || after > 2800*time.Millisecond {
		t.Errorf("fenced after %v", after)
	}
}

// A controller that stood still itself, with its machine, does not take that for the silence of others.
func TestNobodyIsSilentWhileTheControllerStandsStill(t *testing.T) {
	s := &sessions{interval: time.Second, timeout: 3 * time.Second, of: map[protocol.NodeID]*session{2: {heard: time.Second}}}
	img, _ := image.Empty().Apply(1, []image.Record{&image.BrokerRegistered{Node: 2, Epoch: 1}, &image.BrokerChanged{Node: 2, Epoch: 1}})
	for _, at := range []struct {
		now    time.Duration
		fenced bool
	}{{1, false}, {2, false}, {60, false}, {61, false}, {62, true}} {
		s.turn(at.now * time.Second)
		if records := s.verdicts(at.now*time.Second, img, 1, slog.New(slog.DiscardHandler)); len(records) > 0 != at.fenced {
			t.Errorf("after %d s: %v", at.now, records)
		}
	}
}

// Who asks for the successors of a lost node is answered when the image names them; or, if there are none, when it has waited long enough.
func TestSuccessorsAreWaitedFor(t *testing.T) {
	v := threeVoters(t)
	at := v.replicated(3)
	lost := v.nodes[int(at.id)%3]
	wait := func() (took time.Duration) {
		since, done := v.w.Now(), false
		at.system.Ask(at.pid, &AwaitSuccessors{}, 0, func(any, error) { done = true })
		v.until("an answer", func() bool { return done })
		return v.w.Now() - since
	}
	if took := wait(); took > time.Millisecond {
		t.Errorf("nobody is lost, and it took %v", took)
	}
	at.system.Send(at.pid, &LinkChanged{Node: lost.id, Member: memberOf(lost.id)})
	v.w.RunFor(time.Millisecond)
	if now := at.images.Load().Lost; !slices.Equal(now, []protocol.NodeID{lost.id}) {
		t.Errorf("lost are %v", now)
	}
	if took := wait(); took < successorsMax-10*time.Millisecond || took > successorsMax {
		t.Errorf("nobody succeeds, and it took %v", took)
	}
	lost.proc.Kill()
	at.system.Send(at.pid, &LinkChanged{Node: lost.id, Member: memberOf(lost.id), Gone: true})
	if took := wait(); took > successorsMax/2 || v.leads(at, lost.id) || len(at.images.Load().Lost) > 0 {
		t.Errorf("after %v the lost one leads: %v", took, v.leads(at, lost.id))
	}
}

// A broker that is about to stop gives up what it leads while it is still there.
func TestOthersLeadBeforeABrokerStops(t *testing.T) {
	v := threeVoters(t)
	v.replicated(3)
	for range 2 { // the controller, then the next one
		n := v.leader()
		left := false
		n.system.Ask(n.pid, &Leave{}, 0, func(any, error) { left = true })
		v.until("led by others", func() bool { return left })
		if node, _ := n.images.Load().Node(n.id); !node.InControlledShutdown || v.leads(n, n.id) {
			t.Errorf("node %d may stop, and still leads", n.id)
		}
		n.proc.Kill()
		v.leader(n)
		v.boot(n)
		v.until("ready again", func() bool { return n.ready })
		v.until("live again", func() bool { node, _ := n.images.Load().Node(n.id); return !node.InControlledShutdown && !node.Fenced })
	}
}

// When all nodes stop at once, the last does not wait for those that are no more, whatever it hears first.
func TestTheLastNodeStopsAtOnce(t *testing.T) {
	for _, asked := range []int{0, 1, 2} {
		v := threeVoters(t)
		last := v.replicated(3)
		left := false
		for i := range 3 {
			if i == asked {
				last.system.Ask(last.pid, &Leave{}, 0, func(any, error) { left = true })
			}
			if n := v.nodes[i]; n != last {
				n.proc.Kill()
				last.system.Send(last.pid, &LinkChanged{Node: n.id, Member: memberOf(n.id), Gone: true})
			}
		}
		if v.w.RunFor(time.Millisecond); !left {
			t.Errorf("asked after %d others went, it waits", asked)
		}
	}
}

// replicated makes a topic that is on all nodes, and returns the controller.
func (v *voters) replicated(factor int16) *voter {
	v.t.Helper()
	at, made := v.leader(), false
	request := &protocol.CreateTopics{Topics: []protocol.NewTopic{{Name: "t", Partitions: 30, ReplicationFactor: factor}}}
	at.system.Ask(at.pid, request, time.Minute, func(reply any, err error) {
		made = err == nil && !reply.(*protocol.TopicsCreated).Topics[0].Failed()
	})
	v.until("a topic", func() bool { return made })
	v.everywhere("t")
	return at
}

// ledWithout reports whether a node is fenced; then it must lead nothing.
func (v *voters) ledWithout(at *voter, lost protocol.NodeID) bool {
	v.t.Helper()
	n, _ := at.images.Load().Node(lost)
	if n.Fenced && v.leads(at, lost) {
		v.t.Fatalf("node %d is fenced and leads", lost)
	}
	return n.Fenced
}

// leads reports whether a node leads a partition, as another one shows it.
func (v *voters) leads(at *voter, node protocol.NodeID) bool {
	topic, _ := at.images.Load().Topic("t")
	for _, p := range topic.EachPartition {
		if p.Leader == node {
			return true
		}
	}
	return false
}
