package protoclient

import (
	"math/rand/v2"
	"sync"
	"time"

	"github.com/asynkron/protoactor-go/actor"

	"github.com/troupe-broker/troupe/actors"
	"github.com/troupe-broker/troupe/actors/client"
	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/transport/native"
)

// chunkRecords bounds a chunk, so that pooled chunks stay small and records without a key change partitions.
const chunkRecords = 512

// accumulator collects records into one request per partition, so that a record costs no message of the inner producer,
// and an unavailable partition does not delay the responses for others.
type accumulator struct {
	cluster  *native.Client
	requests []request // in the order of their first records
	topics   map[string]*topicChunks
	last     *topicChunks // saves the lookup for consecutive records of a topic
}

type topicChunks struct {
	name   string
	found  client.Topic // without partitions if the topic is unknown: the inner producer then waits for it
	sticky int32        // the partition for records without a key
	open   map[int32]*chunk
}

// chunk is a request with records for one partition.
type chunk struct {
	order   protocol.ProduceRecords
	origins []origin // by record
	bytes   int
	now     int64 // milliseconds
}

type origin struct {
	message *Produce
	sender  *actor.PID
}

var chunks = sync.Pool{New: func() any { return &chunk{} }}

func newAccumulator(cluster *native.Client) accumulator {
	return accumulator{cluster: cluster, topics: map[string]*topicChunks{}}
}

// topic looks a topic up once between two calls of take, and requests it if it is unknown.
func (a *accumulator) topic(name string) *topicChunks {
	if a.last != nil && a.last.name == name {
		return a.last
	}
	t := a.topics[name]
	if t == nil {
		found, known := a.cluster.Routes().Topic(name)
		if !known {
			a.cluster.AutoCreate(name)
		}
		sticky := client.AvailablePartition(a.cluster.Routes(), found, rand.Int32N(max(1, found.Partitions)))
		t = &topicChunks{name, found, sticky, map[int32]*chunk{}}
		a.topics[name] = t
	}
	a.last = t
	return t
}

func (a *accumulator) add(m *Produce, sender *actor.PID, size int, trace map[string]string) {
	t, partition := a.topic(m.Topic), m.partition()
	if partition == protocol.AnyPartition && t.found.Partitions > 0 {
		partition = t.sticky
		if m.Key != nil {
			partition = client.PartitionOf(m.Key, t.found.Partitions)
		}
	}
	c := t.open[partition]
	if c == nil {
		c = chunks.Get().(*chunk)
		c.order.Topic, c.order.Partition, c.order.Stamped = m.Topic, partition, true
		c.bytes, c.now = 0, time.Now().UnixMilli()
		t.open[partition], a.requests = c, append(a.requests, c)
	}
	c.order.Records = append(c.order.Records, m.record(c.now, trace))
	c.origins = append(c.origins, origin{m, sender})
	c.bytes += size
	if len(c.origins) == chunkRecords {
		delete(t.open, partition)
		t.sticky = client.AvailablePartition(a.cluster.Routes(), t.found, (t.sticky+1)%max(1, t.found.Partitions))
	}
}

func (a *accumulator) take() []request {
	requests := a.requests
	a.requests, a.last = nil, nil
	clear(a.topics)
	return requests
}

func (c *chunk) command() actors.Command { return &c.order }
func (c *chunk) size() int               { return c.bytes }

func (c *chunk) respond(to *Client, reply any) {
	answer, ok := reply.(*protocol.RecordsProduced)
	if !ok { // the inner producer may still read the chunk, so it is not reused
		for _, o := range c.origins {
			to.fail(o.sender, o.message, ErrClosed)
		}
		return
	}
	var responses []Produced // one allocation for all
	for i, o := range c.origins {
		switch row := answer.Records[i]; {
		case row.Code != protocol.None && row.Code == answer.Code:
			to.fail(o.sender, o.message, errorOf(answer.Fault))
		case row.Code != protocol.None:
			to.fail(o.sender, o.message, row.Code)
		case o.sender != nil:
			if responses == nil {
				responses = make([]Produced, len(c.origins))
			}
			responses[i] = Produced{o.message, row.Partition, row.Offset}
			to.system.Root.Send(o.sender, &responses[i])
		}
	}
	clear(c.order.Records)
	clear(c.origins)
	c.order.Records, c.origins = c.order.Records[:0], c.origins[:0]
	chunks.Put(c)
}

func (m *Produce) validate() error {
	switch {
	case m == nil || m.Topic == "":
		return invalid("a record needs a Topic")
	case m.Partition != nil && *m.Partition < 0:
		return invalid("Partition is negative; leave it nil to partition by key")
	}
	return nil
}

func (m *Produce) partition() int32 {
	if m.Partition == nil {
		return protocol.AnyPartition
	}
	return *m.Partition
}

func (m *Produce) size() int {
	return (&protocol.Record{Key: m.Key, Value: m.Value, Headers: m.Headers}).Size()
}

func (m *Produce) record(now int64, trace map[string]string) protocol.Record {
	if !m.Timestamp.IsZero() {
		now = m.Timestamp.UnixMilli()
	}
	return protocol.Record{Timestamp: now, Key: m.Key, Value: m.Value, Headers: withTrace(m.Headers, trace)}
}
