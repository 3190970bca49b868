package scenarios

import (
	"io"
	"strings"
	"time"

	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/simulations/sim"
)

// streamsStaleLeader checks that results stay exact if tasks restore their stores from a deposed leader.
func streamsStaleLeader(seed uint64, trace io.Writer) *Result {
	shape := func(p *Plan, s *sim.Stream) {
		drawStreams(p, s)
		p.Clients.Replicas = 3
		p.Clients.Performers = 1
		p.Clients.Pace = 400 * time.Millisecond
		p.Strikes = 0
		p.Span = 25 * time.Second
		p.plot = restoreFromStaleLeader
	}
	return scenario{name: "streams-stale-leader", shape: shape}.run(seed, trace)
}

// restoreFromStaleLeader splits the leader of a changelog from the other nodes, and lets the application commit more
// state. The instances then restart with the metadata of that node, whose changelog ends too early.
func restoreFromStaleLeader(sc *scene) []act {
	var stale *node
	var staleEnd int64
	split := func() {
		stale = sc.leader
		staleEnd = sc.committed[sc.key].end
		sc.isolate(stale, true)
		sc.restartInstances(func(n *node) bool { return n != stale })
	}
	hasGrown := func() bool { return sc.committed[sc.key].end > staleEnd+1 }
	restartStale := func() { sc.restartInstances(func(n *node) bool { return n == stale }) }
	return []act{
		sc.chooseChangelog, do(split), sc.succession(), pause(3 * time.Second), hasGrown,
		do(restartStale), pause(1200 * time.Millisecond), do(sc.healPrograms),
		pause(4 * time.Second), pause(3 * time.Second), // an act has at most actMax
	}
}

// chooseChangelog makes a random changelog partition the subject of the scene, once one exists.
func (sc *scene) chooseChangelog() bool {
	var candidates []protocol.TopicPartition
	for topic := range sc.newest.EachTopic {
		for index, p := range topic.EachPartition {
			if strings.HasSuffix(topic.Name, "-changelog") && p.Leader != protocol.NoNode {
				candidates = append(candidates, protocol.TopicPartition{Topic: topic.ID, Partition: index})
			}
		}
	}
	if len(candidates) == 0 {
		return false
	}
	sc.key = candidates[sc.chance.IntN(len(candidates))]
	sc.leader = sc.nodes[sc.decided(sc.key).Leader-1]
	return sc.committed[sc.key].end > 0
}

// restartInstances kills the instances. Their next processes reach only some nodes.
func (sc *scene) restartInstances(reaches func(*node) bool) {
	for _, host := range sc.programs {
		if p := host.Process(); p != nil {
			p.Kill()
		}
		for _, n := range sc.nodes {
			sc.world.Wire(host, n.host).Cut = !reaches(n)
			sc.world.Wire(n.host, host).Cut = !reaches(n)
		}
	}
}

func pause(left time.Duration) act {
	return func() bool {
		left -= actEvery
		return left < 0
	}
}
