package peer

import (
	"bytes"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/troupe-broker/troupe/actors"
	"github.com/troupe-broker/troupe/actors/buffer"
	"github.com/troupe-broker/troupe/actors/env"
	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/simulations/sim"
)

// node is one on a simulated host, with a router that does what the test says.
type node struct {
	*sim.Host
	sys     *actors.System
	self    Identity
	links   *Links
	router  actors.PID
	metrics Metrics
	changes []Changed
	sought  []Sought
	log     strings.Builder
	route   func(ctx *actors.Context, msg any)
}

func start(t *testing.T, w *sim.World, id protocol.NodeID, change func(*Config)) *node {
	name := fmt.Sprintf("n%d", id)
	n := &node{Host: w.NewHost(name)}
	n.boot(t, id, change)
	return n
}

// boot starts a life of the node.
func (n *node) boot(t *testing.T, id protocol.NodeID, change func(*Config)) {
	p := n.Boot()
	c := Config{
		Self: Identity{Cluster: "c", Node: id, Directory: "of " + n.Name, Incarnation: [16]byte{byte(p.Life), byte(id)}}, Secret: "s",
		Address: n.Name + ":9", Net: p.Env().Net, Table: protocol.Table(), Metrics: &n.metrics,
	}
	if change != nil {
		change(&c)
	}
	n.self = c.Self
	n.sys = actors.NewSystem(actors.Config{
		Address: c.Self.Address(), Env: p.Env(), Dispatcher: p.Dispatcher(), OnFailure: p.OnFailure,
		Logger: slog.New(slog.NewTextHandler(&n.log, nil)),
	})
	router, err := n.sys.Spawn(actors.Spec{Name: "router", New: func() actors.Actor { return n }})
	if err != nil {
		t.Fatal(err)
	}
	c.Routers, n.router = map[string]actors.PID{"router": router, "other": router}, router
	c.Subscriber = n.sys.Edge("changes", func(msg any) {
		if s, ok := msg.(*Sought); ok {
			n.sought = append(n.sought, *s)
			return
		}
		n.changes = append(n.changes, *msg.(*Changed))
	})
	if n.links, err = Listen(n.sys, c); err != nil {
		t.Fatal(err)
	}
}

// Receive implements actors.Actor: the router.
func (n *node) Receive(ctx *actors.Context, msg any) {
	if m, ok := msg.(*FromApplication); ok {
		msg = m.Question
	}
	if n.route != nil {
		n.route(ctx, msg)
	}
}

// ask sends msg to the router of a node and returns where the answer will be.
func (n *node) ask(to *Identity, msg actors.Command) *[]any {
	answers := new([]any)
	n.sys.Ask(to.Router("router"), msg, 0, func(reply any, err error) {
		if err != nil {
			reply = err
		}
		*answers = append(*answers, reply)
	})
	return answers
}

func describe(ctx *actors.Context, msg any) {
	if m, ok := msg.(*protocol.DescribeGroup); ok {
		ctx.Send(m.ReplyTo, &protocol.GroupDescribed{Answer: protocol.Answer{ID: m.ID}, GroupID: m.GroupID + "!"})
	}
}

// linked are two nodes of which the first has a link to the second.
func linked(t *testing.T) (w *sim.World, a, b *node) {
	w = sim.NewWorld(1, nil)
	a, b = start(t, w, 1, nil), start(t, w, 2, nil)
	a.links.Connect(2, "n2:9")
	w.RunFor(time.Second)
	if len(a.changes) != 1 || !a.changes[0].Up || a.changes[0].Peer.Directory != "of n2" {
		t.Fatalf("no link: %+v\n%s%s", a.changes, &a.log, &b.log)
	}
	return w, a, b
}

func codeOf(t *testing.T, answers *[]any) protocol.Code {
	t.Helper()
	if len(*answers) != 1 {
		t.Fatalf("%d answers: %v", len(*answers), *answers)
	}
	if g, ok := (*answers)[0].(*protocol.GroupDescribed); ok {
		return g.Code
	}
	return (*answers)[0].(*protocol.Produced).Code
}

func TestARouterOfAnotherNodeAnswersLikeOneHere(t *testing.T) {
	w, a, b := linked(t)
	b.route = describe
	answers := a.ask(&b.self, &protocol.DescribeGroup{GroupID: "g"})
	w.RunFor(time.Second)
	if codeOf(t, answers) != protocol.None || (*answers)[0].(*protocol.GroupDescribed).GroupID != "g!" {
		t.Errorf("%+v", (*answers)[0])
	}
}

// TestWhatWasNotDoneIsToldApartFromWhatIsLost is the contract of refusals.
func TestWhatWasNotDoneIsToldApartFromWhatIsLost(t *testing.T) {
	w, a, b := linked(t)
	earlier, stranger := b.self, b.self
	earlier.Incarnation, stranger.Node = [16]byte{9}, 3
	unrouted := a.sys
	var elsewhere protocol.Code
	unrouted.Ask(b.self.Router("elsewhere"), &protocol.DescribeGroup{}, 0, func(reply any, _ error) { elsewhere = reply.(*protocol.GroupDescribed).Code })
	old, none := a.ask(&earlier, &protocol.DescribeGroup{}), a.ask(&stranger, &protocol.DescribeGroup{})
	lost := a.ask(&b.self, &protocol.DescribeGroup{}) // the router does not answer
	w.RunFor(time.Second)
	if codeOf(t, old) != protocol.NotCoordinator || codeOf(t, none) != protocol.NotCoordinator || elsewhere != protocol.NotCoordinator {
		t.Errorf("an earlier life %v, no link %v, no router %v", (*old)[0], (*none)[0], elsewhere)
	}
	if len(*lost) != 0 {
		t.Fatalf("answered: %v", *lost)
	}
	b.Process().Kill()
	w.RunFor(10 * time.Millisecond)
	if codeOf(t, lost) != protocol.NetworkException {
		t.Errorf("lost: %v", (*lost)[0])
	}
	w.RunFor(time.Second)
	if late := a.ask(&b.self, &protocol.DescribeGroup{}); !w.RunUntil(2*dialMax, func() bool { return len(*late) > 0 }) || codeOf(t, late) != protocol.NotCoordinator {
		t.Errorf("while the node is away: %v", *late)
	}
	if n := len(a.changes); n != 3 || a.changes[1].End != EndedReset || a.changes[2].End != EndedGone {
		t.Errorf("a process that ended: %+v", a.changes)
	}
	b.boot(t, 2, nil)
	w.RunFor(2 * time.Second)
	if last := a.changes[len(a.changes)-1]; !last.Up || last.Peer.Incarnation != b.self.Incarnation {
		t.Errorf("the node is back: %+v", last)
	}
}

// Nobody waits out a pause to learn that a process is no more.
func TestTheEndOfAProcessIsKnownAtOnce(t *testing.T) {
	w, a, b := linked(t)
	w.RunFor(lasted)
	b.Process().Kill()
	w.RunFor(redialMin/2 - time.Millisecond)
	if last := a.changes[len(a.changes)-1]; last.Up || last.End != EndedGone {
		t.Errorf("%+v", last)
	}
}

// A process that ends loses its connections one by one: its port may still take one while its links are gone already.
func TestAPortThatClosesLastIsAskedAgainSoon(t *testing.T) {
	w, a, b := linked(t)
	w.RunFor(lasted)
	b.Process().Kill()
	if _, err := b.Boot().Env().Net.Listen("n2:9", func(c env.Conn) { c.Close() }); err != nil {
		t.Fatal(err)
	}
	w.RunFor(2 * time.Millisecond)
	b.Process().Kill()
	w.RunFor(8 * time.Millisecond)
	if last := a.changes[len(a.changes)-1]; last.Up || last.End != EndedGone {
		t.Errorf("%+v", last)
	}
}

// TestClientsReachOneRouter: whatever they say, beside each other, and nobody hears of them.
func TestClientsReachOneRouter(t *testing.T) {
	b := newHouse(t)
	w := b.w
	b.route = describe
	client := func(life byte) *node {
		c := &node{Host: w.NewHost(fmt.Sprint("client", life))}
		c.boot(t, protocol.NoNode, func(c *Config) {
			c.Self = Identity{Node: protocol.NoNode, Directory: fmt.Sprint(life), Incarnation: [16]byte{life}, Client: true}
			c.Address, c.Secret = "", ""
		})
		c.links.Seek("n2:8")
		return c
	}
	one, two := client(8), client(9)
	w.RunFor(time.Second)
	for _, c := range []*node{one, two} {
		if len(c.changes) != 1 || !c.changes[0].Up {
			t.Fatalf("no link: %+v\n%s", c.changes, &b.log)
		}
		allowed, forbidden := new([]any), c.ask(&b.self, &protocol.DescribeGroup{})
		c.sys.Ask(b.self.Router(protocol.ClientsRouter), &protocol.DescribeGroup{}, 0, func(reply any, _ error) { *allowed = append(*allowed, reply) })
		w.RunFor(time.Second)
		if codeOf(t, allowed) != protocol.None || codeOf(t, forbidden) != protocol.NotCoordinator {
			t.Errorf("its router: %+v; another: %+v", (*allowed)[0], (*forbidden)[0])
		}
	}
	if len(b.changes) != 0 {
		t.Errorf("the node made links to clients: %+v", b.changes)
	}
}

// TestDeadlinesAndBuffersCross: clocks of nodes have nothing in common, and a batch goes back to its pool when it is written.
func TestDeadlinesAndBuffersCross(t *testing.T) {
	w, a, b := linked(t)
	left, released := time.Duration(0), 0
	b.route = func(ctx *actors.Context, msg any) {
		if m, ok := msg.(*protocol.Produce); ok {
			left = m.Deadline - ctx.Mono()
			ctx.Send(m.ReplyTo, &protocol.Produced{Answer: protocol.Answer{ID: m.ID}, BaseOffset: int64(len(m.Batch))})
		}
	}
	answers := a.ask(&b.self, &protocol.Produce{
		Batch: make([]byte, 300<<10), Deadline: a.sys.Clock().Mono() + time.Minute, Release: releaser(func() { released++ }),
	})
	w.RunFor(time.Second)
	if codeOf(t, answers) != protocol.None || (*answers)[0].(*protocol.Produced).BaseOffset != 300<<10 {
		t.Errorf("%+v", (*answers)[0])
	}
	if left < time.Minute-100*time.Millisecond || left > time.Minute || released != 1 {
		t.Errorf("%v of a minute left; released %d times", left, released)
	}
}

type releaser func()

func (r releaser) Release() { r() }

// TestSmallMessagesPassALargeOne: what does not fit a frame of the control lane travels in parts.
func TestSmallMessagesPassALargeOne(t *testing.T) {
	w, a, b := linked(t)
	var order []string
	b.route = func(ctx *actors.Context, msg any) {
		if m, ok := msg.(*protocol.DescribeGroup); ok {
			out := &protocol.GroupDescribed{Answer: protocol.Answer{ID: m.ID}, GroupID: m.GroupID[:5]}
			if m.GroupID == "large" {
				out.State = strings.Repeat("x", 3<<20)
			}
			ctx.Send(m.ReplyTo, out)
		}
	}
	for _, name := range []string{"large", "small", strings.Repeat("great", 200<<10)} {
		a.sys.Ask(b.self.Router("router"), &protocol.DescribeGroup{GroupID: name}, 0, func(reply any, _ error) {
			g := reply.(*protocol.GroupDescribed)
			order = append(order, fmt.Sprint(g.GroupID, len(g.State)))
		})
	}
	w.RunFor(10 * time.Second)
	if !slices.Equal(order, []string{"small0", "large3145728", "great0"}) && !slices.Equal(order, []string{"small0", "great0", "large3145728"}) {
		t.Errorf("answered in the order %v", order)
	}
}

// packets is a network on which what is written arrives a little at a time, as on a real one.
type (
	packets    struct{ env.Net }
	packetConn struct{ env.Conn }
)

func (n packets) Listen(address string, accept func(env.Conn)) (env.Listener, error) {
	return n.Net.Listen(address, func(c env.Conn) { accept(packetConn{c}) })
}

func (n packets) Dial(address string, limit time.Duration, done func(env.Conn, error)) {
	n.Net.Dial(address, limit, func(c env.Conn, err error) {
		if err == nil {
			c = packetConn{c}
		}
		done(c, err)
	})
}

func (c packetConn) Write(b []byte) (written bool) {
	for packet := range slices.Chunk(b, 64<<10) {
		written = c.Conn.Write(packet)
	}
	return written
}

// Records are not sent in parts. Those that took longer than silenceMax ended their lane, each time they were sent.
func TestAFrameThatIsStillComingIsNoSilence(t *testing.T) {
	w, inPackets := sim.NewWorld(1, nil), func(c *Config) { c.Net = packets{c.Net} }
	a, b := start(t, w, 1, inPackets), start(t, w, 2, inPackets)
	w.Wire(a.Host, b.Host).Bandwidth, w.Wire(b.Host, a.Host).Bandwidth = 1<<20, 1<<20
	a.links.Connect(2, "n2:9")
	w.RunFor(time.Second)
	records := make([]byte, 6<<20)
	b.route = func(ctx *actors.Context, msg any) {
		switch m := msg.(type) {
		case *protocol.Produce:
			ctx.Send(m.ReplyTo, &protocol.Produced{Answer: protocol.Answer{ID: m.ID}})
		case *protocol.PullRecords:
			ctx.Send(m.ReplyTo, &protocol.RecordsPulled{Answer: protocol.Answer{ID: m.ID}, Partitions: []protocol.PulledPartition{{Batches: records}}})
		}
	}
	pulled := a.ask(&b.self, &protocol.PullRecords{})
	if w.RunFor(10 * time.Second); len(*pulled) != 1 || (*pulled)[0].(*protocol.RecordsPulled).Size() != len(records) {
		t.Errorf("an answer did not arrive: %d lanes ended", a.metrics.Lost.Load())
	}
	produced := a.ask(&b.self, &protocol.Produce{Acks: 1, Batch: records})
	if w.RunFor(10 * time.Second); codeOf(t, produced) != protocol.None || a.metrics.Lost.Load() != 0 {
		t.Errorf("a message is answered %v, and %d lanes ended", codeOf(t, produced), a.metrics.Lost.Load())
	}
}

func TestAQueueThatIsFullRefuses(t *testing.T) {
	w, a, b := linked(t)
	w.Wire(a.Host, b.Host).Cut = true
	var answers []*[]any
	for range 40 {
		answers = append(answers, a.ask(&b.self, &protocol.Produce{Batch: make([]byte, 4<<20)}))
		w.RunFor(10 * time.Millisecond)
	}
	refused := 0
	for _, got := range answers {
		if len(*got) > 0 && codeOf(t, got) == protocol.ThrottlingQuotaExceeded {
			refused++
		}
	}
	if refused == 0 || refused == len(answers) {
		t.Errorf("%d of %d refused", refused, len(answers))
	}
	w.RunFor(2 * silenceMax)
	for i, got := range answers {
		if len(*got) != 1 {
			t.Errorf("batch %d was answered %d times", i, len(*got))
		}
	}
}

// TestWhoMayNotComeInHearsWhy: each refusal says what is wrong and what to do, on both sides where there is another node, and is counted.
func TestWhoMayNotComeInHearsWhy(t *testing.T) {
	for name, c := range map[string]struct {
		change func(*Config) // of the dialing node
		dialed protocol.NodeID
		end    End
		says   string
	}{
		"another cluster":   {func(c *Config) { c.Self.Cluster = "d" }, 2, EndedCluster, "clusters cannot be merged"},
		"another secret":    {func(c *Config) { c.Secret = "t" }, 2, EndedSecret, "give all nodes of a cluster the same peer.secret"},
		"no secret":         {func(c *Config) { c.Secret = "" }, 2, EndedSecret, "give all nodes of a cluster the same peer.secret"},
		"the same node.id":  {func(c *Config) { c.Self.Node = 2 }, 2, EndedDuplicate, "give each a unique node.id"},
		"a copied log.dirs": {func(c *Config) { c.Self.Node, c.Self.Directory = 2, "of n2" }, 2, EndedDuplicate, "copies of one directory"},
		"an old address":    {nil, 3, EndedStranger, "expected node 3 but reached node 2"},
	} {
		t.Run(name, func(t *testing.T) {
			w := sim.NewWorld(1, nil)
			a, b := start(t, w, 1, c.change), start(t, w, 2, nil)
			a.links.Connect(c.dialed, "n2:9")
			w.RunFor(5 * time.Second)
			if len(a.changes) != 1 || a.changes[0].End != c.end || !strings.Contains(a.changes[0].Why, c.says) {
				t.Errorf("the dialer heard %+v", a.changes)
			}
			if !strings.Contains(a.log.String(), c.says) || !strings.Contains(b.log.String(), c.says) {
				t.Errorf("logs:\n%s\n%s", &a.log, &b.log)
			}
			if a.metrics.Ended(c.end) == 0 || b.metrics.Ended(c.end) == 0 {
				t.Errorf("counted %d and %d times", a.metrics.Ended(c.end), b.metrics.Ended(c.end))
			}
			if tried := b.metrics.Accepted.Load(); tried > 30 {
				t.Errorf("%d attempts in 5 s of two lanes that wait up to a second", tried)
			}
		})
	}
}

func TestANodeDoesNotLinkToItself(t *testing.T) {
	w := sim.NewWorld(1, nil)
	a := start(t, w, 1, nil)
	a.links.Connect(2, "n1:9")
	w.RunFor(time.Second)
	if len(a.changes) != 1 || a.changes[0].End != EndedSelf {
		t.Errorf("%+v", a.changes)
	}
}

// Nodes that are given the same addresses, their own among them, all find each other; so does one that knows only one of them, from whom the others
// hear of it by its own links.
func TestNodesFindEachOther(t *testing.T) {
	w := sim.NewWorld(1, nil)
	var nodes []*node
	for id := protocol.NodeID(1); id <= 3; id++ {
		n := start(t, w, id, func(c *Config) { c.Self.Reached = c.Address })
		for _, address := range []string{"n1:9", "n2:9", "n3:9"} {
			n.links.Seek(address)
		}
		nodes = append(nodes, n)
		w.RunFor(300 * time.Millisecond)
	}
	late := start(t, w, 4, func(c *Config) { c.Self.Reached = c.Address })
	late.links.Seek("n2:9")
	w.RunFor(3 * time.Second)
	want := map[protocol.NodeID]string{1: "2 3", 2: "1 3 4", 3: "1 2", 4: "2"}
	for _, n := range append(nodes, late) {
		var up []string
		for _, s := range n.links.Stats() {
			if s.Lane == Control && s.Up {
				up = append(up, fmt.Sprint(s.Node))
			}
		}
		if got := strings.Join(up, " "); got != want[n.self.Node] {
			t.Errorf("node %d has links to %q, want %q\n%s", n.self.Node, got, want[n.self.Node], &n.log)
		}
	}
}

// Who looks for nodes is told why there is none at an address, once for every reason, and which one there is in the end.
func TestWhoSeeksIsToldWhatIsThere(t *testing.T) {
	w := sim.NewWorld(1, nil)
	a := start(t, w, 1, nil)
	for _, address := range []string{"n1:9", "n2:9"} {
		a.links.Seek(address)
	}
	w.RunFor(3 * time.Second)
	b := start(t, w, 2, func(c *Config) { c.Secret = "another" })
	w.RunFor(3 * time.Second)
	b.Process().Kill()
	b.boot(t, 3, nil)
	w.RunFor(3 * time.Second)
	var got []string
	for _, s := range a.sought {
		got = append(got, fmt.Sprint(s.Address, " ", s.Node, " ", s.End))
	}
	if want := []string{"n2:9 -1 reset", "n1:9 1 closed", "n2:9 -1 secret", "n2:9 3 closed"}; !slices.Equal(got, want) {
		t.Errorf("%q, want %q", got, want)
	}
}

// The address of a Kafka listener is the likeliest of wrong ones, and that closes the connection as soon as it hears of a node.
func TestWhoSeeksAtAKafkaListenerIsToldSo(t *testing.T) {
	w := sim.NewWorld(1, nil)
	a := start(t, w, 1, nil)
	if _, err := w.NewHost("n2").Boot().Env().Net.Listen("n2:9", func(c env.Conn) { c.Receive(&ear{}); c.Close() }); err != nil {
		t.Fatal(err)
	}
	a.links.Seek("n2:9")
	w.RunFor(3 * time.Second)
	if len(a.sought) != 1 || a.sought[0].End != EndedClosed || !strings.Contains(a.sought[0].Why, "peer.listeners") {
		t.Errorf("%+v", a.sought)
	}
}

func TestALookIsOneAttempt(t *testing.T) {
	w := sim.NewWorld(1, nil)
	a := start(t, w, 1, nil)
	start(t, w, 2, nil)
	before := a.sys.Stats().Actors
	for _, address := range []string{"n3:9", "nowhere:1", "", "n2"} {
		a.links.Look(address)
	}
	w.RunFor(10 * time.Second)
	if now := a.sys.Stats().Actors; now != before || len(a.changes)+len(a.sought) > 0 {
		t.Errorf("%d actors, there were %d; %+v %+v", now, before, a.changes, a.sought)
	}
	a.links.Look("n2:9")
	w.RunFor(time.Second)
	if len(a.changes) != 1 || !a.changes[0].Up || a.changes[0].Node != 2 {
		t.Errorf("%+v", a.changes)
	}
}

func TestTheSameNodeIDTwiceIsSeenByAThirdNode(t *testing.T) {
	w := sim.NewWorld(1, nil)
	a, b := start(t, w, 1, nil), start(t, w, 2, nil)
	c := start(t, w, 3, func(c *Config) { c.Self.Node = 2 })
	b.links.Connect(1, "n1:9")
	w.RunFor(time.Second)
	c.links.Connect(1, "n1:9")
	w.RunFor(time.Second)
	if len(b.changes) != 1 || !b.changes[0].Up || len(c.changes) != 1 || c.changes[0].End != EndedDuplicate {
		t.Errorf("the first %+v, the second %+v", b.changes, c.changes)
	}
	b.Process().Kill()
	w.RunFor(3 * time.Second)
	if last := c.changes[len(c.changes)-1]; !last.Up {
		t.Errorf("the first is gone: %+v\n%s", c.changes, &a.log)
	}
}

// A copy of a directory, started beside the original, changes nothing for it: raft knows both as one member.
func TestACopyOfANodeDoesNotTakeItsPlace(t *testing.T) {
	w, a, b := linked(t)
	b.links.Connect(1, "n1:9")
	w.RunFor(time.Second)
	c := start(t, w, 3, func(c *Config) { c.Self.Node, c.Self.Directory = 2, b.self.Directory })
	c.links.Connect(1, "n1:9")
	w.RunFor(20 * time.Second)
	if len(b.changes) != 1 || !b.changes[0].Up || b.metrics.Lost.Load() != 0 {
		t.Errorf("the original: %+v", b.changes)
	}
	if len(c.changes) != 1 || c.changes[0].End != EndedDuplicate || !strings.Contains(c.changes[0].Why, "stop one of them") {
		t.Errorf("the copy: %+v", c.changes)
	}
	if !strings.Contains(a.log.String(), "copies of it") {
		t.Errorf("the log of a third node: %s", &a.log)
	}
}

// A node that starts anew is not taken for a copy for longer than its former process may seem to live.
func TestANodeIsBackAfterALifeWhoseEndNobodyHeard(t *testing.T) {
	w, a, b := linked(t)
	b.links.Connect(1, "n1:9")
	w.RunFor(time.Second)
	w.Wire(a.Host, b.Host).Cut, w.Wire(b.Host, a.Host).Cut = true, true
	b.Process().Kill()
	w.RunFor(100 * time.Millisecond)
	w.Wire(a.Host, b.Host).Cut, w.Wire(b.Host, a.Host).Cut = false, false
	b.boot(t, 2, nil)
	b.links.Connect(1, "n1:9")
	w.RunFor(silenceMax + redialMax)
	if last := b.changes[len(b.changes)-1]; !last.Up {
		t.Errorf("%+v", b.changes)
	}
}

func TestEachPortAcceptsOnlyItsOwnRole(t *testing.T) {
	client := Identity{Node: protocol.NoNode, Directory: "app", Incarnation: [16]byte{8}, Client: true}
	broker := Identity{Cluster: "c", Node: 7, Directory: "app", Incarnation: [16]byte{8}}
	numbered, reachable := client, client
	numbered.Node, reachable.Reached = 7, "n9:1"
	const peerPort, listener = "n2:9", "n2:8"
	for name, c := range map[string]struct {
		self            Identity
		address, secret string
		up              bool
		why             string
	}{
		"a client at the listener":        {client, listener, "", true, ""},
		"a client with a secret":          {client, listener, "s", false, "no shared secret"},
		"a client with a node.id":         {numbered, listener, "", false, ""},
		"a client with an address":        {reachable, listener, "", false, ""},
		"a broker at the listener":        {broker, listener, "", false, "this port is for clients"},
		"a client at the peer port":       {client, peerPort, "", false, "this port is for brokers"},
		"a client with the nodes' secret": {client, peerPort, "s", false, "this port is for brokers"},
	} {
		t.Run(name, func(t *testing.T) {
			b := newHouse(t)
			app := &node{Host: b.w.NewHost("app")}
			app.boot(t, protocol.NoNode, func(n *Config) { n.Self, n.Secret, n.Address = c.self, c.secret, "" })
			app.links.Connect(2, c.address)
			b.w.RunFor(5 * time.Second)
			got := app.changes
			if len(got) != 1 || got[0].Up != c.up || !strings.Contains(got[0].Why, c.why) || len(b.changes) != 0 {
				t.Errorf("it heard %+v, the node %+v\n%s", got, b.changes, &b.log)
			}
		})
	}
}

// TestAClientHasNobodyToldAnything: a command that wants no answer cannot have one sent to an actor of the node.
func TestAClientHasNobodyToldAnything(t *testing.T) {
	b := newHouse(t)
	w := b.w
	told, heard := 0, 0
	b.route = func(ctx *actors.Context, msg any) {
		switch msg.(type) {
		case *protocol.DescribeGroup:
			heard++
		case actors.Reply:
			t.Errorf("a client had the router take a %T for an answer", msg)
		}
		describe(ctx, msg)
	}
	victim := b.sys.Edge("victim", func(any) { told++ })
	forged := &protocol.DescribeGroup{}
	forged.SetHead(victim, 1)
	says := append(asking(t, 0, forged), asking(t, 0, &protocol.RecordsFetched{})...)
	f := &forger{says: says, cut: cutter{max: greetingFrameMax}, greeting: &greeting{
		self: &Identity{Node: protocol.NoNode, Directory: "app", Incarnation: [16]byte{8}, Client: true}, dialed: true, wanted: 2,
	}}
	w.NewHost("app").Boot().Env().Net.Dial("n2:8", time.Second, func(conn env.Conn, err error) {
		if err != nil {
			t.Fatal(err)
		}
		f.conn = conn
		conn.Receive(f)
		f.greeting.begin(Control)
		f.speak([]byte(preface))
	})
	w.RunFor(time.Second)
	if !f.said || heard != 1 {
		t.Fatalf("it was not said, or heard %d times\n%s", heard, &b.log)
	}
	if told != 0 {
		t.Error("a client had an actor of the node told something")
	}
}

// forger greets as it should, and then says what no link would.
type forger struct {
	ear
	conn     env.Conn
	greeting *greeting
	cut      cutter
	says     []byte
	said     bool
}

func (f *forger) speak(before []byte) {
	f.conn.Write(append(before, f.greeting.out...))
	f.greeting.out = nil
}

func (f *forger) Received(b []byte) {
	_ = f.cut.cut(b, func(k kind, body []byte, _ *buffer.Buffer) error {
		if k != kindGreeting {
			return nil
		}
		msg, _ := greetings.Decode(body, greetingFrameMax, 0)
		done, err := f.greeting.hear(msg, bytes.Clone(body))
		if done && err == nil {
			f.said = true
			f.conn.Write(f.says)
		} else if len(f.greeting.out) > 0 {
			f.speak(nil)
		}
		return err
	})
}

func TestStrangersAtTheDoor(t *testing.T) {
	for name, c := range map[string]struct {
		send string
		end  End
		says string
	}{
		"a Kafka client":     {"\x00\x00\x00\x19\x00\x12\x00\x04\x00\x00\x00\x01\x00\x04kcat\x00\x00", EndedForeign, "give the client an address from listeners"},
		"a TLS client":       {"\x16\x03\x01\x02\x00\x01\x00\x01\xfc\x03\x03", EndedForeign, "this node uses plaintext"},
		"a browser":          {"GET / HTTP/1.1\r\n\r\n", EndedForeign, "an unknown protocol"},
		"a long frame":       {preface + "\x00\x10\x00\x00\x00", EndedMalformed, "the limit is 4096"},
		"a frame of nothing": {preface + "\x00\x00\x00\x00\x00", EndedMalformed, "invalid frame size of 0 bytes"},
		"a message at once":  {preface + "\x00\x00\x00\x0a\x01\x00\x00\x00\x00\x00\x00\x00\x00\x00", EndedMalformed, "unexpected frame"},
		"a proof at once":    {preface + string(greet(&proof{})), EndedMalformed, "during the handshake"},
		"a future release":   {preface + string(greet(&hello{Oldest: 7, Newest: 9})), EndedVersion, "upgrade the older one"},
		"silence":            {"", EndedSilent, "nothing received"},
		"half a greeting":    {preface + "\x00\x00\x00", EndedSilent, "nothing received"},
	} {
		t.Run(name, func(t *testing.T) {
			w := sim.NewWorld(1, nil)
			a := start(t, w, 1, nil)
			other := w.NewHost("other").Boot()
			ear := &ear{}
			other.Env().Net.Dial("n1:9", time.Second, func(conn env.Conn, err error) {
				if err != nil {
					t.Fatal(err)
				}
				conn.Receive(ear)
				if c.send != "" {
					conn.Write([]byte(c.send))
				}
			})
			w.RunFor(2 * silenceMax)
			if a.metrics.Ended(c.end) != 1 || !strings.Contains(a.log.String(), c.says) || !ear.closed {
				t.Errorf("counted %d times, closed %v\n%s", a.metrics.Ended(c.end), ear.closed, &a.log)
			}
		})
	}
}

// However many connections somebody holds open without a word, nodes come in, also from the same host as long as they are quicker.
func TestStrangersKeepNobodyOut(t *testing.T) {
	w := sim.NewWorld(1, nil)
	a := start(t, w, 1, nil)
	stranger := w.NewHost("stranger").Boot()
	var held []*ear
	connect := func() {
		e := &ear{}
		held = append(held, e)
		stranger.Env().Net.Dial("n1:9", time.Second, func(conn env.Conn, err error) {
			if err == nil {
				conn.Receive(e)
			}
		})
	}
	for range 2 * greetingsMax {
		connect()
	}
	w.RunFor(100 * time.Millisecond)
	b := start(t, w, 2, nil)
	b.links.Connect(1, "n1:9")
	for range 20 * greetingsMax {
		connect()
		w.RunFor(100 * time.Microsecond)
	}
	if len(b.changes) != 1 || !b.changes[0].Up {
		t.Errorf("a node among strangers: %+v\n%s", b.changes, &a.log)
	}
	open := 0
	for _, e := range held {
		if !e.closed {
			open++
		}
	}
	if open > greetingsMax+20 || a.metrics.Ended(EndedCrowded) == 0 { // a few are on their way
		t.Errorf("%d connections of strangers are open; %d ended for others", open, a.metrics.Ended(EndedCrowded))
	}
}

// Who heard a node prove itself cannot do so in its place: every acceptor asks anew.
func TestAGreetingCannotBeSaidAgain(t *testing.T) {
	a, b := &Identity{Cluster: "c", Node: 1, Incarnation: [16]byte{1}}, &Identity{Cluster: "c", Node: 2, Incarnation: [16]byte{2}}
	secret := []byte("s")
	dialer := &greeting{self: a, secret: secret, nonce: [32]byte{1}, dialed: true, wanted: 2}
	hear := func(g *greeting, said []byte) (done bool, err error) {
		cut := cutter{begun: true, max: greetingFrameMax}
		if failed := cut.cut(said, func(_ kind, body []byte, _ *buffer.Buffer) error {
			msg, _ := greetings.Decode(body, greetingFrameMax, 0)
			done, err = g.hear(msg, bytes.Clone(body))
			return nil
		}); failed != nil {
			t.Fatal(failed)
		}
		return done, err
	}
	acceptor := func(nonce byte) *greeting { return &greeting{self: b, secret: secret, nonce: [32]byte{nonce}} }
	first, second := acceptor(7), acceptor(8)
	dialer.begin(Control)
	hello := bytes.Clone(dialer.out)
	dialer.out = nil
	if _, err := hear(first, hello); err != nil {
		t.Fatal(err)
	}
	if _, err := hear(dialer, first.out); err != nil {
		t.Fatal(err)
	}
	proof := dialer.out
	if done, err := hear(first, proof); !done || err != nil {
		t.Fatalf("the node itself: %v, %v", done, err)
	}
	if _, err := hear(second, hello); err != nil {
		t.Fatal(err)
	}
	if _, err := hear(second, proof); err == nil || endOf(err).End != EndedSecret {
		t.Errorf("a recording is let in: %v", err)
	}
}

type ear struct{ closed bool }

func (*ear) Received([]byte) {}
func (*ear) Written()        {}
func (e *ear) Closed(error)  { e.closed = true }

// greet is the frame of one message of a greeting.
func greet(msg any) []byte {
	g := &greeting{}
	g.say(msg)
	return g.out
}
