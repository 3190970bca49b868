package replica

import (
	"fmt"

	"github.com/troupe-broker/troupe/actors/mutation"
	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/actors/record"
	"github.com/troupe-broker/troupe/partition/producer"
)

// produce decides on one batch: refuse it now, or assign its offsets and have it appended with the others of the turn. Source:
// ReplicaManager.appendRecords, UnifiedLog.append.
func (m *Machine) produce(now Now, p *protocol.Produce, out *Out) {
	b := record.Batch(p.Batch)
	if fault := m.admit(p, b); fault.Failed() {
		if fault.Code == protocol.NotEnoughReplicas && !p.Behind { // there may be enough when what was sent behind it comes
			m.producers.Expect(producer.HeaderOf(b), now.Wall.UnixMilli())
		}
		out.refuse(p, fault)
		return
	}
	if p.Mirrored {
		m.mirror(p, b, out)
		return
	}
	if p.Conditional && p.After != m.end(out) || p.AppendAt != nil && !m.followsFormerLeader(p, out) {
		out.refuse(p, protocol.Fault{Code: protocol.OffsetOutOfRange, Reason: "the log has a different end offset"})
		return
	}
	if b.IsControl() {
		m.produceMarker(p, b, out)
		return
	}
	if h := m.producers.Identify(b); !m.hold(now, p, h, out) {
		m.take(now, p, b, h, m.checkSequence(now, h, p.Behind), out)
	}
}

// admit tells whether the batch may be appended at all, apart from what its producer's state says.
func (m *Machine) admit(p *protocol.Produce, b record.Batch) protocol.Fault {
	code, reason := protocol.None, ""
	switch {
	case m.role != Leading || p.Partition != m.partition.TopicPartition:
		return m.refuses(p.Partition)
	case m.IsReplaced():
		code, reason = protocol.NotLeaderOrFollower, fmt.Sprintf("another node has been the leader since epoch %d", m.leader.next)
	case p.LeaderEpoch != protocol.NoLeaderEpoch && p.LeaderEpoch != m.leader.Epoch():
		code, reason = CheckEpoch(p.LeaderEpoch, m.leader.Epoch()), fmt.Sprintf("leader epoch %d, current is %d", p.LeaderEpoch, m.leader.Epoch())
	case p.Acks < -1 || p.Acks > 1:
		code, reason = protocol.InvalidRequiredAcks, "acks must be -1, 0 or 1"
	case p.Mirrored != m.config.Mirrored && !p.Internal:
		code, reason = protocol.PolicyViolation, "the topic is a read-only mirror of a topic in another cluster; "+
			"troupe migrate cutover or troupe mirror promote makes it writable"
		if p.Mirrored {
			reason = "the topic is not a mirror: mirror.source is not set"
		}
	case p.Mirrored:
	case len(b) < record.HeaderSize || b.Length() != len(b) || b.LastOffsetDelta() < 0:
		code, reason = protocol.CorruptMessage, "expected exactly one complete batch"
	case p.Internal:
	case b.IsControl():
		code, reason = protocol.InvalidRecord, "clients may not write control batches"
	case len(b) > int(m.config.MaxMessageBytes):
		code, reason = protocol.MessageTooLarge, fmt.Sprintf("the batch has %d bytes, max.message.bytes is %d", len(b), m.config.MaxMessageBytes)
	case p.Churning && m.producers.NeedsReserve(protocol.ProducerID(b.ProducerID())):
		code, reason = protocol.ThrottlingQuotaExceeded, producer.ReserveDenied
	}
	if code == protocol.None {
		if code = m.leader.Admit(p.Acks); code != protocol.None {
			reason = "the ISR is smaller than min.insync.replicas"
		}
	}
	return protocol.Fault{Code: code, Reason: reason}
}

// take has a batch of data appended that was admitted, or does what else the verdict on it says.
func (m *Machine) take(now Now, p *protocol.Produce, b record.Batch, h producer.Identified, v producer.Verdict, out *Out) {
	switch {
	case v.Failed() && now.OutOfTouch && m.Backed():
		// Whoever leads instead may have taken what this producer sent before: an answer that ends the producer would be wrong.
		out.refuse(p, protocol.Fault{Code: protocol.NotLeaderOrFollower, Reason: "broker cannot reach the controller and may no longer be the leader: " + v.Reason})
	case v.Failed():
		out.refuse(p, v.Fault)
	case v.Duplicate:
		// Its answer waits until the first copy is as safe as the answer says, be it in the log or in this very turn.
		a := appending{msg: p, base: v.BaseOffset, next: v.BaseOffset + int64(b.LastOffsetDelta()) + 1, appendTime: -1, duplicate: true}
		if m.config.LogAppendTime {
			a.appendTime = v.Timestamp
		}
		out.appends = append(out.appends, a)
	default:
		base := m.assign(p, b, out)
		m.producers.ApplyIdentified(h, base, out.End-1, b.MaxTimestamp())
		m.leader.tookDirectly = m.leader.tookDirectly || p.AppendAt == nil
	}
}

// followsFormerLeader reports whether a forwarded batch would directly follow what its sender had. The offset alone
// does not tell: a client's later batch may have taken the place of an earlier forwarded one of the same length.
func (m *Machine) followsFormerLeader(p *protocol.Produce, out *Out) bool {
	return *p.AppendAt == m.end(out) && !m.leader.tookDirectly
}

// produceMarker has the control batch appended that ends a transaction here. It takes an offset like any other batch and is written and
// acknowledged with the turn. Only our own coordinators get here. One that comes again, as after a crash of its coordinator, is appended
// again and ends nothing. Source: UnifiedLog.append with AppendOrigin.COORDINATOR.
func (m *Machine) produceMarker(p *protocol.Produce, b record.Batch, out *Out) {
	marker, ok := producer.MarkerOf(b)
	if !ok {
		out.refuse(p, protocol.Fault{Code: protocol.InvalidRecord, Reason: "not a transaction marker"})
		return
	}
	// The source decides every open transaction, also one that began here. Its coordinator retries until the source's
	// marker has arrived or the topic is promoted.
	foreign := marker.ProducerID&record.MirroredProducer != 0 // only an administrator names such a producer
	if m.config.Mirrored && (foreign || m.producers.InTransaction(marker.ProducerID)) {
		out.refuse(p, protocol.Fault{Code: protocol.PolicyViolation, Reason: "the topic is a mirror: only the source " +
			"cluster, troupe migrate cutover or troupe mirror promote can end its transactions"})
		return
	}
	if fault := m.producers.CheckMarker(marker, p.TransactionVersion); fault.Failed() {
		out.refuse(p, fault)
		return
	}
	if m.config.Mirrored && !m.producers.InTransaction(marker.ProducerID) {
		// The producer was refused here, and its coordinator does not know that: the offset belongs to a record of the other log.
		out.appends = append(out.appends, appending{msg: p, base: -1, appendTime: -1, duplicate: true})
		return
	}
	base := m.assign(p, b, out)
	if ended, ok := m.producers.ApplyMarker(marker, base, b.MaxTimestamp()); ok && ended.Aborted {
		out.Aborted = append(out.Aborted, ended)
	}
}

// assign gives a batch its offsets, in the order of arrival, and puts them into its header: the only place that does. They are final when
// the turn is written. I-OFFSETS: the batch begins where the one before it ended.
func (m *Machine) assign(p *protocol.Produce, b record.Batch, out *Out) (base int64) {
	if mutation.Is(mutation.ReleaseEarly) && p.Release != nil {
		p.Release.Release()
		p.Release = nil
	}
	a := appending{msg: p, base: m.end(out), appendTime: -1}
	b.SetBaseOffset(a.base)
	b.SetLeaderEpoch(int32(m.leader.Epoch()))
	restored := p.Internal && b.IsLogAppendTime()
	if m.config.LogAppendTime && !b.IsControl() && !restored {
		a.appendTime = out.time
		b.SetLogAppendTime(a.appendTime)
	}
	a.next = b.NextOffset()
	out.Batches, out.Bytes, out.End = append(out.Batches, b), out.Bytes+len(b), a.next
	out.appends = append(out.appends, a)
	return a.base
}

// end is where the log ends with what this turn appends.
func (m *Machine) end(out *Out) int64 {
	if len(out.Batches) == 0 {
		out.Begin = m.leader.LogEnd()
		out.End = out.Begin
	}
	return out.End
}

// Appended says that Batches are in the log. Their buffers are given back, and whoever sent them waits until they are as safe as he asked
// for; Settle answers those whose time has come.
func (m *Machine) Appended(out *Out) {
	if len(out.Batches) > 0 {
		m.producers.Commit()
		m.leader.Appended(out.End)
	}
	answers := make([]protocol.Produced, len(out.appends)) // one allocation for the turn
	for out.settled < len(out.appends) {
		a, answer := &out.appends[out.settled], &answers[out.settled]
		out.settled++
		r := Reply{Release: a.msg.Release}
		if a.msg.Acks != 0 {
			*answer = protocol.Produced{
				Answer: protocol.Answer{ID: a.msg.ID}, BaseOffset: a.base, LogAppendTime: a.appendTime, LogStartOffset: m.start,
				LeaderEpoch: m.leader.Epoch(),
			}
			if m.unstarted {
				answer.LogStartOffset = -1
			}
			ack := Ack{End: a.next, Acks: a.msg.Acks, Deadline: deadline(a.msg.Deadline), ReplyTo: a.msg.ReplyTo, Answer: answer}
			ack.reserved = a.msg.Reserved
			if a.duplicate && a.next <= m.leader.HighWatermark() {
				r.To, r.Msg = ack.ReplyTo, answer
			} else if !m.leader.Park(ack) {
				ack.fail(protocol.RequestTimedOut)
				r.To, r.Msg = ack.ReplyTo, answer
			}
		}
		if r.Release != nil || r.Msg != nil {
			out.replies = append(out.replies, r)
		}
	}
	out.forgetAppends()
}

// NotAppended says that Batches are not in the log: whoever waits for the turn is refused. clean says that the log is as it was before, as
// when its disk is full; then so are the producers, but for what comes next of those that nobody knew. Else the log goes offline.
func (m *Machine) NotAppended(fault protocol.Fault, clean bool, out *Out) {
	if clean && !mutation.Is(mutation.KeepRefused) {
		m.producers.Rollback()
		for i := range out.appends {
			if b := record.Batch(out.appends[i].msg.Batch); !b.IsControl() && !out.appends[i].msg.Mirrored {
				m.producers.Expect(producer.HeaderOf(b), out.time)
			}
		}
	}
	out.refuseAppends(fault)
}
