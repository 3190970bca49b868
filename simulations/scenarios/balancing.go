package scenarios

import (
	"crypto/rand"
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/invariant"
	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/simulations/internal/workload"
	"github.com/troupe-broker/troupe/simulations/sim"
)

const (
	balanceInterval = 100 * time.Millisecond // auto.balance.interval.ms
	repairAfter     = time.Second            // auto.replica.repair.after.ms
)

// balancing runs a cluster that moves partitions by itself under a steady, skewed load. It uses the operator's
// blocking admin client, and the workload and safety checkers of the other cluster scenarios.
type balancing struct {
	*operator
	gossip     *gossip
	partitions []protocol.TopicPartition
	pinned     map[protocol.TopicPartition]bool
	racks      int // 0: nodes have no rack

	offlineAt  map[protocol.NodeID]time.Duration // of the nodes that are fenced or shutting down
	repairable map[protocol.NodeID]time.Duration // when a node was last seen offline for repairDelay
	changedAt  time.Duration                     // of the last change of an assignment or leader
	// repairDelay is the least time between the images that show a node offline and its repair. It is 0 if faults can
	// delay a commit, because the controller counts from its proposal.
	repairDelay time.Duration
}

// Balancing checks that automatic moves are safe and come to an end, whatever gossip reports.
func Balancing(seed uint64, trace io.Writer) *Result {
	draw := sim.NewStream(seed, "balancing")
	r := newRun(seed, drawBalancing(draw), trace)
	b := &balancing{
		operator: &operator{run: r, draw: draw, conns: map[*node]*blockingConn{}}, gossip: newGossip(r),
		pinned: map[protocol.TopicPartition]bool{}, racks: []int{0, 0, 2, 3}[draw.IntN(4)],
		offlineAt: map[protocol.NodeID]time.Duration{}, repairable: map[protocol.NodeID]time.Duration{},
	}
	old := rand.Reader
	rand.Reader = r.crypto
	defer func() { rand.Reader = old }()
	invariant.Reset()
	for _, phase := range []func(){b.startNodes, b.startLoad, b.injectFaults, b.checkSettles, func() { b.drain() }} {
		if b.ok() {
			phase()
		}
	}
	out := r.result()
	out.Scenario, out.Drawn = "balancing", strings.Join(append(b.story, out.Drawn), "; ")
	return out
}

func drawBalancing(s *sim.Stream) Plan {
	replicas := []int{1, 2, 3, 3}[s.IntN(4)]
	p := Plan{
		Nodes: 4 + s.IntN(2), Link: sim.DefaultLink, Timing: sim.DefaultTiming, LogDirs: "/one", Leisurely: true,
		Downtime: 300 * time.Millisecond, Settle: balanceInterval, SegmentBytes: 16 << 10, IndexBytes: 1000,
		Clients: workload.Settings{
			Replicas: replicas, MinISR: min(replicas, 2), Pace: balanceInterval, FetchBytes: 64 << 10,
		},
	}
	for _, mean := range []*time.Duration{&p.Kills, &p.PowerLosses, &p.CleanStops, &p.Pauses, &p.Wires} {
		if s.Chance(0.25) {
			*mean = s.Duration(time.Second, 4*time.Second)
		}
	}
	return p
}

func (b *balancing) anyNode() *node { return b.nodes[b.draw.IntN(len(b.nodes))] }

func (b *balancing) startNodes() {
	b.note("%d nodes in %d racks", len(b.nodes), b.racks)
	b.configure, b.onImage = b.gossip.configure, b.checkImage
	for i, n := range b.nodes {
		n.overrides = map[string]string{
			"auto.balance.interval.ms": fmt.Sprint(balanceInterval.Milliseconds()), "auto.balance.min.rate": "100",
			"auto.replica.repair.after.ms": fmt.Sprint(repairAfter.Milliseconds()), "broker.rack": "",
		}
		if b.racks > 0 {
			n.overrides["broker.rack"] = fmt.Sprint(i % b.racks)
		}
		n.boot()
	}
	b.await(b.unhealthy)
}

// startLoad pins one partition by assignment and at times another by reassignment, and loads one node most.
func (b *balancing) startLoad() {
	replicas := func() (ids []int32) {
		for _, n := range b.shuffled(b.nodes)[:b.plan.Clients.Replicas] {
			ids = append(ids, int32(n.id))
		}
		return ids
	}
	b.create(kmsg.CreateTopicsRequestTopic{
		Topic: "assigned", NumPartitions: -1, ReplicationFactor: -1,
		ReplicaAssignment: []kmsg.CreateTopicsRequestTopicReplicaAssignment{{Replicas: replicas()}},
	})
	b.pinned[b.partitions[0]] = true
	b.create(kmsg.CreateTopicsRequestTopic{
		Topic: "placed", NumPartitions: int32(len(b.nodes) + 1), ReplicationFactor: int16(b.plan.Clients.Replicas),
	})
	if b.draw.Chance(0.3) {
		req := kmsg.NewPtrAlterPartitionAssignmentsRequest()
		req.Topics = []kmsg.AlterPartitionAssignmentsRequestTopic{{Topic: "placed"}}
		req.Topics[0].Partitions = []kmsg.AlterPartitionAssignmentsRequestTopicPartition{{Replicas: replicas()}}
		insist(b.operator, req, func(r *kmsg.AlterPartitionAssignmentsResponse) int16 {
			if r.ErrorCode != 0 {
				return r.ErrorCode
			}
			return r.Topics[0].Partitions[0].ErrorCode
		})
		b.await(b.unsettled)
		b.pinned[b.partitions[1]] = true
	}
	var rates []workload.Rate
	for i, key := range b.partitions {
		if b.ok() && (b.decided(key).Leader == b.decided(b.partitions[1]).Leader || i < 3) {
			rates = append(rates, workload.Rate{Partition: key, Records: 1 + b.draw.IntN(5)})
		}
	}
	b.producers = append(b.producers, workload.StartSteadyProducer(b.stage, "producer", rates))
	if b.draw.Chance(0.25) {
		b.consumers = append(b.consumers, workload.StartConsumer(b.stage, "consumer"))
	}
}

func (b *balancing) create(topic kmsg.CreateTopicsRequestTopic) {
	t := &workload.Topic{Partitions: max(topic.NumPartitions, 1)}
	t.Name, t.Replicated, t.MinISR = topic.Topic, b.plan.Clients.Replicas > 1, b.plan.Clients.MinISR
	topic.Configs = []kmsg.CreateTopicsRequestTopicConfig{
		{Name: "min.insync.replicas", Value: kmsg.StringPtr(fmt.Sprint(t.MinISR))},
	}
	req := &kmsg.CreateTopicsRequest{Version: 7, TimeoutMillis: 5000, Topics: []kmsg.CreateTopicsRequestTopic{topic}}
	insist(b.operator, req, func(r *kmsg.CreateTopicsResponse) int16 {
		t.ID = r.Topics[0].TopicID
		return r.Topics[0].ErrorCode
	})
	b.stage.Use(t)
	for i := range t.Partitions {
		b.partitions = append(b.partitions, protocol.TopicPartition{Topic: t.ID, Partition: i})
	}
}
