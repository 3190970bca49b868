package node

import (
	"fmt"
	"io"
	"net/http"
	"runtime"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/troupe-broker/troupe/actors/client"
	"github.com/troupe-broker/troupe/actors/env/osenv"
	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/actors/testkit"
	"github.com/troupe-broker/troupe/cluster/membership"
	"github.com/troupe-broker/troupe/simulations/sim"
)

// told are hints that a test makes up.
type told struct {
	members []membership.Member
	changed []func()
}

func (h *told) Members() []membership.Member { return h.members }

func (h *told) follow(changed func()) membership.Hints {
	h.changed = append(h.changed, changed)
	return h
}

func (h *told) tell(members ...membership.Member) {
	h.members = members
	for _, changed := range h.changed {
		changed()
	}
}

// lie says anything about nodes that are there, were there or never will be.
func lie(rng *sim.Stream) (out []membership.Member) {
	addresses := []string{"n1:9", "n2:9", "n3:9", "n1:1", "nowhere:9", "", "n2", "::::"}
	for node := range protocol.NodeID(8) {
		if rng.Chance(0.6) {
			out = append(out, membership.Member{
				Node: node, Address: addresses[rng.IntN(len(addresses))], Rack: fmt.Sprint(rng.IntN(3)), Load: membership.Load{Led: rng.IntN(1000), Free: int64(rng.IntN(1 << 40))},
			})
		}
	}
	return out
}

// seen is what clients are told of the nodes by way of a ship.
func (s *ship) seen() string {
	out := ""
	for _, n := range s.node.Images().Load().Nodes() {
		out += fmt.Sprintln(n.ID, n.Epoch, n.Rack, n.Fenced, n.Listeners, n.Peer)
	}
	return out
}

// fill writes a record to every partition of a topic that a ship leads, and returns how many there are.
func (s *ship) fill(name string) (led int) {
	s.fleet.t.Helper()
	topic, _ := s.node.Images().Load().Topic(name)
	producer, err := s.node.System().Spawn(client.Produce(client.Production{Routes: s.node.Client()}))
	if err != nil {
		s.fleet.t.Fatal(err)
	}
	answered := 0
	for i, p := range topic.EachPartition {
		if p.Leader != protocol.NodeID(s.id) {
			continue
		}
		led++
		records := []protocol.Record{{Value: []byte("v")}}
		s.node.System().Ask(producer, &protocol.ProduceRecords{Topic: name, Partition: i, Records: records}, 0, func(reply any, err error) {
			if answered++; err != nil || reply.(*protocol.RecordsProduced).Failed() {
				s.fleet.t.Errorf("%s-%d does not take records: %+v, %v", name, i, reply, err)
			}
		})
	}
	s.fleet.until("all written", func() bool { return answered == led })
	return led
}

func TestLyingHintsChangeNothing(t *testing.T) {
	f := newFleet(t, 3)
	hints, rng := &told{}, f.world.Stream("lies")
	for _, s := range f.ships {
		s.hints = hints.follow
		s.more = []protocol.ConfigEntry{{Key: "broker.rack", Value: s.Name}}
		s.boot(3)
	}
	f.ready(f.ships...)
	f.world.RunFor(2 * time.Second) // until all three vote
	want := f.ships[0].seen()
	for round := range 20 {
		name := fmt.Sprint("t", round)
		if row := f.ships[round%3].create(name, 3); row.Failed() {
			t.Fatal(row.Fault)
		}
		led := 0
		for _, s := range f.ships {
			for range 10 {
				hints.tell(lie(rng)...)
				f.world.RunFor(100 * time.Millisecond)
				if got := s.seen(); got != want {
					t.Fatalf("with %+v %s shows\n%s, want\n%s", hints.members, s.Name, got, want)
				}
				if len(s.node.links.Linked()) != 2 {
					t.Fatalf("with %+v %s is linked to %v", hints.members, s.Name, s.node.links.Linked())
				}
			}
			led += s.fill(name)
		}
		if led != 3 {
			t.Errorf("%d partitions of %s have leaders, want 3", led, name)
		}
	}
}

// The cluster has lost its quorum, so the new node learns nothing from the metadata.
func TestHintsLeadToNodesThatNobodyElseTellsOf(t *testing.T) {
	f := newFleet(t, 6)
	for _, s := range f.ships[:5] {
		s.more = []protocol.ConfigEntry{{Key: "peer.join", Value: "n1:9"}}
	}
	for _, s := range f.ships[:3] {
		s.more = nil
		s.boot(3)
	}
	f.ready(f.ships[:3]...)
	f.world.RunFor(2 * time.Second) // until all three vote
	for _, s := range f.ships[3:5] {
		s.boot(0)
	}
	f.ready(f.ships[3:5]...)
	for _, s := range f.ships[1:3] {
		s.Process().Kill()
	}
	late, hints := f.ships[5], &told{}
	late.more = []protocol.ConfigEntry{{Key: "peer.join", Value: "n1:9"}}
	late.hints = hints.follow
	late.boot(0)
	f.until("built", func() bool { return late.node != nil })
	f.world.RunFor(10 * time.Second)
	if got := late.node.links.Linked(); !slices.Equal(got, []protocol.NodeID{1}) {
		t.Fatalf("without hints it is linked to %v, want the one it was told", got)
	}
	hints.tell(membership.Member{Node: 2, Address: "n2:9"}, membership.Member{Node: 4, Address: "n4:9"}, membership.Member{Node: 5, Address: "n5:9"})
	f.until("linked", func() bool { return slices.Equal(late.node.links.Linked(), []protocol.NodeID{1, 4, 5}) })
}

// trio starts three real nodes, of which two are told the address of the first, and returns what each should say of itself.
func trio(t *testing.T) (nodes []*Node, want []membership.Member) {
	for i := range 3 {
		address := testkit.Address(t)
		entries := []protocol.ConfigEntry{
			{Key: "node.id", Value: fmt.Sprint(i)}, {Key: "log.dirs", Value: t.TempDir()},
			{Key: "listeners", Value: "PLAINTEXT://" + testkit.Address(t)},
			{Key: "http.listener", Value: testkit.Address(t)}, {Key: "peer.listeners", Value: address},
			{Key: "broker.rack", Value: fmt.Sprint("r", i)},
		}
		if i > 0 {
			entries = append(entries, protocol.ConfigEntry{Key: "peer.join", Value: want[0].Address})
		}
		n, err := Start(t.Context(), osenv.New(), Config{Version: "test", Settings: settings(t, entries...)})
		if err != nil {
			t.Fatal(err)
		}
		nodes, want = append(nodes, n), append(want, membership.Member{Node: protocol.NodeID(i), Address: address, Rack: fmt.Sprint("r", i)})
	}
	return nodes, want
}

// TestRealNodesGossip runs memberlist over real links, and looks at what metrics tell of both.
func TestRealNodesGossip(t *testing.T) {
	before := runtime.NumGoroutine()
	nodes, want := trio(t)
	for _, n := range nodes {
		testkit.Until(t, "every member known", func() bool {
			return slices.EqualFunc(n.links.hints.Members(), want, func(got, want membership.Member) bool {
				loaded := got.Free > 0 && n.LoadReports()[got.Node].Capacity > 0
				got.Load = membership.Load{}
				return loaded && got == want
			})
		})
	}
	testkit.Until(t, "everything in the metrics", func() bool {
		text := scrape(t, fmt.Sprintf("http://%s/metrics", nodes[0].HTTPAddresses()[0]))
		return !slices.ContainsFunc([]string{
			"troupe_brokers 3", "troupe_brokers_fenced 0", "troupe_controller_active 1", "troupe_raft_term ", `troupe_link_up{lane="bulk",node="2"} 1`,
			`troupe_link_round_trip_seconds{lane="control",node="1"} `, "troupe_gossip_members 3", "troupe_load_reports 3",
		}, func(line string) bool { return !strings.Contains(text, "\n"+line) })
	})
	for _, n := range slices.Backward(nodes) {
		stop(t, n)
	}
	http.DefaultClient.CloseIdleConnections()
	testkit.Until(t, "every goroutine gone", func() bool { return runtime.NumGoroutine() <= before })
}

func scrape(t *testing.T, url string) string {
	t.Helper()
	resp, err := http.Get(url)
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Body.Close()
	body, err := io.ReadAll(resp.Body)
	if err != nil {
		t.Fatal(err)
	}
	return string(body)
}
