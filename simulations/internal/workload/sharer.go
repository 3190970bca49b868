package workload

import (
	"fmt"
	"slices"
	"time"

	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/simulations/internal/check"
	"github.com/twmb/franz-go/pkg/kmsg"
)

const (
	// ShareGroups is how many the sharers of a run are in.
	ShareGroups = 2
	// ShareDeliveries is share.delivery.count.limit of a group without dead letters: so high that records are not given up because answers were lost.
	ShareDeliveries = 10
)

// Sharer is a member of a share group (KIP-932): it takes records of the partitions it is told, by a share session with each leader, and after a
// while accepts, releases or rejects each, or says nothing. It leaves, dies and falls silent now and then.
type Sharer struct {
	coordinated
	group, member string
	first         bool // of its group
	names         int
	epoch         int32
	assigned      []spot
	full, busy    bool // of heartbeats
	asleep        bool
	sessions      []*sharing
}

// sharing is the share session of one connection.
type sharing struct {
	via   *link
	dial  int // of via
	epoch int32
	known []protocol.TopicPartition
	held  []heldRecord
	busy  bool
}

// heldRecord is one that was given to the member, which has not said anything of it.
type heldRecord struct {
	key    protocol.TopicPartition
	offset int64
	count  int16
}

// StartSharer begins a member. The first of a group says where it begins.
func StartSharer(s *Stage, name string, number int) *Sharer {
	m := &Sharer{coordinated: newCoordinated(s, name), group: shareGroup(number % ShareGroups)}
	m.renew()
	if m.first = number < ShareGroups; m.first {
		m.seekCoordinator(m.group, 0, m.begin)
		if q := s.queued[number]; q.DeadLetters {
			startLetterReaders(s, m.group, q)
		}
	} else {
		m.await()
	}
	return m
}

// renew becomes a new member.
func (m *Sharer) renew() {
	m.names++
	m.member, m.epoch, m.full, m.assigned = fmt.Sprintf("%s-%d", m.name, m.names), 0, true, nil
}

// begin has the group begin with the first record of every partition, whatever anybody knows of its settings.
func (m *Sharer) begin() {
	m.try(stepTimeout, func() kmsg.Request {
		req := kmsg.NewPtrAlterShareGroupOffsetsRequest()
		req.GroupID = m.group
		for _, t := range m.stage.topics {
			row := kmsg.AlterShareGroupOffsetsRequestTopic{Topic: t.Name}
			for i := range t.Partitions {
				row.Partitions = append(row.Partitions, kmsg.AlterShareGroupOffsetsRequestTopicPartition{Partition: i})
			}
			req.Topics = append(req.Topics, row)
		}
		return req
	}, func(r kmsg.Response) bool {
		resp := r.(*kmsg.AlterShareGroupOffsetsResponse)
		m.saw("AlterShareGroupOffsets", resp.ErrorCode)
		for _, t := range resp.Topics {
			for _, p := range t.Partitions {
				if p.ErrorCode != 0 {
					m.heed(protocol.Code(p.ErrorCode))
					return false
				}
			}
		}
		if resp.ErrorCode == 0 {
			m.stage.shared[m.group] = true
			m.await()
		}
		return resp.ErrorCode == 0
	}, func() { m.stage.shareDoubt[m.group] = true }, m.begin) // what is still on its way may move the beginning later
}

// await joins once the group has begun.
func (m *Sharer) await() {
	m.stage.env.After(m.pause(heartbeatPace), func() {
		if !m.stage.shared[m.group] {
			m.await()
			return
		}
		m.beat()
		m.work()
		m.live()
	})
}

// Idle implements Coordinated.
func (m *Sharer) Idle() bool { return true }

// Behind describes a record that was acknowledged and that the group is not done with.
func (m *Sharer) Behind() string {
	if m.stage.shareDoubt[m.group] || !m.first {
		return ""
	}
	for _, at := range m.stage.allSpots() {
		if left := m.stage.shares.Left(m.group, at.key, m.stage.highest[at.key], m.stage.queues.Of[m.group].Deliveries); left >= 0 {
			return fmt.Sprintf("%s is not done with offset %d of %v", m.group, left, at)
		}
		if left := m.stage.queues.Left(m.group, at.key, m.stage.highest[at.key]); left != "" {
			return fmt.Sprintf("%s: %v: %s", m.group, at, left)
		}
	}
	return ""
}

// beat sends heartbeats for ever.
func (m *Sharer) beat() {
	m.stage.env.After(m.pause(heartbeatPace), func() {
		if m.stage.halted {
			return
		}
		defer m.beat()
		if m.asleep || m.busy || !m.up() {
			return
		}
		req := kmsg.NewPtrShareGroupHeartbeatRequest()
		req.Version, req.GroupID, req.MemberID, req.MemberEpoch = 1, m.group, m.member, m.epoch
		if m.full {
			for _, t := range m.stage.topics {
				req.SubscribedTopicNames = append(req.SubscribedTopicNames, t.Name)
			}
		}
		m.busy = true
		m.call(req, func(r kmsg.Response, err error) {
			if m.busy = false; err != nil {
				m.full = true
			} else if resp := r.(*kmsg.ShareGroupHeartbeatResponse); req.MemberID == m.member {
				m.beaten(resp)
			}
		})
	})
}

func (m *Sharer) beaten(resp *kmsg.ShareGroupHeartbeatResponse) {
	m.saw("ShareGroupHeartbeat", resp.ErrorCode)
	switch code := protocol.Code(resp.ErrorCode); {
	case code == protocol.None:
	case code == protocol.UnknownMemberID, code == protocol.FencedMemberEpoch, code == protocol.GroupIDNotFound && m.stage.shareDoubt[m.group]:
		m.epoch, m.full = 0, true
		return
	case coming(code):
		m.full = true
		return
	default:
		m.stage.violate("%s: ShareGroupHeartbeat: %s", m.name, code.Name())
		return
	}
	m.epoch, m.full = resp.MemberEpoch, false
	if resp.Assignment == nil {
		return
	}
	m.assigned = nil
	for _, row := range resp.Assignment.TopicPartitions {
		for _, i := range row.Partitions {
			m.assigned = append(m.assigned, spot{m.stage.byID(row.TopicID), protocol.TopicPartition{Topic: row.TopicID, Partition: i}})
		}
	}
}

// sessionOf is that of a connection. With a new one all is given back that came by the old one.
func (m *Sharer) sessionOf(via *link) *sharing {
	i := slices.IndexFunc(m.sessions, func(s *sharing) bool { return s.via == via })
	if i < 0 {
		i = len(m.sessions)
		m.sessions = append(m.sessions, &sharing{via: via})
	}
	if s := m.sessions[i]; s.dial != via.dials {
		*s = sharing{via: via, dial: via.dials}
	}
	return m.sessions[i]
}

// work fetches from every leader of what is assigned, and says what has become of records.
func (m *Sharer) work() {
	m.stage.env.After(m.pause(max(m.stage.Pace, 10*time.Millisecond)), func() {
		if m.stage.halted {
			return
		}
		defer m.work()
		if m.asleep || m.epoch <= 0 || !m.up() {
			return
		}
		parts := map[*sharing][]protocol.TopicPartition{}
		for _, at := range m.assigned {
			if via := m.leader(at.topic.Name, at.key.Partition); via != nil {
				s := m.sessionOf(via)
				parts[s] = append(parts[s], at.key)
			}
		}
		for _, s := range slices.Clone(m.sessions) {
			if s.busy || s.dial != s.via.dials || len(parts[s])+len(s.held) == 0 {
				continue
			}
			if len(s.held) > 0 && m.rng.IntN(4) == 0 {
				m.acknowledge(s)
			} else {
				m.fetch(s, parts[s])
			}
		}
	})
}

// said is what the member says of one partition in one request.
type said struct {
	key     protocol.TopicPartition
	records []heldRecord
	types   []int8
}

// decide draws what to say of the records held. In the end all are accepted.
func (m *Sharer) decide(s *sharing) (out []said) {
	slices.SortFunc(s.held, func(a, b heldRecord) int {
		if a.key != b.key {
			return map[bool]int{true: -1, false: 1}[a.key.Less(b.key)]
		}
		return int(a.offset - b.offset)
	})
	kept := s.held[:0:0]
	for _, h := range s.held {
		kind := int8(protocol.AckAccept)
		if !m.stage.stopped {
			switch m.rng.IntN(10) {
			case 0:
				kind = int8(protocol.AckReject)
			case 1, 2:
				kind = int8(protocol.AckRelease)
			case 3:
				kept = append(kept, h)
				continue
			}
		}
		if n := len(out); n == 0 || out[n-1].key != h.key {
			out = append(out, said{key: h.key})
		}
		o := &out[len(out)-1]
		o.records, o.types = append(o.records, h), append(o.types, kind)
		m.stage.queues.Said(m.group, h.key, h.offset, protocol.AckType(kind))
	}
	s.held = kept
	return out
}

// settle notes what became of what was said of one partition.
func (m *Sharer) settle(o said, code protocol.Code, err error) {
	m.stage.sometimes("share acknowledgement refused", err == nil && code == protocol.InvalidRecordState)
	for i, h := range o.records {
		switch {
		case o.types[i] == int8(protocol.AckRelease) || err == nil && code == protocol.InvalidRecordState:
		case err != nil || code != protocol.None:
			m.stage.shares.Perhaps(m.group, h.key, h.offset)
		default:
			m.stage.shares.Done(m.group, h.key, h.offset, h.count)
		}
	}
}

func (m *Sharer) report(key protocol.TopicPartition, wrong string) {
	if wrong != "" && !m.stage.shareDoubt[m.group] {
		m.stage.violate("%s: %v: %s", m.group, key, wrong)
	}
}

// acknowledge says something without asking for more.
func (m *Sharer) acknowledge(s *sharing) {
	acks := m.decide(s)
	if len(acks) == 0 || s.epoch == 0 {
		return
	}
	req := kmsg.NewPtrShareAcknowledgeRequest()
	req.Version, req.GroupID, req.MemberID, req.ShareSessionEpoch = int16(1+m.rng.IntN(2)), &m.group, &m.member, s.epoch
	for _, o := range acks {
		p := kmsg.ShareAcknowledgeRequestTopicPartition{Partition: o.key.Partition}
		for i, h := range o.records {
			p.AcknowledgementBatches = append(p.AcknowledgementBatches,
				kmsg.ShareAcknowledgeRequestTopicPartitionAcknowledgementBatch{FirstOffset: h.offset, LastOffset: h.offset, AcknowledgeTypes: o.types[i : i+1]})
		}
		req.Topics = append(req.Topics, kmsg.ShareAcknowledgeRequestTopic{TopicID: o.key.Topic, Partitions: []kmsg.ShareAcknowledgeRequestTopicPartition{p}})
	}
	s.busy = true
	dial := s.dial
	s.via.call(req, func(r kmsg.Response, err error) {
		s.busy = s.dial != dial && s.busy
		codes := map[protocol.TopicPartition]protocol.Code{}
		if err == nil {
			resp := r.(*kmsg.ShareAcknowledgeResponse)
			m.answered(s, dial, "ShareAcknowledge", resp.ErrorCode)
			for _, t := range resp.Topics {
				for _, p := range t.Partitions {
					m.saw("ShareAcknowledge", p.ErrorCode)
					codes[protocol.TopicPartition{Topic: t.TopicID, Partition: p.Partition}] = protocol.Code(p.ErrorCode)
				}
			}
		}
		m.settleAll(acks, codes, err)
	})
}

func (m *Sharer) settleAll(acks []said, codes map[protocol.TopicPartition]protocol.Code, err error) {
	for _, o := range acks {
		code, told := codes[o.key]
		if !told {
			code = protocol.UnknownServerError
		}
		m.settle(o, code, err)
	}
}

// answered counts the epochs of a session, or begins it anew after an error: what came by it may be somebody else's then.
func (m *Sharer) answered(s *sharing, dial int, api string, code int16) {
	m.saw(api, code)
	if s.dial != dial {
		return
	}
	if s.epoch++; code != 0 {
		*s = sharing{via: s.via, dial: s.dial}
	}
}

// fetch asks a leader for records, and says with it what has become of others.
func (m *Sharer) fetch(s *sharing, parts []protocol.TopicPartition) {
	req := kmsg.NewPtrShareFetchRequest()
	req.Version, req.GroupID, req.MemberID, req.ShareSessionEpoch = int16(1+m.rng.IntN(2)), &m.group, &m.member, s.epoch
	req.MaxWaitMillis, req.MinBytes, req.MaxBytes, req.MaxRecords = int32(m.rng.IntN(500)), 1, 1+m.rng.Int32N(m.stage.FetchBytes*2), 1+m.rng.Int32N(20)
	req.BatchSize = m.rng.Int32N(10)
	if req.Version > 1 {
		req.ShareAcquireMode = int8(m.rng.IntN(2))
	}
	if m.stage.stopped {
		req.MaxWaitMillis /= 50
	}
	var acks []said
	if s.epoch > 0 {
		acks = m.decide(s)
	}
	rows := map[protocol.TopicPartition]*kmsg.ShareFetchRequestTopicPartition{}
	var order []protocol.TopicPartition
	row := func(key protocol.TopicPartition) *kmsg.ShareFetchRequestTopicPartition {
		if rows[key] == nil {
			rows[key] = &kmsg.ShareFetchRequestTopicPartition{Partition: key.Partition}
			order = append(order, key)
		}
		return rows[key]
	}
	for _, key := range parts {
		if !slices.Contains(s.known, key) {
			row(key)
		}
	}
	for _, o := range acks {
		p := row(o.key)
		for first := 0; first < len(o.records); { // records next to each other in one batch, with a type each
			past := first + 1
			for past < len(o.records) && o.records[past].offset == o.records[past-1].offset+1 {
				past++
			}
			p.AcknowledgementBatches = append(p.AcknowledgementBatches, kmsg.ShareFetchRequestTopicPartitionAcknowledgementBatch{
				FirstOffset: o.records[first].offset, LastOffset: o.records[past-1].offset, AcknowledgeTypes: o.types[first:past]})
			first = past
		}
	}
	for _, key := range order {
		req.Topics = append(req.Topics, kmsg.ShareFetchRequestTopic{TopicID: key.Topic, Partitions: []kmsg.ShareFetchRequestTopicPartition{*rows[key]}})
	}
	for _, key := range s.known {
		if !slices.Contains(parts, key) {
			req.ForgottenTopicsData = append(req.ForgottenTopicsData, kmsg.ShareFetchRequestForgottenTopicsData{TopicID: key.Topic, Partitions: []int32{key.Partition}})
		}
	}
	s.known, s.busy = parts, true
	dial, sent, member := s.dial, m.stage.env.Now(), m.member
	s.via.call(req, func(r kmsg.Response, err error) {
		s.busy = s.dial != dial && s.busy
		codes := map[protocol.TopicPartition]protocol.Code{}
		if err == nil {
			resp := r.(*kmsg.ShareFetchResponse)
			m.answered(s, dial, "ShareFetch", resp.ErrorCode)
			for _, t := range resp.Topics {
				for i := range t.Partitions {
					key := protocol.TopicPartition{Topic: t.TopicID, Partition: t.Partitions[i].Partition}
					codes[key] = protocol.Code(t.Partitions[i].AcknowledgeErrorCode)
					m.given(s, member, key, &t.Partitions[i], sent)
				}
			}
		}
		m.settleAll(acks, codes, err)
	})
}

// given takes the records of one partition.
func (m *Sharer) given(s *sharing, member string, key protocol.TopicPartition, p *kmsg.ShareFetchResponseTopicPartition, sent time.Duration) {
	m.saw("ShareFetch", p.ErrorCode)
	topic := m.stage.byID(key.Topic)
	records, _, err := decodeBatches(p.Records, topic, m.stage.PadMax)
	if err != nil {
		m.stage.violate("%s: records of %v: %v", m.name, key, err)
	}
	for _, row := range p.AcquiredRecords {
		for offset := row.FirstOffset; offset <= row.LastOffset; offset++ {
			i := slices.IndexFunc(records, func(r fetched) bool { return r.Offset == offset })
			if i < 0 || records[i].marker || records[i].Damage != "" {
				m.stage.violate("%s: was given offset %d of %v, which is not in the answer as it was sent", m.name, offset, key)
				continue
			}
			m.report(key, m.stage.shares.Delivered(m.group, member, key, offset, row.DeliveryCount, int64(sent), int64(m.stage.env.Now())))
			m.report(key, m.stage.queues.Delivered(check.Given{
				Group: m.group, Partition: key, Offset: offset, Value: records[i].Value, Count: row.DeliveryCount, Asked: int64(sent), Got: int64(m.stage.env.Now()),
			}))
			m.stage.sometimes("record shared again", row.DeliveryCount > 1)
			for _, o := range m.sessions { // what the member had of it before counts no more
				o.held = slices.DeleteFunc(o.held, func(h heldRecord) bool { return h.key == key && h.offset == offset })
			}
			s.held = append(s.held, heldRecord{key, offset, row.DeliveryCount})
		}
	}
}

// live leaves, dies or falls silent now and then.
func (m *Sharer) live() {
	m.stage.env.After(m.pause(3*time.Second), func() {
		if m.stage.stopped {
			return
		}
		defer m.live()
		switch m.rng.IntN(4) {
		case 0:
			m.stage.sometimes("sharer died", true)
			m.hangUp(errClosed)
			m.renew()
		case 1:
			m.stage.sometimes("sharer slept past its locks", true)
			m.asleep = true
			m.stage.env.After(sessionTimeout+m.pause(sessionTimeout), func() { m.asleep = false })
		case 2:
			m.leave()
		}
	})
}

// leave ends the membership and the share sessions.
func (m *Sharer) leave() {
	req := kmsg.NewPtrShareGroupHeartbeatRequest()
	req.Version, req.GroupID, req.MemberID, req.MemberEpoch = 1, m.group, m.member, -1
	m.call(req, func(r kmsg.Response, err error) {
		if err == nil {
			m.saw("ShareGroupHeartbeat leave", r.(*kmsg.ShareGroupHeartbeatResponse).ErrorCode)
		}
	})
	for _, s := range m.sessions {
		if s.epoch > 0 && !s.busy && s.dial == s.via.dials {
			group, member := m.group, m.member
			end := kmsg.NewPtrShareAcknowledgeRequest()
			end.Version, end.GroupID, end.MemberID, end.ShareSessionEpoch = 1, &group, &member, -1
			s.via.call(end, func(r kmsg.Response, err error) {
				if err == nil {
					m.saw("ShareAcknowledge leave", r.(*kmsg.ShareAcknowledgeResponse).ErrorCode)
				}
			})
		}
	}
	m.sessions = nil
	m.renew()
}
