package scenarios

import (
	"cmp"
	"fmt"
	"iter"
	"slices"
	"strconv"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/actors/record"
	"github.com/troupe-broker/troupe/cluster/image"
	"github.com/troupe-broker/troupe/simulations/sim"
)

// script is a client as sequential code. It is a coroutine that runs only within an event of the world, so the seed
// still determines everything.
type script struct {
	*backupRun
	name         string
	rng          *sim.Stream
	links        map[*node]*scriptConn
	coordinators [2]*node // by the key type of FindCoordinator

	resume func() (struct{}, bool)
	yield  func(struct{}) bool
	stop   func()
	// wake ends the current wait early. It is nil if that is a sleep.
	wake        func()
	ended, done bool
}

type scriptConn struct {
	blockingConn
	script *script
}

// Received implements sim.Client.
func (c *scriptConn) Received(frame []byte) {
	c.response = frame
	c.script.notify()
}

// Closed implements sim.Client.
func (c *scriptConn) Closed() {
	c.closed = true
	c.script.notify()
}

func (b *backupRun) spawn(name string, run func(*script)) *script {
	s := &script{backupRun: b, name: name, rng: b.world.Stream("script/" + name), links: map[*node]*scriptConn{}}
	s.resume, s.stop = iter.Pull(func(yield func(struct{}) bool) {
		s.yield = yield
		run(s)
		s.done = true
	})
	b.scripts = append(b.scripts, s)
	b.world.After(0, func() { s.resume() })
	return s
}

// endScripts lets each run to its end: it no longer waits, and all its requests fail.
func (b *backupRun) endScripts() {
	for _, s := range b.scripts {
		s.ended = true
		s.stop()
	}
	b.scripts = nil
}

func (s *script) alive() bool { return !s.ended && s.ok() }

func (s *script) active() bool { return s.alive() && !s.stopping }

func (s *script) notify() {
	if s.wake != nil {
		s.wake()
	}
}

// wait returns after some time, or when a notification finds that done holds. done may be nil.
func (s *script) wait(limit time.Duration, done func() bool) {
	if s.ended || done != nil && done() {
		return
	}
	resume := func() { s.resume() }
	timer := s.world.After(limit, resume)
	if done != nil {
		s.wake = func() {
			if done() && s.world.Cancel(timer) {
				s.world.After(0, resume)
			}
		}
	}
	s.yield(struct{}{})
	s.wake = nil
}

func (s *script) pause(mean time.Duration) { s.wait(s.rng.Exp(mean), nil) }

// think is the pause of a producer, which ends early when a mark is held up.
func (s *script) think(mean time.Duration) {
	holds := s.holds
	s.wait(s.rng.Exp(mean), func() bool { return s.holds != holds })
}

// retry repeats a step until it succeeds, and reports whether it did before the script had to end.
func (s *script) retry(step func() error) bool {
	for backoff := 10 * time.Millisecond; s.alive(); backoff = min(2*backoff, 200*time.Millisecond) {
		if step() == nil {
			return true
		}
		s.pause(backoff)
	}
	return false
}

// request returns the response of n, which may be nil. After errNoResponse, the request may take effect at any time.
func request[R kmsg.Response](s *script, n *node, req kmsg.Request) (resp R, err error) {
	if n == nil || !n.ready() || !s.alive() {
		return resp, kerr.BrokerNotAvailable
	}
	c := s.links[n]
	if c == nil || c.closed || c.conn.Process().Dead() {
		c = &scriptConn{script: s}
		c.conn = s.net.Dial(n.host, c, n.accept)
		if c.conn == nil {
			return resp, kerr.BrokerNotAvailable
		}
		s.links[n] = c
	}
	c.response = nil
	c.conn.Send(kmsg.NewRequestFormatter().AppendRequest(nil, req, 1)[4:])
	s.wait(time.Second, func() bool { return c.closed || c.response != nil })
	if c.response == nil {
		c.closed = true
		c.conn.Close()
		return resp, errNoResponse
	}
	resp, header := req.ResponseKind().(R), 4
	if resp.IsFlexible() {
		header++
	}
	err = resp.ReadFrom(c.response[header:])
	s.must(err)
	return resp, err
}

// anyNode returns a random one that is ready, or nil.
func (s *script) anyNode() *node {
	first := s.rng.IntN(len(s.nodes))
	for i := range s.nodes {
		if n := s.nodes[(first+i)%len(s.nodes)]; n.ready() {
			return n
		}
	}
	return nil
}

// metadata stands in for a Metadata request to any node.
func (s *script) metadata() *image.Image {
	if n := s.anyNode(); n != nil {
		return n.life.broker.Images().Load()
	}
	return image.Empty()
}

func (s *script) leaderOf(key protocol.TopicPartition) *node {
	if _, p := s.metadata().Find(key); p != nil && p.Leader != protocol.NoNode {
		return s.nodes[p.Leader-1]
	}
	return nil
}

// The key types of FindCoordinator.
const groupKey, transactionKey = 0, 1

// coordinate sends a request to a coordinator. Each internal topic has one partition, so the name does not matter.
func coordinate[R kmsg.Response](s *script, keyType int8, req kmsg.Request, code func(R) int16) error {
	if s.coordinators[keyType] == nil {
		find := &kmsg.FindCoordinatorRequest{Version: 3, CoordinatorKey: s.name, CoordinatorType: keyType}
		found, err := request[*kmsg.FindCoordinatorResponse](s, s.anyNode(), find)
		if err != nil || found.ErrorCode != 0 {
			return kerr.CoordinatorNotAvailable
		}
		s.coordinators[keyType] = s.nodes[found.NodeID-1]
	}
	resp, err := request[R](s, s.coordinators[keyType], req)
	if err == nil {
		err = kerr.ErrorForCode(code(resp))
	}
	if err != nil && err != kerr.ConcurrentTransactions {
		s.coordinators[keyType] = nil
	}
	return err
}

// stored is a record that was read from a partition or from a restore point.
type stored struct {
	offset int64
	// serial identifies its write. It is 0 if the record is not as a client has sent it.
	serial int
}

// serialOf returns the number in a record's header, if the key and the value are those that were sent with it.
func (m *backupModel) serialOf(r record.Record) int {
	if len(r.Headers) != 1 {
		return 0
	}
	serial, _ := strconv.Atoi(string(r.Headers[0].Value))
	if w := m.write(serial); w == nil || string(r.Key) != w.key || !slices.Equal(r.Value, w.value()) {
		return 0
	}
	return serial
}

// fetched is a response with read_committed.
type fetched struct {
	records          []stored
	next, start, end int64 // end is the high watermark
}

func (s *script) fetchFrom(key protocol.TopicPartition, offset int64, wait time.Duration) (out fetched, err error) {
	req, p := kmsg.NewPtrFetchRequest(), kmsg.NewFetchRequestTopicPartition()
	p.Partition, p.FetchOffset, p.PartitionMaxBytes = key.Partition, offset, 1<<16
	req.Version, req.IsolationLevel, req.MinBytes, req.MaxWaitMillis = 13, 1, 1, int32(wait.Milliseconds())
	req.Topics = []kmsg.FetchRequestTopic{{TopicID: key.Topic, Partitions: []kmsg.FetchRequestTopicPartition{p}}}
	resp, err := request[*kmsg.FetchResponse](s, s.leaderOf(key), req)
	if err != nil || len(resp.Topics) == 0 {
		return out, cmp.Or(err, errNoResponse)
	}
	got := &resp.Topics[0].Partitions[0]
	out = fetched{next: offset, start: got.LogStartOffset, end: got.HighWatermark}
	aborted, data := got.AbortedTransactions, got.RecordBatches
	for size, err := record.Peek(data); err == nil && size <= len(data); size, err = record.Peek(data) {
		batch := record.Batch(data[:size])
		data, out.next = data[size:], max(out.next, batch.NextOffset())
		covers := func(t kmsg.FetchResponseTopicPartitionAbortedTransaction) bool {
			return t.ProducerID == batch.ProducerID() && t.FirstOffset <= batch.BaseOffset()
		}
		if commit, _, isMarker := batch.Marker(); isMarker && !commit {
			aborted = slices.DeleteFunc(aborted, covers)
		}
		if batch.IsControl() || batch.IsTransactional() && slices.ContainsFunc(aborted, covers) {
			continue
		}
		s.must(batch.Each(&record.Decoder{}, func(r record.Record) error {
			if r.Offset >= offset {
				out.records = append(out.records, stored{r.Offset, s.serialOf(r)})
			}
			return nil
		}))
	}
	return out, kerr.ErrorForCode(got.ErrorCode)
}

// position returns the stable offset of a group, or -1.
func (s *script) position(group, topic string, partition int32) (offset int64, err error) {
	err = coordinate(s, groupKey, &kmsg.OffsetFetchRequest{
		Version: 7, Group: group, RequireStable: true,
		Topics: []kmsg.OffsetFetchRequestTopic{{Topic: topic, Partitions: []int32{partition}}},
	}, func(r *kmsg.OffsetFetchResponse) int16 {
		if r.ErrorCode != 0 {
			return r.ErrorCode
		}
		offset = r.Topics[0].Partitions[0].Offset
		return r.Topics[0].Partitions[0].ErrorCode
	})
	return offset, err
}

// batchOf returns a request with some writes to one partition. Version 13 names the topic by its ID.
func (s *script) batchOf(writes []*write, producer record.Options, version int16) *kmsg.ProduceRequest {
	b, l := record.NewBuilder(producer), writes[0].log
	for _, w := range writes {
		serial := []record.Header{{Key: "serial", Value: fmt.Append(nil, w.serial)}}
		b.Append(s.env.Wall().UnixMilli(), []byte(w.key), w.value(), serial)
	}
	batch, err := b.Build()
	s.must(err)
	req := &kmsg.ProduceRequest{Version: version, Acks: -1, TimeoutMillis: 800, Topics: []kmsg.ProduceRequestTopic{{
		Topic: l.topic.name, TopicID: l.key.Topic,
		Partitions: []kmsg.ProduceRequestTopicPartition{{Partition: l.key.Partition, Records: batch}},
	}}}
	if producer.Transactional {
		req.TransactionID = &s.name
	}
	return req
}

// deliver sends a batch once, and notes its acknowledgement.
func (s *script) deliver(writes []*write, req *kmsg.ProduceRequest) error {
	resp, err := request[*kmsg.ProduceResponse](s, s.leaderOf(writes[0].log.key), req)
	if err != nil {
		return err
	}
	p := resp.Topics[0].Partitions[0]
	if p.ErrorCode != 0 {
		return kerr.ErrorForCode(p.ErrorCode)
	}
	for i, w := range writes {
		w.offset, w.acked = p.BaseOffset+int64(i), s.world.Now()
		s.world.Trace.Printf("%s: %v is acknowledged", s.name, w)
	}
	s.stage.Acked++
	return nil
}
