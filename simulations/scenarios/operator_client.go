package scenarios

import (
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/actors/record"
	"github.com/troupe-broker/troupe/simulations/sim"
)

const plainTopic, compactedTopic, transactionalTopic = "plain", "compacted", "transactional"

var errNoResponse = errors.New("no response")

// blockingConn is a client connection with one request in flight.
type blockingConn struct {
	conn     *sim.Conn
	response []byte
	closed   bool
}

// Received implements sim.Client.
func (c *blockingConn) Received(frame []byte) { c.response = frame }

// Closed implements sim.Client.
func (c *blockingConn) Closed() { c.closed = true }

// call runs the world until n responds. It returns nil if n is nil or down, or does not respond in time.
func (o *operator) call(n *node, req kmsg.Request) kmsg.Response {
	if n == nil || !n.ready() || !o.ok() {
		return nil
	}
	c := o.conns[n]
	if c == nil || c.closed || c.conn.Process().Dead() {
		c = &blockingConn{}
		c.conn = o.net.Dial(n.host, c, n.accept)
		if c.conn == nil {
			return nil
		}
		o.conns[n] = c
	}
	c.response = nil
	c.conn.Send(kmsg.NewRequestFormatter().AppendRequest(nil, req, 1)[4:])
	o.until(5*time.Second, func() bool { return c.closed || c.response != nil })
	if c.response == nil {
		c.closed = true
		c.conn.Close()
		return nil
	}
	resp, header := req.ResponseKind(), 4
	if resp.IsFlexible() {
		header++
	}
	o.must(resp.ReadFrom(c.response[header:]))
	return resp
}

// insist sends req to each node in turn until one responds with error code 0.
func insist[R kmsg.Response](o *operator, req kmsg.Request, code func(R) int16) {
	o.await(func() error {
		var codes []int16
		for _, n := range o.nodes {
			if resp, ok := o.call(n, req).(R); ok {
				codes = append(codes, code(resp))
				if codes[len(codes)-1] == 0 {
					return nil
				}
			}
		}
		return fmt.Errorf("%s fails with error codes %v", kmsg.NameForKey(req.Key()), codes)
	})
}

// voters returns the voters that have the whole metadata log.
func (o *operator) voters() (ids []protocol.NodeID) {
	req := &kmsg.DescribeQuorumRequest{Topics: []kmsg.DescribeQuorumRequestTopic{
		{Topic: "__cluster_metadata", Partitions: make([]kmsg.DescribeQuorumRequestTopicPartition, 1)},
	}}
	if resp, ok := o.call(o.nodes[0], req).(*kmsg.DescribeQuorumResponse); ok && resp.ErrorCode == 0 {
		p := resp.Topics[0].Partitions[0]
		for _, v := range p.CurrentVoters {
			if v.LogEndOffset >= p.HighWatermark {
				ids = append(ids, protocol.NodeID(v.ReplicaID))
			}
		}
	}
	return ids
}

func (o *operator) createTopic(name string) {
	topic := kmsg.CreateTopicsRequestTopic{Topic: name, NumPartitions: -1, ReplicationFactor: -1}
	var replicas []int32
	for _, n := range o.shuffled(o.nodes[:3]) {
		replicas = append(replicas, int32(n.id))
	}
	topic.ReplicaAssignment = []kmsg.CreateTopicsRequestTopicReplicaAssignment{{Replicas: replicas}}
	set := func(key, value string) {
		topic.Configs = append(topic.Configs, kmsg.CreateTopicsRequestTopicConfig{Name: key, Value: &value})
	}
	if len(o.nodes) == 3 {
		set("min.insync.replicas", "2")
	} else {
		set("min.insync.replicas", "1") // an unclean election needs two replicas that are not eligible
	}
	if name == compactedTopic {
		set("cleanup.policy", "compact")
		set("min.cleanable.dirty.ratio", "0.01")
	}
	if o.bucket != nil {
		for _, setting := range tieredSettings {
			key, value, _ := strings.Cut(setting, "=")
			set(key, value)
		}
	}
	t := &trackedTopic{name: name}
	req := &kmsg.CreateTopicsRequest{Version: 7, TimeoutMillis: 5000, Topics: []kmsg.CreateTopicsRequestTopic{topic}}
	insist(o, req, func(r *kmsg.CreateTopicsResponse) int16 {
		t.key.Topic = r.Topics[0].TopicID
		return r.Topics[0].ErrorCode
	})
	o.topics = append(o.topics, t)
}

// work writes to all topics, and at times leaves time for checkpoints and compaction.
func (o *operator) work() {
	o.writeSome()
	o.transact(o.topics[2])
	if o.draw.Chance(0.5) {
		o.sleep(o.draw.Duration(0, 600*time.Millisecond))
	}
}

func (o *operator) writeSome() {
	for _, t := range o.topics[:2] {
		for range 2 + o.draw.IntN(5) {
			o.await(func() error { return o.produce(o.leader(t.key), t) })
		}
	}
}

// transact runs two transactions of one record, and commits or aborts each.
func (o *operator) transact(t *trackedTopic) {
	id := t.name
	insist(o, &kmsg.FindCoordinatorRequest{Version: 3, CoordinatorKey: id, CoordinatorType: 1},
		func(r *kmsg.FindCoordinatorResponse) int16 { return r.ErrorCode })
	p := record.Options{Idempotent: true, Transactional: true}
	insist(o, &kmsg.InitProducerIDRequest{Version: 2, TransactionalID: &id, TransactionTimeoutMillis: 600_000},
		func(r *kmsg.InitProducerIDResponse) int16 {
			p.ProducerID, p.Epoch = r.ProducerID, r.ProducerEpoch
			return r.ErrorCode
		})
	for ; p.BaseSequence < 2; p.BaseSequence++ {
		insist(o, &kmsg.AddPartitionsToTxnRequest{
			Version: 3, TransactionalID: id, ProducerID: p.ProducerID, ProducerEpoch: p.Epoch,
			Topics: []kmsg.AddPartitionsToTxnRequestTopic{{Topic: t.name, Partitions: []int32{0}}},
		}, func(r *kmsg.AddPartitionsToTxnResponse) int16 { return r.Topics[0].Partitions[0].ErrorCode })
		r, req := o.newRecord(t, p)
		r.aborted = o.draw.Chance(0.5)
		o.await(func() error { return o.send(o.leader(t.key), t, r, req) })
		insist(o, &kmsg.EndTxnRequest{
			Version: 3, TransactionalID: id, ProducerID: p.ProducerID, ProducerEpoch: p.Epoch, Commit: !r.aborted,
		}, func(r *kmsg.EndTxnResponse) int16 { return r.ErrorCode })
	}
}

func (o *operator) produce(n *node, t *trackedTopic) error {
	r, req := o.newRecord(t, record.Options{})
	return o.send(n, t, r, req)
}

// newRecord builds a batch of one unique record. In the compacted topic it may reuse the key of an earlier one.
func (o *operator) newRecord(t *trackedTopic, producer record.Options) (*trackedRecord, *kmsg.ProduceRequest) {
	o.written++
	r := &trackedRecord{serial: o.written, key: fmt.Append(nil, o.written)}
	if t.name == compactedTopic && len(t.records) > 0 && o.leader(t.key) != nil && o.draw.Chance(0.4) {
		r.key = t.records[o.draw.IntN(len(t.records))].key
		for _, other := range t.records {
			other.superseded = other.superseded || string(other.key) == string(r.key)
		}
	}
	b := record.NewBuilder(producer)
	b.Append(o.env.Wall().UnixMilli(), r.key, fmt.Append(nil, "value-", r.serial), nil)
	batch, err := b.Build()
	o.must(err)
	r.stored = batch[record.CRCAt:]
	req := &kmsg.ProduceRequest{Version: 9, Acks: -1, TimeoutMillis: 1000, Topics: []kmsg.ProduceRequestTopic{
		{Topic: t.name, Partitions: []kmsg.ProduceRequestTopicPartition{{Records: batch}}},
	}}
	if producer.Transactional {
		req.TransactionID = &t.name
	}
	return r, req
}

// send tracks r if n acknowledges it.
func (o *operator) send(n *node, t *trackedTopic, r *trackedRecord, req *kmsg.ProduceRequest) error {
	err := errNoResponse
	if resp, ok := o.call(n, req).(*kmsg.ProduceResponse); ok {
		p := resp.Topics[0].Partitions[0]
		r.offset, err = p.BaseOffset, kerr.ErrorForCode(p.ErrorCode)
	}
	if err != nil {
		return fmt.Errorf("cannot write to %s: %w", t.name, err)
	}
	t.records = append(t.records, r)
	o.stage.Acked++
	return nil
}

// fetch sends one Fetch request with read_committed. Followers respond too.
func (o *operator) fetch(n *node, t *trackedTopic, offset int64) (*kmsg.FetchResponseTopicPartition, error) {
	req, p := kmsg.NewPtrFetchRequest(), kmsg.NewFetchRequestTopicPartition()
	p.FetchOffset, p.PartitionMaxBytes = offset, 1<<16
	req.Version, req.ReplicaID, req.IsolationLevel, req.Rack = 11, -1, 1, fmt.Sprint(int(n.id))
	if v := n.view(t.key); v != nil && offset < v.LocalStartOffset() {
		req.MinBytes, req.MaxWaitMillis = 1, 500 // as consumers do: each chunk needs a download
	}
	req.Topics = []kmsg.FetchRequestTopic{{Topic: t.name, Partitions: []kmsg.FetchRequestTopicPartition{p}}}
	resp, ok := o.call(n, req).(*kmsg.FetchResponse)
	if !ok || len(resp.Topics) == 0 {
		return nil, errNoResponse
	}
	got := &resp.Topics[0].Partitions[0]
	return got, kerr.ErrorForCode(got.ErrorCode)
}
