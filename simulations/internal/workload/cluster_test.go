package workload

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/simulations/internal/check"
	"github.com/troupe-broker/troupe/simulations/internal/model"
	"github.com/troupe-broker/troupe/simulations/sim"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// cluster is one model behind several brokers, each of which answers only for what it leads and coordinates. Every second others do, until
// all is at rest.
type cluster struct {
	w      *sim.World
	model  *model.Broker
	hosts  []*sim.Host
	rests  time.Duration // nothing moves after
	served []int         // requests, by broker
	astray int           // requests that reached one who could not answer
}

func newCluster(w *sim.World, nodes int, bug model.Bug) (*cluster, *Simulated) {
	f := &cluster{w: w, model: &model.Broker{Bug: bug}, served: make([]int, nodes)}
	e := &Simulated{World: w, Network: w.NewNetwork()}
	for i := range nodes {
		h := w.NewHost(fmt.Sprint("n", i))
		h.Boot()
		f.hosts = append(f.hosts, h)
		e.Nodes = append(e.Nodes, Node{
			Address: fmt.Sprintf("n%d:9092", i), Host: h, Server: func() check.Server { return check.Server{Node: protocol.NodeID(i), Life: i + 1} },
			Accept: func(c *sim.Conn) sim.Server {
				return &standIn{w: w, cluster: f, node: i, conn: c, delay: w.Stream(fmt.Sprint("node", c.ID))}
			},
		})
	}
	return f, e
}

// chief is the living broker that has the n-th of all duties now.
func (f *cluster) chief(n int) int {
	i := (n + int(min(f.w.Now(), f.rests)/time.Second)) % len(f.hosts)
	for f.hosts[i].Process() == nil {
		i = (i + 1) % len(f.hosts)
	}
	return i
}

func (f *cluster) coordinator(id string) int { return f.chief(int(id[len(id)-1])) }

// handle answers as broker node.
func (f *cluster) handle(node int, req kmsg.Request, wall int64) kmsg.Response {
	f.served[node]++
	if resp := f.refuse(node, req); resp != nil {
		f.astray++
		resp.SetVersion(req.GetVersion())
		return resp
	}
	resp := f.model.Handle(req, wall)
	switch resp := resp.(type) {
	case *kmsg.MetadataResponse:
		for i := range f.hosts {
			resp.Brokers = append(resp.Brokers, kmsg.MetadataResponseBroker{NodeID: int32(i), Host: fmt.Sprint("n", i), Port: 9092})
		}
		for _, t := range resp.Topics {
			for i := range t.Partitions {
				t.Partitions[i].Leader = int32(f.chief(i))
			}
		}
	case *kmsg.FindCoordinatorResponse:
		i := f.coordinator(req.(*kmsg.FindCoordinatorRequest).CoordinatorKey)
		resp.NodeID, resp.Host, resp.Port = int32(i), fmt.Sprint("n", i), 9092
	}
	return resp
}

// refuse answers what another broker has to; nil if it is for this one.
func (f *cluster) refuse(node int, req kmsg.Request) kmsg.Response {
	const notLeader, notCoordinator = int16(protocol.NotLeaderOrFollower), int16(protocol.NotCoordinator)
	led := func(partition int32) bool { return f.chief(int(partition)) == node }
	switch r := req.(type) {
	case *kmsg.ProduceRequest:
		out, all := kmsg.NewPtrProduceResponse(), true
		for _, t := range r.Topics {
			row := kmsg.ProduceResponseTopic{Topic: t.Topic, TopicID: t.TopicID}
			for _, p := range t.Partitions {
				all = all && led(p.Partition)
				part := kmsg.NewProduceResponseTopicPartition()
				part.Partition, part.ErrorCode, part.BaseOffset = p.Partition, notLeader, -1
				row.Partitions = append(row.Partitions, part)
			}
			out.Topics = append(out.Topics, row)
		}
		if !all {
			return out
		}
	case *kmsg.FetchRequest:
		out, all := kmsg.NewPtrFetchResponse(), true
		for _, t := range r.Topics {
			row := kmsg.FetchResponseTopic{Topic: t.Topic, TopicID: t.TopicID}
			for _, p := range t.Partitions {
				all = all && led(p.Partition)
				part := kmsg.NewFetchResponseTopicPartition()
				part.Partition, part.ErrorCode = p.Partition, notLeader
				row.Partitions = append(row.Partitions, part)
			}
			out.Topics = append(out.Topics, row)
		}
		if !all {
			return out
		}
	case *kmsg.ListOffsetsRequest:
		if p := r.Topics[0].Partitions[0].Partition; !led(p) {
			out, part := kmsg.NewPtrListOffsetsResponse(), kmsg.NewListOffsetsResponseTopicPartition()
			part.Partition, part.ErrorCode, part.Offset, part.Timestamp = p, notLeader, -1, -1
			out.Topics = []kmsg.ListOffsetsResponseTopic{{Topic: r.Topics[0].Topic, Partitions: []kmsg.ListOffsetsResponseTopicPartition{part}}}
			return out
		}
	case *kmsg.DeleteRecordsRequest:
		if p := r.Topics[0].Partitions[0].Partition; !led(p) {
			out, part := kmsg.NewPtrDeleteRecordsResponse(), kmsg.NewDeleteRecordsResponseTopicPartition()
			part.Partition, part.ErrorCode, part.LowWatermark = p, notLeader, -1
			out.Topics = []kmsg.DeleteRecordsResponseTopic{{Topic: r.Topics[0].Topic, Partitions: []kmsg.DeleteRecordsResponseTopicPartition{part}}}
			return out
		}
	case *kmsg.InitProducerIDRequest:
		if r.TransactionalID != nil && f.coordinator(*r.TransactionalID) != node {
			return &kmsg.InitProducerIDResponse{ErrorCode: notCoordinator, ProducerID: -1, ProducerEpoch: -1}
		}
	case *kmsg.EndTxnRequest:
		if f.coordinator(r.TransactionalID) != node {
			return &kmsg.EndTxnResponse{ErrorCode: notCoordinator, ProducerID: -1, ProducerEpoch: -1}
		}
	case *kmsg.AddPartitionsToTxnRequest:
		if f.coordinator(r.TransactionalID) != node {
			part := kmsg.AddPartitionsToTxnResponseTopicPartition{Partition: r.Topics[0].Partitions[0], ErrorCode: notCoordinator}
			row := kmsg.AddPartitionsToTxnResponseTopic{Topic: r.Topics[0].Topic, Partitions: []kmsg.AddPartitionsToTxnResponseTopicPartition{part}}
			return &kmsg.AddPartitionsToTxnResponse{Topics: []kmsg.AddPartitionsToTxnResponseTopic{row}}
		}
	}
	return nil
}

// TestClientsFindWhoCanAnswer lets leaders and coordinators move between brokers, of which one dies for good, and holds that clients find them
// again: everything goes on, everywhere, and few requests go to the wrong one.
func TestClientsFindWhoCanAnswer(t *testing.T) {
	for seed := range uint64(12) {
		set, link := everything, rough
		if seed%2 == 1 {
			set = transactional
		}
		if seed%3 == 0 {
			link = quiet
		}
		nodes := 2 + int(seed%4)/2
		s, found, f := playOn(t, nodes, seed, model.NoBug, set, func(f *cluster, n *sim.Network) {
			link(n)
			if nodes > 2 {
				f.w.After(1500*time.Millisecond, func() { f.hosts[1].Process().Kill() })
			}
		})
		if len(found) > 0 {
			t.Fatalf("seed %d: %v", seed, found)
		}
		total := 0
		for _, n := range f.served {
			total += n
		}
		if s.Acked < 50 || slices.Min(f.served) < 50 || f.astray == 0 || f.astray*5 > total {
			t.Errorf("seed %d: %d batches acknowledged, requests by broker %v, astray %d", seed, s.Acked, f.served, f.astray)
		}
	}
}
