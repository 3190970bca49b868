package api

import (
	"fmt"
	"time"

	"github.com/troupe-broker/troupe/actors/mutation"
	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/actors/record"
	"github.com/troupe-broker/troupe/cluster/image"
	"github.com/troupe-broker/troupe/partition"
	"github.com/troupe-broker/troupe/partition/producer"
	"github.com/troupe-broker/troupe/transport/kafka/wire"
)

// Produce: v0-13, of which v3-13 are served.
//
// Behaviour:
//   - v0-2 carry message formats 0 and 1, which no log here holds (KIP-724). They are advertised because librdkafka before 2.11.1
//     sends everything uncompressed to a broker that does not name v0 (KAFKA-18659); whoever really uses them is answered
//     UNSUPPORTED_VERSION for every partition, and logged.
//   - A partition gets exactly one batch. It is checked here, on the connection, off the actor: format, CRC, records, timestamps,
//     keys where the topic is compacted, size. The partition gets a view of the receive buffer.
//   - acks=0 gets no response, and any error closes the connection, which makes the client refresh its metadata. The
//     request keeps its place until the partition gives its bytes back, which bounds how far a client can run ahead.
//   - A busy partition slows its clients down and rejects nothing: a retry could reorder the batches. Only one that
//     has stalled rejects them: see Call.AwaitPartitions.
//   - Of an idempotent producer that the partition does not know, nothing is taken before its first batch, if that came by this connection.
//   - A batch that is out of order only because the one before it must be retried gets a retriable error: see retries.
//   - The timeout is the partition's to keep; a partition that keeps silent is given up a little later.
//   - compression.type other than "producer" makes us compress again.
//   - Batches of a mirrored topic come from a log in another cluster, as they are there, several at a time (record.MirrorTag); that takes CLUSTER_ACTION beside WRITE.
//   - What a batch must be is decided by partition.Admit. A compressed one may not unpack to more than 64 times what it may have itself:
//     MESSAGE_TOO_LARGE. Kafka would unpack it to the end. What batches unpack to beyond the usual is paced (Conn.Unpacking), and ends
//     with the connection.
//   - Schema validation may wait for the registry, at most once per request. Later requests wait behind it, in order.
//
// Version history:
//   - v3: v2 batches and transactional ids (KIP-98)
//   - v5: log start offset in the response
//   - v7: zstd (KIP-110)
//   - v8: faults of single records (KIP-467)
//   - v9: flexible
//   - v10: the leader, if it is another (KIP-951)
//   - v11: TRANSACTION_ABORTABLE (KIP-890)
//   - v12: the partition adds itself to the transaction (KIP-890)
//   - v13: topic ids (KIP-516)
//
// Transactions:
//   - Transactional batches need a transactional id (TRANSACTIONAL_ID_AUTHORIZATION_FAILED, as Kafka says without knowing one to
//     authorize) and one producer in the whole request (INVALID_PRODUCER_ID_MAPPING); with a transactional id other batches are taken,
//     too, and any acks.
//   - The partition asks the coordinator before it takes the first one; what that answers is translated for the client's version.
//
// Source: KafkaApis.handleProduceRequest, ReplicaManager.handleProduceAppend, ProduceRequest.validateRecords.

// produceGrace is how long after its deadline a partition may still answer before the connection answers for it.
const produceGrace = 5 * time.Second

const (
	// produceAbortable is the first version whose clients know TRANSACTION_ABORTABLE, produceAdds the first whose clients leave it to
	// the partition to join the transaction. Source: AddPartitionsToTxnManager.produceRequestVersionToTransactionSupportedOperation.
	produceAbortable = 11
	produceAdds      = 12

	// besideMax bounds the partitions that one of them adds to a transaction for the others: each of them asks about all.
	besideMax = 64
)

// produce is one Produce request under way. It is reused.
type produce struct {
	produceRequest
	call     *Call
	fault    error  // the request is malformed
	txn      string // the transactional id, if there are transactional batches
	deadline time.Duration
	pending  int                       // parts not answered
	routes   []*partition.Handle       // by part; nil where there is nothing to send
	beside   []protocol.NamedPartition // see protocol.Produce
	batches  []record.Batch            // by part
	brokers  []brokerAddress

	admission partition.Admission // during prepare
}

// producesMax is how many requests a connection keeps for reuse.
const producesMax = 128

// takeProduce returns a request to fill.
func (c *Conn) takeProduce(call *Call) *produce {
	n := len(c.produces)
	if n == 0 {
		return &produce{call: call}
	}
	p := c.produces[n-1]
	c.produces = c.produces[:n-1]
	p.call = call
	return p
}

// done gives p back to its connection. Nothing may refer to it any more.
func (p *produce) done() {
	c := p.call.Conn
	p.reset()
	clear(p.routes)
	clear(p.batches)
	p.call, p.fault, p.txn, p.routes, p.batches, p.beside, p.brokers = nil, nil, "", p.routes[:0], p.batches[:0], nil, nil
	if len(c.produces) < producesMax && cap(p.parts) < 1024 {
		c.produces = append(c.produces, p)
	}
}

// prepare decodes the request and checks every batch. It runs outside the session's lock.
func (p *produce) prepare(c *Call) {
	if p.fault = p.decode(c.Version, c.Body); p.fault != nil {
		return
	}
	p.deadline = c.Arrived + time.Duration(max(0, p.timeoutMs))*time.Millisecond
	whole := p.refusal()
	if !whole.Failed() && p.txn != "" {
		whole.Code = c.denied(protocol.ACLWrite, protocol.ACLTransaction, p.txn)
	}
	s := c.Conn.Server
	img := s.Images.Load()
	now := s.Clock.Now()
	p.admission = s.Admission
	p.admission.MayBlock = true
	for i := range p.topics {
		t := &p.topics[i]
		found, code := c.produceTopic(img, p, t)
		for j := t.first; j < t.past; j++ {
			part := &p.parts[j]
			p.routes, p.batches = append(p.routes, nil), append(p.batches, nil)
			fault := whole
			if !fault.Failed() && code != protocol.None {
				fault = protocol.Fault{Code: code}
			}
			if !fault.Failed() {
				fault = p.route(j, s, found, now)
			}
			if fault.Failed() {
				part.fail(s, fault)
			}
		}
	}
	p.admission = partition.Admission{} // releases its snapshot of the registry
}

// refusal is what is wrong with the request as a whole.
func (p *produce) refusal() protocol.Fault {
	switch {
	case p.version < produceMin:
		return protocol.Fault{Code: protocol.UnsupportedVersion}
	case p.acks < -1 || p.acks > 1:
		return protocol.Fault{Code: protocol.InvalidRequiredAcks, Reason: fmt.Sprintf("acks is %d; it must be -1 (all), 0 or 1", p.acks)}
	}
	return p.transaction()
}

// transaction looks at the transactional batches. They are checked later; here their headers are only looked at.
func (p *produce) transaction() protocol.Fault {
	var first record.Batch
	for i := range p.parts {
		b := record.Batch(p.parts[i].records)
		switch {
		case p.parts[i].after != noAfter || len(b) < record.HeaderSize || b.Magic() != record.Magic2 || !b.IsTransactional():
		case len(p.txnID) == 0:
			p.call.note(protocol.ACLWrite, protocol.ACLTransaction, "", false)
			return protocol.Fault{Code: protocol.TransactionalIDAuthorizationFailed, Reason: "a transactional batch in a request without transactional id"}
		case first == nil:
			first = b
		case b.ProducerID() != first.ProducerID() || b.ProducerEpoch() != first.ProducerEpoch():
			return protocol.Fault{Code: protocol.InvalidProducerIDMapping, Reason: "transactional batches of more than one producer"}
		}
	}
	if first != nil {
		p.txn = string(p.txnID)
	}
	return protocol.Fault{}
}

// produceTopic finds the topic a request names, if the client may write to it.
func (c *Call) produceTopic(img *image.Image, p *produce, t *produceTopic) (*image.Topic, protocol.Code) {
	topic, ok := img.Topic(viewString(p.name(t)))
	if p.version >= produceByID {
		if topic, ok = img.TopicByID(t.id); !ok {
			return nil, protocol.UnknownTopicID
		}
	}
	var name string // no view: who hears of a refusal keeps it
	if ok {
		name = topic.Name
	} else {
		name = string(p.name(t))
	}
	if code := c.denied(protocol.ACLWrite, protocol.ACLTopic, name); code != protocol.None {
		return nil, code
	}
	if !ok {
		return nil, protocol.UnknownTopicOrPartition
	}
	return topic, internal(name)
}

// internal refuses clients that would write into a coordinator's log. Kafka lets the client.id "__admin_client" do so, which anybody can say.
func internal(topic string) protocol.Code {
	if protocol.IsInternal(topic) {
		return protocol.InvalidTopic
	}
	return protocol.None
}

// route finds the partition of part j and checks its batch.
func (p *produce) route(j int, s *Server, topic *image.Topic, now time.Time) protocol.Fault {
	part := &p.parts[j]
	h, leader, code := s.leaderOf(topic, part.partition)
	if code != protocol.None {
		p.hint(part, s, code, leader)
		return protocol.Fault{Code: code}
	}
	if p.call.stalledOn(topic, part.partition) {
		return protocol.Fault{Code: protocol.NotLeaderOrFollower, Reason: redirectReason}
	}
	view := h.View()
	if code := view.Check(protocol.NoLeaderEpoch); code != protocol.None {
		p.hint(part, s, code, leader)
		return protocol.Fault{Code: code, Reason: view.Reason}
	}
	batch, fault := p.check(part, topic.Name, view.Config, now)
	if !fault.Failed() {
		p.routes[j], p.batches[j] = h, batch
		p.call.trace.produced(topic.Name, batch)
	}
	return fault
}

// check validates the batch of a part under the topic's configuration.
func (p *produce) check(part *producePart, topic string, config *protocol.LogConfig, now time.Time) (
	record.Batch, protocol.Fault,
) {
	if part.after != noAfter {
		var fault protocol.Fault
		if !p.call.may(protocol.ACLClusterAction, protocol.ACLCluster, protocol.ACLClusterName) { // records that are allowed are not for the audit trail
			fault = p.call.deniedCluster(protocol.ACLClusterAction)
		}
		if !fault.Failed() {
			part.remirrored = partition.Remirrored(part.records)
			part.count, fault = partition.AdmitMirrored(part.records)
		}
		return part.records, fault
	}
	if config.Schemas.Enabled() { // validation may wait for the registry
		p.call.Conn.SendProduces()
	}
	batch, faults, fault := p.admission.Admit(topic, config, part.records, now, p.call.Conn.produceUnpacking())
	part.faults = append(part.faults, faults...)
	if !fault.Failed() && p.version < 7 && record.Batch(part.records).Codec() == record.Zstd {
		fault = protocol.Fault{Code: protocol.UnsupportedCompressionType, Reason: "Produce requests below version 7 may not use ZStandard compression"}
	}
	if !fault.Failed() {
		part.count = batch.NumRecords()
	}
	return batch, fault
}

func (part *producePart) fail(s *Server, f protocol.Fault) {
	s.Metrics.failed(keyProduce, int16(f.Code))
	part.answered, part.code, part.reason = true, f.Code, f.Reason
	part.baseOffset, part.logAppendTime = -1, -1
	if mutation.Is(mutation.ZeroOffset) {
		part.baseOffset = 0
	}
}

// hint notes where the leader is, for clients that understand it.
func (p *produce) hint(part *producePart, s *Server, code protocol.Code, at leaderHint) {
	if code == protocol.NotLeaderOrFollower && p.version >= 10 && at.known {
		part.leader = at
		p.brokers = s.addBroker(p.call.Conn.Peer, p.brokers, at.node)
	}
}

func handleProduce(c *Call) {
	p := c.task.(*produce)
	if p.fault != nil {
		c.malformed()
		return
	}
	p.noteFirst()
	p.pending = 0
	for j := range p.parts {
		if !p.parts[j].answered {
			p.pending++
		}
	}
	if p.version < produceMin {
		if times, ok := c.Conn.Metrics.oldFormats.due(c.Arrived); ok {
			c.Conn.Log.Warn("refused Produce with old message formats", "client", quoted(c.Client), "version", c.Version, "remote", c.Conn.Peer.Remote, "times", times)
		}
	}
	if p.pending == 0 {
		p.finish()
		return
	}
	if p.txn != "" && p.version >= produceAdds {
		p.gather()
	}
	for j := range p.parts {
		if !p.parts[j].answered {
			p.send(j)
		}
	}
	if c.Conn.held.full() {
		c.Conn.SendProduces()
	}
}

// gather notes the partitions that join the transaction by this request, unless it is one or very many.
func (p *produce) gather() {
	if p.pending < 2 || p.pending > besideMax {
		return
	}
	p.beside = make([]protocol.NamedPartition, 0, p.pending)
	for j := range p.parts {
		if h := p.routes[j]; !p.parts[j].answered && p.parts[j].after == noAfter && p.batches[j].IsTransactional() {
			p.beside = append(p.beside, protocol.NamedPartition{Topic: h.TopicName, Partition: h.Partition.Partition})
		}
	}
}

// send hands part j to its partition.
func (p *produce) send(j int) {
	c, part, batch := p.call, &p.parts[j], p.batches[j]
	q := &queuedProduce{msg: protocol.Produce{
		Partition:   p.routes[j].Partition,
		LeaderEpoch: protocol.NoLeaderEpoch,
		Acks:        p.acks,
		Deadline:    p.deadline,
		Batch:       batch,
		Behind:      part.behind,
		Churning:    part.after == noAfter && c.Conn.churning(c.Client, &c.Conn.started, batch),
	}}
	m := &q.msg
	if part.after != noAfter {
		m.Mirrored, m.After, m.Remirrored = true, part.after, part.remirrored
	}
	if p.txn != "" && !m.Mirrored && batch.IsTransactional() {
		m.TransactionalID, m.TransactionVersion = p.txn, 1
		if p.version >= produceAdds {
			m.TransactionVersion, m.Beside = 2, p.beside
		}
	}
	m.SetHead(c.Conn.Edge, c.id(j))
	memory := c.Frame
	if &batch[0] == &part.records[0] {
		memory.Retain()
	} else { // recompressed: it must count towards queued.max.request.bytes too
		memory = c.Frame.Sibling(len(batch))
		m.Batch = memory.Bytes()[:copy(memory.Bytes(), batch)]
		p.batches[j] = m.Batch
	}
	q.reserve(memory, &p.routes[j].Backlog, c.Conn.Clock)
	if p.acks == 0 {
		m.Release = &unanswered{Answer: protocol.Answer{ID: c.id(j)}, conn: c.Conn, batch: q}
	}
	part.records = nil // the partition's now
	c.Conn.held.hold(p.routes[j].PID, m, c.Arrived)
}

// unanswered is the place of a batch that is not answered (acks=0): giving the batch back is its answer, sent to the connection.
type unanswered struct {
	protocol.Answer
	conn  *Conn
	batch protocol.Releaser
	fault protocol.Fault
}

// NotAppended implements protocol.FaultListener.
func (u *unanswered) NotAppended(fault protocol.Fault) { u.fault = fault }

// Release implements protocol.Releaser.
func (u *unanswered) Release() {
	u.batch.Release()
	u.conn.System.Send(u.conn.Edge, u)
}

// deliver joins a partition's answer.
func (p *produce) deliver(j int, msg any) {
	if j >= len(p.parts) || p.parts[j].answered {
		return
	}
	s, part := p.call.Conn.Server, &p.parts[j]
	m, ok := msg.(*protocol.Produced)
	if u, silent := msg.(*unanswered); silent {
		m, ok = &protocol.Produced{Fault: u.fault, BaseOffset: -1, LogAppendTime: -1, LogStartOffset: -1}, true
	}
	if !ok {
		return
	}
	if m.Failed() {
		p.refused(j, m)
	} else {
		part.answered, part.baseOffset, part.logAppendTime = true, m.BaseOffset, m.LogAppendTime
		p.settleFirst(part)
		s.Metrics.ProducedBatches.Add(1)
		s.Metrics.ProducedRecords.Add(int64(part.count))
		s.Metrics.ProducedBytes.Add(int64(len(p.batches[j]))) // the bytes themselves are the log's now
	}
	part.logStartOffset = m.LogStartOffset
	if p.pending--; p.pending == 0 {
		p.finish()
	}
}

// refused translates a partition's refusal.
func (p *produce) refused(j int, m *protocol.Produced) {
	s, part, fault := p.call.Conn.Server, &p.parts[j], unverified(m.Fault, p.version)
	switch fault.Code {
	case protocol.ThrottlingQuotaExceeded:
		part.crowded = fault.Reason == producer.ReserveDenied || fault.Reason == producer.ReserveUsed
		// The partition is at a limit, such as that of producers. Clients do not know that code here. They all retry
		// this one, and unlike a timeout it says that nothing was written.
		fault = protocol.Fault{Code: protocol.NotEnoughReplicas, Reason: "nothing was written, the partition is overloaded: " + fault.Reason}
	case protocol.NotLeaderOrFollower:
		p.hint(part, s, fault.Code, s.hint(p.routes[j].Partition))
	}
	if !part.behind && !fault.Code.Retriable() {
		p.settleFirst(part)
	}
	part.faults = m.RecordFaults
	part.fail(s, fault)
}

// unverified translates what a transaction coordinator said to a partition for its producer. Clients do not expect coordinators' codes
// here; of those that mean "again" they get one which does not make them look for another leader. Source: AddPartitionsToTxnManager,
// ReplicaManager.handleProduceAppend.
func unverified(f protocol.Fault, version int16) protocol.Fault {
	switch f.Code {
	case protocol.ProducerFenced:
		f.Code = protocol.InvalidProducerEpoch
	case protocol.TransactionAbortable:
		if version < produceAbortable {
			f.Code = protocol.InvalidTxnState
		}
	case protocol.ConcurrentTransactions:
		if version < produceAdds {
			f = uncertain(f)
		}
	case protocol.NetworkException, protocol.CoordinatorLoadInProgress, protocol.CoordinatorNotAvailable, protocol.NotCoordinator:
		f = uncertain(f)
	}
	return f
}

func uncertain(f protocol.Fault) protocol.Fault {
	return protocol.Fault{
		Code:   protocol.NotEnoughReplicas,
		Reason: "cannot verify that the partition is in the transaction: " + f.Code.Name() + ": " + f.Reason,
	}
}

// expire answers for partitions that kept silent. A request with acks=0 has no timeout, as in Kafka: closing its
// connection would lose the requests behind it.
func (p *produce) expire(now time.Duration) {
	if p.pending == 0 || p.acks == 0 || now < p.deadline+produceGrace && !p.stranded() {
		return
	}
	for j := range p.parts {
		if part := &p.parts[j]; !part.answered {
			part.fail(p.call.Conn.Server, protocol.Fault{Code: protocol.RequestTimedOut, Reason: "timed out waiting for the partition"})
		}
	}
	p.pending = 0
	p.finish()
}

func (p *produce) abandon() {}

// finish answers the request.
func (p *produce) finish() {
	c := p.call
	p.remember()
	if p.acks != 0 {
		c.Conn.Host.Answer(c, p)
		return
	}
	for j := range p.parts {
		if part := &p.parts[j]; part.code != protocol.None {
			c.Conn.Host.Hangup(EndedAcksZero, "a produce request with acks=0 failed with "+part.code.Name()+
				"; closing the connection to notify the client")
			return
		}
	}
	c.Conn.Host.Answer(c, nil)
	p.done()
}

// remember keeps what was refused for who asks.
func (p *produce) remember() {
	for i := range p.topics {
		t := &p.topics[i]
		for j := t.first; j < t.past; j++ {
			part := &p.parts[j]
			p.call.coded(part.code)
			if p.call.trace.coded(part.code); !telling(part.code) {
				continue
			}
			name := string(p.names[t.nameStart:t.nameEnd])
			if topic := topicByID(p.call.Conn.Images.Load(), t.id); topic != nil {
				name = topic.Name
			}
			if part.crowded {
				p.call.refusedProducer(name, part.reason)
			} else {
				p.call.refused(part.code, protocol.ACLTopic, name, part.reason)
			}
		}
	}
}

// Encode implements Response.
func (p *produce) Encode(o *wire.Out) {
	p.noteRetries()
	p.appendTo(&o.Writer, p.brokers, p.call.Conn.throttle())
	p.done()
}

// Discard implements Response.
func (p *produce) Discard() { p.done() }
