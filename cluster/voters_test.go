package cluster

import (
	"crypto/rand"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/troupe-broker/troupe/actors"
	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/cluster/image"
	"github.com/troupe-broker/troupe/partition/storage"
	"github.com/troupe-broker/troupe/simulations/sim"
)

// voters are three controllers of one cluster, which the first founded and the others joined, on simulated machines; what they send each other takes a while.
type voters struct {
	t     *testing.T
	w     *sim.World
	nodes []*voter
}

type voter struct {
	id     protocol.NodeID
	host   *sim.Host
	proc   *sim.Process
	system *actors.System
	pid    actors.PID
	images *Images
	ready  bool
	cut    bool          // from the others
	delay  time.Duration // of what it receives
	wires  map[protocol.NodeID]actors.PID
}

// wire stands in the system of one voter for the controller of another.
type wire struct {
	v        *voters
	from, to *voter
}

// Receive implements actors.Actor.
func (l wire) Receive(_ *actors.Context, msg any) {
	switch m := msg.(type) {
	case *protocol.MemberMessage, *protocol.BrokerHeartbeat:
		l.v.send(l.from, l.to, func() { l.to.system.Send(l.to.pid, m) })
	case *protocol.RegisterBroker:
		asked := *m
		l.v.send(l.from, l.to, func() {
			l.to.system.Ask(l.to.pid, &asked, time.Second, func(reply any, err error) {
				if err == nil {
					answer := *reply.(*protocol.BrokerRegistered)
					answer.ID = m.ID
					l.v.send(l.to, l.from, func() { l.from.system.Send(m.ReplyTo, &answer) })
				}
			})
		})
	}
}

// Router implements Peers.
func (n *voter) Router(node protocol.NodeID, _ string) actors.PID { return n.wires[node] }

// Linked implements Peers.
func (n *voter) Linked() (out []protocol.NodeID) { return slices.Sorted(maps.Keys(n.wires)) }

// Connect implements Peers.
func (n *voter) Connect(protocol.NodeID, string) {}

// Send implements Peers.
func (n *voter) Send(member uint64, message []byte) {
	for id := protocol.NodeID(1); id <= 3; id++ {
		if member == memberOf(id) {
			n.system.Send(n.wires[id], &protocol.MemberMessage{Message: message})
		}
	}
}

func threeVoters(t *testing.T) *voters {
	v := &voters{t: t, w: sim.NewWorld(1, nil)}
	old := rand.Reader
	rand.Reader = v.w.Stream("crypto")
	t.Cleanup(func() {
		rand.Reader = old
		for _, f := range v.w.Failures() {
			t.Error(f)
		}
	})
	for id := protocol.NodeID(1); id <= 3; id++ {
		v.nodes = append(v.nodes, &voter{id: id, host: v.w.NewHost("n" + string(rune('0'+id)))})
	}
	for _, n := range v.nodes {
		v.boot(n)
	}
	v.until("everybody is ready", func() bool { return v.nodes[0].ready && v.nodes[1].ready && v.nodes[2].ready })
	v.until("all vote", func() bool { return len(v.quorum(v.nodes[2]).Voters) == 3 })
	v.w.RunFor(time.Second) // until they do without the one that voted alone before
	return v
}

func (v *voters) boot(n *voter) {
	n.proc, n.images, n.ready = n.host.Boot(), NewImages(), false
	e := n.proc.Env()
	files, err := e.OpenFS("logs")
	if err != nil {
		v.t.Fatal(err)
	}
	n.system = actors.NewSystem(actors.Config{Env: e, Dispatcher: n.proc.Dispatcher(), OnFailure: n.proc.OnFailure, Logger: n.proc.Logger(func(string) {})})
	host, err := n.system.Spawn(actors.Spec{Name: "host", New: func() actors.Actor { return quickHost{} }})
	if err != nil {
		v.t.Fatal(err)
	}
	n.wires = map[protocol.NodeID]actors.PID{}
	for _, other := range v.nodes {
		if other == n {
			continue
		}
		pid, err := n.system.Spawn(actors.Spec{Name: "wire to " + other.host.Name, New: func() actors.Actor { return wire{v, n, other} }})
		if err != nil {
			v.t.Fatal(err)
		}
		n.wires[other.id] = pid
	}
	n.pid, err = n.system.Spawn(NewController(Config{
		Level: image.SupportedLevel(false),
		Node:  n.id, ClusterID: "c", Incarnation: [16]byte{byte(n.id), byte(n.proc.Life)}, FS: files, Files: storage.NewFiles(files, 8), Host: host, Images: n.images,
		Directory: directoryOf(n.id), Join: n.id > 1, Peers: n,
		Ready: func() { n.ready = true }, Failed: func(err error) { v.w.Fail("node %d: %v", n.id, err) },
	}))
	if err != nil {
		v.t.Fatal(err)
	}
}

func directoryOf(id protocol.NodeID) string { return "directory of " + string(rune('0'+id)) }
func memberOf(id protocol.NodeID) uint64    { return MemberID(directoryOf(id)) }

// send has something arrive at another voter, unless one of the two is cut off or dead.
func (v *voters) send(from, to *voter, arrive func()) {
	if from.cut || to.cut || from.proc.Dead() {
		return
	}
	v.w.After(time.Millisecond+to.delay, func() {
		if !to.proc.Dead() {
			arrive()
		}
	})
}

func (v *voters) until(what string, done func() bool) {
	v.t.Helper()
	if !v.w.RunUntil(30*time.Second, done) {
		v.t.Fatalf("after 30 s: not %s", what)
	}
}

// leader waits until all nodes that are not cut off name the same controller, which is none of not.
func (v *voters) leader(not ...*voter) *voter {
	v.t.Helper()
	var found protocol.NodeID
	v.until("one controller", func() bool {
		found = protocol.NoNode
		for _, n := range v.nodes {
			if n.cut || n.proc.Dead() {
				continue
			}
			id := n.images.Load().ControllerID
			if found == protocol.NoNode {
				found = id
			}
			if id != found || id == protocol.NoNode {
				return false
			}
		}
		for _, n := range not {
			if n.id == found {
				return false
			}
		}
		return found != protocol.NoNode
	})
	return v.nodes[found-1]
}

// create asks a node for a topic; the result is there when the code is not -1.
func (v *voters) create(n *voter, name string) *protocol.TopicResult {
	out := &protocol.TopicResult{Fault: protocol.Fault{Code: -1}}
	n.system.Ask(n.pid, create(name), time.Minute, func(reply any, err error) {
		if err == nil {
			*out = reply.(*protocol.TopicsCreated).Topics[0]
		}
	})
	return out
}

// quorum is what a node says about who votes.
func (v *voters) quorum(n *voter) *protocol.QuorumDescribed {
	out := &protocol.QuorumDescribed{}
	n.system.Ask(n.pid, &protocol.DescribeQuorum{}, time.Minute, func(reply any, err error) {
		if err == nil {
			out = reply.(*protocol.QuorumDescribed)
		}
	})
	v.w.RunFor(time.Millisecond)
	return out
}

func (v *voters) everywhere(name string) {
	v.t.Helper()
	v.until(name+" on every node", func() bool {
		for _, n := range v.nodes {
			if _, ok := n.images.Load().Topic(name); !ok && !n.cut && !n.proc.Dead() {
				return false
			}
		}
		return true
	})
}

func (v *voters) made(n *voter, name string) {
	v.t.Helper()
	row := v.create(n, name)
	v.until("an answer", func() bool { return row.Code != -1 })
	if row.Failed() {
		v.t.Fatalf("creating %s: %v %s", name, row.Code, row.Reason)
	}
	v.everywhere(name)
}

func TestFollowersPublishAndSayWhoTheControllerIs(t *testing.T) {
	v := threeVoters(t)
	leader := v.leader()
	v.made(leader, "a")
	follower := v.nodes[int(leader.id)%3]
	row := v.create(follower, "b")
	v.until("an answer", func() bool { return row.Code != -1 })
	if row.Code != protocol.NotController || !strings.Contains(row.Reason, "node "+string(rune('0'+leader.id))) {
		t.Errorf("a follower answers %v %q, node %d leads", row.Code, row.Reason, leader.id)
	}
	if a, b := leader.images.Load(), follower.images.Load(); a.MetadataOffset == b.MetadataOffset && a.Hash() != b.Hash() {
		t.Error("images differ at the same offset")
	}
}

func TestMetadataSurvivesTheLossOfTheController(t *testing.T) {
	v := threeVoters(t)
	first := v.leader()
	v.made(first, "a")
	first.proc.Kill()
	second := v.leader(first)
	v.made(second, "b")
	v.boot(first)
	v.until("the old controller is ready again", func() bool { return first.ready })
	for _, name := range []string{"a", "b"} { // at once: its first image is current
		if _, ok := first.images.Load().Topic(name); !ok {
			t.Errorf("a node that came back is ready and does not know %s", name)
		}
	}
}

// A controller that lost the others cannot know what becomes of what it proposed, and what it had not proposed is surely not done.
func TestADeposedControllerSaysWhatItDoesNotKnow(t *testing.T) {
	v := threeVoters(t)
	first := v.leader()
	first.cut = true
	proposed := v.create(first, "proposed")
	v.w.RunFor(20 * time.Millisecond)
	waiting := v.create(first, "waiting")
	second := v.leader(first)
	v.made(second, "other")
	v.until("an answer", func() bool { return proposed.Code != -1 })
	if proposed.Code != protocol.RequestTimedOut {
		t.Errorf("what was proposed is answered with %v", proposed.Code)
	}
	first.cut = false
	v.until("an answer", func() bool { return waiting.Code != -1 })
	if waiting.Code != protocol.NotController {
		t.Errorf("what was not proposed is answered with %v", waiting.Code)
	}
	v.everywhere("other")
	v.made(v.leader(), "after")
	for _, n := range v.nodes {
		for _, name := range []string{"proposed", "waiting"} {
			if _, ok := n.images.Load().Topic(name); ok {
				t.Errorf("node %d has %s", n.id, name)
			}
		}
	}
}
