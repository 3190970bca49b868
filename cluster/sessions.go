package cluster

import (
	"log/slog"
	"time"

	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/cluster/image"
)

// appliedMax is how long an answer waits for brokers that are slow to have what it says. They have it later.
const appliedMax = time.Second

// lostAfter is how long a broker may be silent before another takes its vote.
const lostAfter = 15 * time.Minute

// sessions are the other brokers as the controller of the cluster hears of them. It fences who is silent or gone, and lets in who is ready.
// Being wrong costs availability only: nobody leads or acknowledges by a session.
type sessions struct {
	timeout, interval time.Duration
	of                map[protocol.NodeID]*session
	gone              map[protocol.NodeID]bool // processes that are no more, as the links say; the Controller's
	awake             time.Duration            // this node's last turn
}

// session is one broker.
type session struct {
	incarnation [16]byte
	heard       time.Duration // on the monotonic clock
	applied     int64
	ready       bool
	leaving     bool
	spoke       bool // else heard is when this controller began to wait for a word
}

// newSessions are those of a new controller. It has heard nobody but the former one, whose session goes on: it may have been elected since that is silent.
func newSessions(c *Controller) *sessions {
	s := &sessions{
		timeout: c.settings.Duration("broker.session.timeout.ms"), interval: c.settings.Duration("broker.heartbeat.interval.ms"),
		of: map[protocol.NodeID]*session{}, gone: c.gone,
	}
	if n, ok := c.broker.image.Node(c.broker.nodeOf(c.former)); ok {
		if ticks := c.member.Silent(c.former); ticks >= 0 {
			s.of[n.ID] = &session{incarnation: n.Incarnation, heard: c.ctx.Mono() - time.Duration(ticks)*c.tick, applied: -1}
		}
	}
	return s
}

// heartbeat reports whether the broker was not alive before, as far as was known.
func (s *sessions) heartbeat(now time.Duration, m *protocol.BrokerHeartbeat) (news bool) {
	news = !s.alive(now, m.Node)
	s.of[m.Node] = &session{m.Incarnation, now, m.Applied, m.Ready, m.Leaving, true}
	return news
}

// turn is told of every turn of this node, which come with every tick at least. While it stood still itself, nobody was silent: what they said then may be
// behind this turn in the mailbox.
func (s *sessions) turn(now time.Duration) {
	if still := now - s.awake; s.awake > 0 && still > s.interval {
		for _, at := range s.of {
			at.heard = min(now, at.heard+still)
		}
	}
	s.awake = now
}

// alive reports whether a broker's process was heard of so lately that it must be there.
func (s *sessions) alive(now time.Duration, node protocol.NodeID) bool {
	at := s.of[node]
	return at != nil && at.spoke && !s.gone[node] && now-at.heard < 3*s.interval
}

// lost reports whether a broker has been away so long that it may not come back.
func (s *sessions) lost(now time.Duration, node protocol.NodeID) bool {
	at := s.of[node]
	return at != nil && now-at.heard > lostAfter
}

// verdicts are the records that fence and let in; controller.Settle decides what follows for partitions. A broker that a new controller has not heard
// of yet has a whole session to say something, unless its process is gone.
func (s *sessions) verdicts(now time.Duration, img *image.Image, self protocol.NodeID, log *slog.Logger) (out []image.Record) {
	for _, n := range img.Nodes() {
		if n.ID == self {
			continue
		}
		at := s.of[n.ID]
		if at == nil || at.incarnation != n.Incarnation {
			at = &session{incarnation: n.Incarnation, heard: now, applied: -1}
			s.of[n.ID] = at
		}
		there := !s.gone[n.ID] && now-at.heard < s.timeout
		switch {
		case !n.Fenced && !there:
			log.Warn("broker fenced", "node", n.ID, "gone", s.gone[n.ID], "silent", (now - at.heard).Milliseconds())
			out = append(out, &image.BrokerChanged{Node: n.ID, Epoch: n.Epoch, Fenced: true})
		case at.leaving && !n.Fenced && !n.InControlledShutdown:
			log.Info("broker entered controlled shutdown", "node", n.ID)
			out = append(out, &image.BrokerChanged{Node: n.ID, Epoch: n.Epoch, InControlledShutdown: true})
		case n.Fenced && there && at.ready && !at.leaving:
			log.Info("broker unfenced", "node", n.ID)
			out = append(out, &image.BrokerChanged{Node: n.ID, Epoch: n.Epoch})
		}
	}
	return out
}

// applied reports whether all brokers that serve have an image in force.
func (s *sessions) applied(img *image.Image, self protocol.NodeID, offset int64) bool {
	for _, n := range img.LiveNodes() {
		if at := s.of[n.ID]; n.ID != self && (at == nil || at.applied < offset) {
			return false
		}
	}
	return true
}
