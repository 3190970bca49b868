package api

import (
	"math"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/transport/kafka/wire"
)

// ShareFetch: v1-2. Gives a member of a share group records that nobody else has, and takes what it says of those it had (KIP-932).
//
// Behaviour:
//   - Who is given what the group's actor on this node decides (group/sharing.go); what it answers is in the log of the group's coordinator. The
//     bytes leave by sendfile, as those of a Fetch. If they are not there any more the member is given nothing, and the records are free again when
//     their locks end.
//   - The answer comes when there is anything: MinBytes counts for nothing.
//   - A share session is one of the connection that opened it, and ends with it: all that the member had by it is available at once.
//   - A partition that is not known here, or that the client may not read, is refused in every answer of its session, and fetched as soon as it can be.
//   - What a client is given counts in its quota for fetching, and its connection pauses.
//
// Version history:
//   - v0: early access of Kafka 4.0, not served any more
//   - v2: exactly as many records as asked for (KIP-1206), renewal of locks (KIP-1222)
//
// Source: KafkaApis.handleShareFetchRequest, SharePartitionManager, ShareFetchRequest.

const shareRecordLimit = 1 // of ShareAcquireMode: not a record more than MaxRecords

func handleShareFetch(c *Call) {
	req := kmsg.NewPtrShareFetchRequest()
	if !c.read(req) {
		return
	}
	s := &sharing{call: c, fetches: true, cmd: protocol.ShareFetch{
		Epoch: req.ShareSessionEpoch, MaxRecords: int64(req.MaxRecords), Exact: req.ShareAcquireMode == shareRecordLimit, BatchSize: int64(max(0, req.BatchSize)),
		MaxBytes: int(max(0, min(req.MaxBytes, c.Conn.Settings().FetchMaxBytes))), Deadline: c.Arrived + timeout(req.MaxWaitMillis), AcksOnly: req.IsRenewAck,
	}}
	out := &shareFetchResponse{call: c}
	if req.IsRenewAck && (req.MaxBytes|req.MinBytes|req.MaxRecords|req.MaxWaitMillis) != 0 {
		out.code = c.failed(protocol.InvalidRequest)
		c.Conn.Host.Answer(c, out)
		return
	}
	if req.MaxBytes == 0 { // the request only acknowledges, or changes the session
		s.cmd.MaxRecords = 0
	}
	img := c.Conn.Images.Load()
	for i := range req.Topics {
		t := &req.Topics[i]
		for j := range t.Partitions {
			p := &t.Partitions[j]
			tp := protocol.TopicPartition{Topic: t.TopicID, Partition: p.Partition}
			if !s.add(img, tp, len(p.AcknowledgementBatches) > 0) {
				continue
			}
			s.cmd.Partitions = append(s.cmd.Partitions, tp)
			if len(p.AcknowledgementBatches) > 0 {
				batches := make([]protocol.Acknowledgement, len(p.AcknowledgementBatches))
				for k, b := range p.AcknowledgementBatches {
					batches[k] = protocol.Acknowledgement{First: b.FirstOffset, Last: b.LastOffset, Types: ackTypes(b.AcknowledgeTypes)}
				}
				s.acknowledge(tp, batches, req.IsRenewAck)
			}
		}
	}
	for _, t := range req.ForgottenTopicsData {
		for _, p := range t.Partitions {
			s.cmd.Forgotten = append(s.cmd.Forgotten, protocol.TopicPartition{Topic: t.TopicID, Partition: p})
		}
	}
	s.ask(req.GroupID, req.MemberID, func(m *protocol.ShareFetched) {
		if m.Code == protocol.ShareSessionLimitReached && req.MaxWaitMillis > 0 { // clients retry at once
			c.Conn.Host.After(timeout(req.MaxWaitMillis), func() { out.answer(m) })
			return
		}
		out.answer(m)
	})
}

// shareFetchResponse is by hand because of the records, which are spliced in from their segment files.
type shareFetchResponse struct {
	call    *Call
	code    int16
	lockMs  int32
	parts   []sharedPart
	brokers []brokerAddress
}

type sharedPart struct {
	protocol.ShareFetchedRow
	leader  kmsg.ShareAcknowledgeResponseTopicPartitionCurrentLeader
	records wire.Range
}

func (f *shareFetchResponse) answer(m *protocol.ShareFetched) {
	c := f.call
	f.code, f.lockMs = c.failed(m.Code), int32(m.Lock.Milliseconds())
	bytes := 0
	for _, row := range m.Rows {
		p := sharedPart{ShareFetchedRow: row}
		if len(row.Acquired) > 0 {
			f.read(&p)
		}
		c.failed(p.Code)
		c.failed(p.AckCode)
		code := p.Code
		if code == protocol.None {
			code = p.AckCode
		}
		p.leader, f.brokers = c.leaderAfter(row.Partition, code, f.brokers)
		bytes += p.records.Len
		f.parts = append(f.parts, p)
	}
	c.Conn.Metrics.FetchedBytes.Add(int64(bytes))
	c.Conn.use(protocol.QuotaFetch, c.Client, float64(bytes))
	c.Conn.Host.Answer(c, f)
}

// read finds the bytes of what was acquired: all of them, as a client takes what is missing for records that are gone.
func (f *shareFetchResponse) read(p *sharedPart) {
	c := f.call
	acquired := p.Acquired
	p.Acquired = nil
	if p.Code = c.deniedTopic(protocol.ACLRead, topicByID(c.Conn.Images.Load(), p.Partition.Topic), ""); p.Code != protocol.None {
		return
	}
	h := c.Conn.Table.Get(p.Partition)
	if h == nil || h.View().Log == nil {
		p.Code = protocol.NotLeaderOrFollower
		return
	}
	last := acquired[len(acquired)-1].Last
	span := h.View().Locate(acquired[0].First, last+1, math.MaxInt32)
	if span.NextOffset <= last {
		span.Release()
		return
	}
	h.Traffic().Fetched(span.NextOffset-acquired[0].First, int64(span.Len))
	p.Acquired, p.records = acquired, wire.Range{File: span.File(), Pos: span.Pos, Len: span.Len, Pin: span}
}

// Encode implements Response.
func (f *shareFetchResponse) Encode(o *wire.Out) {
	o.Flexible = true
	o.Int32(f.call.Conn.throttle())
	o.Int16(f.code)
	o.NullString()
	o.Int32(f.lockMs)
	topics := 0
	for i := range f.parts {
		if i == 0 || f.parts[i].Partition.Topic != f.parts[i-1].Partition.Topic {
			topics++
		}
	}
	o.Array(topics)
	for first := 0; first < len(f.parts); {
		past := first + 1
		for past < len(f.parts) && f.parts[past].Partition.Topic == f.parts[first].Partition.Topic {
			past++
		}
		o.UUID(f.parts[first].Partition.Topic)
		o.Array(past - first)
		for ; first < past; first++ {
			f.parts[first].appendTo(o)
		}
		o.NoTags()
	}
	o.Array(len(f.brokers))
	for _, b := range f.brokers {
		o.Int32(int32(b.node))
		o.String(b.host)
		o.Int32(b.port)
		o.StringOrNull(b.rack)
		o.NoTags()
	}
	o.NoTags()
	o.Flexible = false
}

func (p *sharedPart) appendTo(o *wire.Out) {
	o.Int32(p.Partition.Partition)
	o.Int16(int16(p.Code))
	o.NullString()
	o.Int16(int16(p.AckCode))
	o.NullString()
	o.Int32(p.leader.LeaderID)
	o.Int32(p.leader.LeaderEpoch)
	o.NoTags()
	o.BytesLen(p.records.Len)
	if p.records.Len > 0 {
		o.Range(p.records)
		p.records = wire.Range{}
	}
	o.Array(len(p.Acquired))
	for _, a := range p.Acquired {
		o.Int64(a.First)
		o.Int64(a.Last)
		o.Int16(a.Count)
		o.NoTags()
	}
	o.NoTags()
}

// shareRowBytes is about the size of a sharedPart.
const shareRowBytes = 128

// RowBytes implements Rows.
func (f *shareFetchResponse) RowBytes() int { return cap(f.parts) * shareRowBytes }

// Discard implements Response.
func (f *shareFetchResponse) Discard() {
	for i := range f.parts {
		f.parts[i].records.Release()
	}
}
