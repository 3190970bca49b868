package group

import (
	"slices"
	"time"

	"github.com/troupe-broker/troupe/actors"
	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/group/internal/isolation"
)

// shareMember carries out the rules of package isolation for one member. It exists while the member has a share
// session, a claim or a reservation here, and for a few seconds after the session.
type shareMember struct {
	*isolation.Member
	id        string
	fetchedAt time.Duration // when it last looked for records
	timed     bool
	due       time.Duration // of the timer
	timer     actors.TimerID
}

// shareClaimDue is the timer of a member's claim and reservations.
type shareClaimDue struct{ of *shareMember }

// shareRound identifies the round of a claim that a request belongs to.
type shareRound struct {
	of     *shareMember
	number uint64
}

// claimLinger is how long a claim is kept for a member that has stopped fetching.
const claimLinger = time.Second

func (s *sharing) member(id string) *shareMember {
	m := s.members[id]
	if m == nil {
		m = &shareMember{Member: isolation.NewMember(id), id: id}
		s.members[id] = m
	}
	return m
}

// admit decides whether a fetch may acquire records in this round, and puts waiting last deliveries first.
func (s *sharing) admit(ctx *actors.Context, f *shareFetching) {
	m, now, due := f.member, ctx.Mono(), s.lastDeliveries(f.session)
	m.fetchedAt = now
	s.claim(ctx, m)
	f.withheld = len(due) > 0 && !s.mayTakeLast(now, m, due[0])
	if len(due) > 0 && !f.withheld {
		f.todo = append(due, f.todo...)
	}
	if (f.withheld || m.Barred(now)) && m.Load(now) >= isolation.Busy {
		if at := now + m.Patience(now); at < f.Deadline {
			if f.timed {
				ctx.Cancel(f.timer)
			}
			f.Deadline, f.timed = at, false
		}
	}
}

// mayAcquire reports whether a fetch may take the next record of a share-partition.
func (s *sharing) mayAcquire(now time.Duration, f *shareFetching, p *sharePart) bool {
	if f.withheld || f.member.Barred(now) {
		return false
	}
	if !p.machine.LastDeliveryNext(&s.config) {
		return true
	}
	if !s.lastNext[p.tp] { // a setting changed, or an error has passed
		s.lastNext[p.tp], s.stirred = true, true
	}
	return s.mayTakeLast(now, f.member, p.tp)
}

func (s *sharing) mayTakeLast(now time.Duration, m *shareMember, tp protocol.TopicPartition) bool {
	return m.MayTakeLast(now, func() bool {
		for id, at := range s.sessions { // in no order: any
			if id != m.id && s.member(id).Responsive(now) && slices.Contains(at.Partitions, tp) {
				return true
			}
		}
		return false
	})
}

// lastDeliveries lists the partitions of a session in which a last delivery is next.
func (s *sharing) lastDeliveries(at *shareSession) (due []protocol.TopicPartition) {
	if len(s.lastNext) == 0 {
		return nil
	}
	for _, tp := range at.Partitions {
		if s.lastNext[tp] && s.parts[tp].machine.LastDeliveryNext(&s.config) {
			due = append(due, tp)
		}
	}
	return due
}

// claim takes the next step of a member's claim, sets its timer, and forgets a member of which nothing is left.
func (s *sharing) claim(ctx *actors.Context, m *shareMember) {
	now, at := ctx.Mono(), s.sessions[m.id]
	due := at != nil && (at.fetching != nil || now < m.fetchedAt+claimLinger) && len(s.lastDeliveries(at)) > 0
	switch m.Claim(now, due) {
	case isolation.Ask:
		brokers := s.otherBrokers()
		round := shareRound{m, m.Asked(now, len(brokers))}
		for _, to := range brokers {
			s.rounds[ctx.Request(to, s.reservation(m, isolation.Lease), isolation.Timeout)] = round
		}
	case isolation.Cancel:
		for _, to := range s.otherBrokers() {
			ctx.Request(to, s.reservation(m, 0), isolation.Timeout)
		}
	case isolation.Wait:
	}
	next, ok := m.Deadline(now)
	if m.timed && (!ok || next < m.due) {
		ctx.Cancel(m.timer)
		m.timed = false
	}
	switch {
	case ok && !m.timed:
		m.timed, m.due, m.timer = true, next, ctx.After(next-now, shareClaimDue{m})
	case !ok && at == nil && s.members[m.id] == m:
		delete(s.members, m.id)
	}
}

func (s *sharing) reservation(m *shareMember, lease time.Duration) *protocol.ReserveShareMember {
	return &protocol.ReserveShareMember{GroupID: s.self.id, MemberID: m.id, Node: s.place.Node, Lease: lease}
}

// otherBrokers lists the reachable brokers.
func (s *sharing) otherBrokers() (out []actors.PID) {
	if s.place.Reach == nil {
		return nil
	}
	for _, n := range s.img.LiveNodes() {
		if n.ID == s.place.Node {
			continue
		}
		if to := s.place.Reach(n.ID, protocol.CoordinatorsRouter); !to.IsZero() {
			out = append(out, to)
		}
	}
	return out
}

// reserve handles the request of another broker.
func (s *sharing) reserve(ctx *actors.Context, r *protocol.ReserveShareMember) {
	m := s.member(r.MemberID)
	was := m.Reserved(ctx.Mono())
	load := m.Reserve(ctx.Mono(), s.place.Node, r.Node, r.Lease)
	ctx.Send(r.ReplyTo, &protocol.ShareMemberReserved{Answer: protocol.Answer{ID: r.ID}, Load: int8(load)})
	if was != m.Reserved(ctx.Mono()) {
		s.resume(ctx, m)
	}
	s.claim(ctx, m)
}

// reserved handles the response to a request, if that was a reservation.
func (s *sharing) reserved(ctx *actors.Context, id uint64, load isolation.Load) {
	round, ok := s.rounds[id]
	delete(s.rounds, id)
	if ok && round.of.Answered(ctx.Mono(), round.number, load) {
		s.resume(ctx, round.of)
	}
}

// resume continues a member's claim, and lets its fetch look again.
func (s *sharing) resume(ctx *actors.Context, m *shareMember) {
	s.claim(ctx, m)
	if at := s.sessions[m.id]; at != nil && at.fetching != nil {
		s.attempt(ctx, at.fetching)
	}
}
