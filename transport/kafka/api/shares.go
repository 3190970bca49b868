package api

import (
	"maps"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/cluster/image"
)

// What the requests of share groups share (KIP-932). Members and offsets are with the group's coordinator, records with the actor of the group on the node that
// leads the partition (group/sharing.go), which also keeps the share sessions: they end with the connection that opened them.

// memberIDMax is the length of a member id that share groups take: that of a UUID. Source: ShareGroupHeartbeatRequest, KafkaApis.handleShareFetchRequest.
const memberIDMax = protocol.ShareMemberIDMax

// sharersMax bounds the share sessions of a connection: a client has one.
const sharersMax = 100

// sharer is who has a share session by a connection.
type sharer struct{ group, member string }

// refusedMax bounds the partitions that are tried again for one share session. What is refused beyond it has to be named again.
const refusedMax = 1000

// shareSession is what a connection knows of one.
type shareSession struct {
	opened  uint64                    // by this call
	refused []protocol.TopicPartition // that the client takes for part of it, and the group's actor was not told of; at most refusedMax
}

// endShares ends the share sessions of a connection that ended, in order.
func (c *Conn) endShares() {
	order := func(a, b sharer) int { return strings.Compare(a.group+"\x00"+a.member, b.group+"\x00"+b.member) }
	for _, s := range slices.SortedFunc(maps.Keys(c.sharers), order) {
		c.System.Send(c.Coordinators.Shares(), &protocol.EndShareSession{GroupID: s.group, MemberID: s.member, Connection: c.Edge})
	}
	c.sharers = nil
}

// sharing is one ShareFetch or ShareAcknowledge under way.
type sharing struct {
	call *Call
	cmd  protocol.ShareFetch
	// wrong are rows that nobody has to be asked for.
	wrong []protocol.ShareFetchedRow
	// fetches: what it names becomes part of the session.
	fetches bool
}

// ask has the group's actor on this node do what the request says.
func (s *sharing) ask(group, member *string, done func(*protocol.ShareFetched)) {
	c := s.call
	s.cmd.GroupID, s.cmd.MemberID, s.cmd.Connection = text(group), text(member), c.Conn.Edge
	c.of, c.name = protocol.ACLGroup, s.cmd.GroupID
	code, shares := c.denied(protocol.ACLRead, protocol.ACLGroup, s.cmd.GroupID), c.Conn.Coordinators.Shares()
	switch {
	case code != protocol.None:
	case blank(s.cmd.GroupID) || blank(s.cmd.MemberID) || len(s.cmd.MemberID) > memberIDMax:
		code = protocol.InvalidRequest
	case shares.IsZero():
		code = protocol.CoordinatorNotAvailable
	}
	if code != protocol.None {
		done(s.cmd.Failed(code).(*protocol.ShareFetched))
		return
	}
	if c.rights != nil {
		s.cmd.By = protocol.Requester{Principal: c.by.Principal, Address: c.by.Address.String()}
		s.cmd.Groups = c.by.Groups.Names()
	}
	who := sharer{s.cmd.GroupID, s.cmd.MemberID}
	if s.cmd.Epoch == 0 && !s.cmd.AcksOnly && len(s.cmd.Acks) == 0 { // else it opens none, and one that is open stays
		if c.Conn.sharers == nil {
			c.Conn.sharers = map[sharer]shareSession{}
		}
		if c.Conn.sharers[who] = (shareSession{opened: c.Number}); len(c.Conn.sharers) > sharersMax {
			delete(c.Conn.sharers, who)
			done(s.cmd.Failed(protocol.ShareSessionLimitReached).(*protocol.ShareFetched))
			return
		}
	}
	session, known := c.Conn.sharers[who]
	if known && s.fetches && s.cmd.Epoch >= 0 {
		session.refused = s.retry(session.refused)
		c.Conn.sharers[who] = session
	}
	wait := groupWait + max(0, s.cmd.Deadline-c.Arrived)
	c.Conn.Host.Ask(shares, &s.cmd, wait, func(reply any, err error) {
		m, ok := reply.(*protocol.ShareFetched)
		if err != nil || !ok {
			m = s.cmd.Failed(protocol.CoordinatorNotAvailable).(*protocol.ShareFetched)
		}
		ended := s.cmd.Epoch < 0 && m.Code == protocol.None || m.Code == protocol.ShareSessionLimitReached || m.Code == protocol.ShareSessionNotFound
		if ended && c.Conn.sharers[who].opened == session.opened { // no request behind this one opened it again
			delete(c.Conn.sharers, who)
		}
		for _, row := range m.Rows {
			if row.Code == protocol.TopicAuthorizationFailed { // the actor found that: the log is told here
				c.deniedTopic(protocol.ACLRead, topicByID(c.Conn.Images.Load(), row.Partition.Topic), "")
			}
		}
		m.Rows = append(m.Rows, s.wrong...)
		slices.SortStableFunc(m.Rows, func(a, b protocol.ShareFetchedRow) int {
			return strings.Compare(string(a.Partition.Topic[:]), string(b.Partition.Topic[:]))
		})
		done(m)
	})
}

// add takes in a partition that a request names; false if there is none that the client may read.
func (s *sharing) add(img *image.Image, tp protocol.TopicPartition, acks bool) bool {
	topic := topicByID(img, tp.Topic)
	code := s.call.deniedTopic(protocol.ACLRead, topic, "")
	switch {
	case topic == nil:
		code = protocol.UnknownTopicID
	case code == protocol.None && !hasPartition(topic, tp.Partition):
		code = protocol.UnknownTopicOrPartition
	}
	if code == protocol.None {
		return true
	}
	row := protocol.ShareFetchedRow{Partition: tp, Code: code}
	if acks {
		row.AckCode = code
	}
	s.wrong = append(s.wrong, row)
	return false
}

// retry takes in the partitions that were refused before as if the request named them, and returns those that are refused now. Clients name a partition once in a
// session, whatever they are told of it: one that this node did not know yet, or that they had no right to yet, would never be fetched.
func (s *sharing) retry(before []protocol.TopicPartition) (refused []protocol.TopicPartition) {
	if len(before)+len(s.wrong) == 0 {
		return nil
	}
	open := map[protocol.TopicPartition]bool{} // true: this request has its row
	for _, tp := range before {
		open[tp] = false
	}
	for _, row := range s.wrong {
		if _, again := open[row.Partition]; row.Code != protocol.None && (again || len(open) < refusedMax) {
			if open[row.Partition] = true; !again {
				before = append(before, row.Partition)
			}
		}
	}
	for _, tp := range s.cmd.Forgotten {
		delete(open, tp)
	}
	img := s.call.Conn.Images.Load()
	for _, tp := range before {
		switch told, wanted := open[tp]; {
		case !wanted:
		case !told && s.add(img, tp, false):
			s.cmd.Partitions = append(s.cmd.Partitions, tp)
		default:
			refused = append(refused, tp)
		}
	}
	return refused
}

// acknowledge takes in what a request says of records. Types that clients do not know yet are for the machine to refuse, but for renewal, which has to be announced.
func (s *sharing) acknowledge(tp protocol.TopicPartition, batches []protocol.Acknowledgement, renews bool) {
	for _, b := range batches {
		if !renews && slices.Contains(b.Types, protocol.AckRenew) {
			s.wrong = append(s.wrong, protocol.ShareFetchedRow{Partition: tp, AckCode: protocol.InvalidRequest})
			return
		}
	}
	s.cmd.Acks = append(s.cmd.Acks, protocol.PartitionAcks{Partition: tp, Batches: batches})
}

func ackTypes(wire []int8) []protocol.AckType {
	out := make([]protocol.AckType, len(wire))
	for i, t := range wire {
		out[i] = protocol.AckType(t)
	}
	return out
}

// leaderAfter is who leads a partition, for a row that says that this node does not.
func (c *Call) leaderAfter(tp protocol.TopicPartition, code protocol.Code, brokers []brokerAddress) (leader kmsg.ShareAcknowledgeResponseTopicPartitionCurrentLeader, _ []brokerAddress) {
	leader.LeaderID, leader.LeaderEpoch = int32(protocol.NoNode), int32(protocol.NoLeaderEpoch)
	if code != protocol.NotLeaderOrFollower && code != protocol.FencedLeaderEpoch {
		return leader, brokers
	}
	if at := c.Conn.hint(tp); at.known && at.node != c.Conn.NodeID {
		leader.LeaderID, leader.LeaderEpoch = int32(at.node), int32(at.epoch)
		brokers = c.Conn.addBroker(c.Conn.Peer, brokers, at.node)
	}
	return leader, brokers
}
