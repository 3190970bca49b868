package placement

import (
	"maps"
	"slices"
	"testing"

	"pgregory.net/rapid"

	"github.com/troupe-broker/troupe/actors/protocol"
)

// drawCluster is a cluster of some topics on the first of n nodes.
func drawCluster(t *rapid.T, n int) (topics []Topic) {
	old := rapid.IntRange(1, n).Draw(t, "nodes before")
	for i := range rapid.IntRange(1, 8).Draw(t, "topics") {
		r := Request{Topic: topic(i), Count: rapid.IntRange(1, 12).Draw(t, "partitions"), ReplicationFactor: rapid.IntRange(1, min(old, 3)).Draw(t, "rf"), Nodes: nodes(old)}
		topics = append(topics, Topic{ID: r.Topic, Replicas: Place(r)})
	}
	return topics
}

func cloned(topics []Topic) (out []Topic) {
	for _, t := range topics {
		c := Topic{ID: t.ID}
		for _, replicas := range t.Replicas {
			c.Replicas = append(c.Replicas, slices.Clone(replicas))
		}
		out = append(out, c)
	}
	return out
}

// moved is how many replicas are where there was none before. It checks that no partition has a node twice, or fewer replicas.
func moved(t *rapid.T, before, after []Topic) (n int) {
	for i := range before {
		for p, replicas := range after[i].Replicas {
			if len(replicas) != len(before[i].Replicas[p]) || len(replicas) != len(slices.Compact(slices.Sorted(slices.Values(replicas)))) {
				t.Fatalf("%v became %v", before[i].Replicas[p], replicas)
			}
			for _, id := range replicas {
				if !slices.Contains(before[i].Replicas[p], id) {
					n++
				}
			}
		}
	}
	return n
}

// apart is by how much the node with most replicas has more than the one with least.
func apart(topics []Topic, nodes []Node) int {
	has := map[protocol.NodeID]int{}
	for _, n := range nodes {
		has[n.ID] = 0
	}
	for _, t := range topics {
		for _, replicas := range t.Replicas {
			for _, id := range replicas {
				has[id]++
			}
		}
	}
	counts := slices.Sorted(maps.Values(has))
	return counts[len(counts)-1] - counts[0]
}

// led is a topic with the preferred leaders alone.
func led(t Topic) []Topic {
	out := Topic{}
	for _, replicas := range t.Replicas {
		out.Replicas = append(out.Replicas, replicas[:1])
	}
	return []Topic{out}
}

// However nodes joined, each has its share of every topic and of all together afterwards, and doing it again moves nothing.
func TestASpreadClusterIsEven(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		all := nodes(rapid.IntRange(1, 7).Draw(t, "nodes"))
		before := drawCluster(t, len(all))
		after := cloned(before)
		Spread(after, all)
		moved(t, before, after)
		if d := apart(after, all); d > 1 {
			t.Errorf("one node has %d replicas more than another", d)
		}
		for i := range after {
			if d := apart(after[i:i+1], all); d > 1 {
				t.Errorf("one node has %d replicas of a topic more than another: %v", d, after[i].Replicas)
			}
			if d := apart(led(after[i]), all); d > 1 {
				t.Errorf("one node leads %d partitions of a topic more than another: %v", d, after[i].Replicas)
			}
		}
		again := cloned(after)
		Spread(again, all)
		if n := moved(t, after, again); n > 0 {
			t.Errorf("%d replicas move again", n)
		}
	})
}

// Who joins gets a share, and nothing else moves.
func TestANewcomerCostsItsShare(t *testing.T) {
	var before []Topic
	total := 0
	for i := range 20 {
		before = append(before, Topic{ID: topic(i), Replicas: Place(Request{Topic: topic(i), Count: 12, ReplicationFactor: 3, Nodes: nodes(5)})})
		total += 36
	}
	after := cloned(before)
	Spread(after, nodes(6))
	n := 0
	for i := range before {
		for p, replicas := range after[i].Replicas {
			for _, id := range replicas {
				if !slices.Contains(before[i].Replicas[p], id) {
					n++
				}
			}
		}
	}
	if fair := total / 6; n > fair*6/5 {
		t.Errorf("%d of %d replicas moved, the newcomer's share is %d", n, total, fair)
	}
}

// Nobody who stays loses a replica, and what the leaving ones had is spread over the others.
func TestVacatedNodesHaveNothing(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		all := nodes(rapid.IntRange(2, 7).Draw(t, "nodes"))
		before := drawCluster(t, len(all))
		after := cloned(before)
		leaving := all[0].ID
		Vacate(after, []protocol.NodeID{leaving}, all[1:])
		had, keep := 0, 0
		for i := range before {
			for p, replicas := range before[i].Replicas {
				if slices.Contains(replicas, leaving) {
					had++
				}
				if slices.Contains(after[i].Replicas[p], leaving) {
					keep++
					if len(replicas) < len(all) {
						t.Errorf("%v keeps its node, though there are others", replicas)
					}
				}
			}
		}
		if n := moved(t, before, after); n != had-keep {
			t.Errorf("%d replicas moved of %d on the node, %d are left", n, had, keep)
		}
	})
}

func TestSpreadUsesEveryRack(t *testing.T) {
	topics := []Topic{{ID: topic(1), Replicas: Place(Request{Topic: topic(1), Count: 12, ReplicationFactor: 2, Nodes: nodes(2)})}}
	all := nodes(4)
	all[0].Rack, all[1].Rack, all[2].Rack, all[3].Rack = "a", "a", "b", "b"
	Spread(topics, all)
	for _, replicas := range topics[0].Replicas {
		if (replicas[0] <= 2) == (replicas[1] <= 2) {
			t.Errorf("replicas %v share a rack", replicas)
		}
	}
	if d := apart(topics, all); d > 1 {
		t.Errorf("one node has %d replicas more than another: %v", d, topics[0].Replicas)
	}
}

func TestMoreAndFewerReplicasAreEven(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		all := nodes(rapid.IntRange(1, 7).Draw(t, "nodes"))
		before := drawCluster(t, len(all))
		after, factor := cloned(before), rapid.IntRange(1, len(all)).Draw(t, "rf after")
		(*Budget)(nil).Resize(after, factor, all)
		for i := range after {
			for p, replicas := range after[i].Replicas {
				had := before[i].Replicas[p]
				if len(replicas) != factor || replicas[0] != had[0] {
					t.Fatalf("%v became %v", had, replicas)
				}
				for _, id := range replicas[:min(len(replicas), len(had))] {
					if !slices.Contains(had, id) {
						t.Fatalf("%v became %v", had, replicas)
					}
				}
			}
		}
	})
}

// Nodes that join get their share of every topic, and lead theirs, by as few moves as they get replicas; nothing goes from one of the others to another.
func TestNodesThatJoinAreFilled(t *testing.T) {
	for _, c := range []struct{ nodes, joined, partitions, factor int }{{3, 1, 12, 3}, {3, 2, 12, 3}, {1, 2, 6, 1}, {5, 1, 50, 2}, {2, 3, 10, 2}} {
		old, all, joined := nodesUpTo(c.nodes), nodesUpTo(c.nodes+c.joined), []protocol.NodeID{}
		for _, n := range all[c.nodes:] {
			joined = append(joined, n.ID)
		}
		topics, free := []Topic{{ID: protocol.TopicID{7}}}, [][]bool{slices.Repeat([]bool{true}, c.partitions)}
		topics[0].Replicas = Place(Request{Topic: topics[0].ID, Count: c.partitions, ReplicationFactor: c.factor, Nodes: old})
		moves := 0
		for {
			moved := (*Budget)(nil).Fill(topics, all, joined, 2, free)
			if len(moved) > 2 {
				t.Fatalf("%+v: %d move at a time", c, len(moved))
			}
			if len(moved) == 0 {
				break
			}
			moves += len(moved)
			free[0] = slices.Repeat([]bool{true}, c.partitions)
		}
		Lead(topics, all, joined)
		has, leads := map[protocol.NodeID]int{}, map[protocol.NodeID]int{}
		for _, replicas := range topics[0].Replicas {
			leads[replicas[0]]++
			for _, id := range replicas {
				has[id]++
			}
		}
		got := 0
		for _, n := range all {
			if share := c.partitions * c.factor / len(all); has[n.ID] < share || has[n.ID] > share+1 || leads[n.ID] < c.partitions/len(all) {
				t.Errorf("%+v: node %d has %d replicas and leads %d", c, n.ID, has[n.ID], leads[n.ID])
			}
		}
		for _, id := range joined {
			got += has[id]
		}
		if moves != got {
			t.Errorf("%+v: %d moves for %d replicas", c, moves, got)
		}
	}
}

// nodesUpTo are nodes 1 to n.
func nodesUpTo(n int) (out []Node) {
	for i := range n {
		out = append(out, Node{ID: protocol.NodeID(i + 1)})
	}
	return out
}
