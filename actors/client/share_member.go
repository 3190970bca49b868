package client

import (
	"cmp"
	"slices"
	"time"

	"github.com/troupe-broker/troupe/actors"
	"github.com/troupe-broker/troupe/actors/protocol"
)

const (
	// shareTickEvery paces route lookups, retries and renewals. The shortest lock lasts one second.
	shareTickEvery = 200 * time.Millisecond
	// shareResponseWait is how long a leader may take. It responds only when the coordinator has stored the state.
	shareResponseWait = 30 * time.Second
	// shareWarnEvery is the shortest time between two warnings of one kind.
	shareWarnEvery = 10 * time.Second
)

// shareMember is the actor of Share. It runs a shareMachine and the heartbeats.
type shareMember struct {
	Sharing
	routes     ExtendedRoutes
	membership shareMembership
	machine    shareMachine
	requests   map[uint64]*shareRequest
	heartbeat  uint64                    // the request in flight, or 0
	quietUntil map[string]time.Duration  // by warning
	askers     []*protocol.StopConsuming // at most askersMax
	leaving    bool                      // the last heartbeat was sent
	ended      bool
}

type shareTick struct{}

func newShareMember(s Sharing) *shareMember {
	return &shareMember{
		Sharing: s, machine: shareMachine{limit: s.Credit, limitBytes: s.CreditBytes},
		requests: map[uint64]*shareRequest{}, quietUntil: map[string]time.Duration{},
	}
}

// Receive implements actors.Actor.
func (s *shareMember) Receive(ctx *actors.Context, msg any) {
	if m, ok := msg.(*protocol.StopConsuming); ok {
		s.stop(ctx, m)
	}
	if s.ended {
		return
	}
	switch m := msg.(type) {
	case actors.Started:
		s.start(ctx)
	case shareTick:
		s.tick(ctx)
	case *Settle:
		s.machine.settle(m)
	case *SuspendFetching:
		s.machine.suspended = m.Suspended
	case *protocol.ShareFetched:
		s.responded(ctx, m.ID, m)
	case *protocol.ConsumerHeartbeat:
		s.heard(ctx, m.ID, m)
	case actors.RequestTimedOut:
		s.responded(ctx, m.ID, &protocol.ShareFetched{Code: protocol.RequestTimedOut})
		s.heard(ctx, m.ID, &protocol.ConsumerHeartbeat{Fault: protocol.Fault{Code: protocol.RequestTimedOut}})
	case actors.Terminated:
		s.machine.stopping = true
	case actors.Stopping:
		s.abort(ctx)
	}
}

// EndTurn implements actors.TurnEnder, so that the settlements of a turn share a request.
func (s *shareMember) EndTurn(ctx *actors.Context) {
	if s.ended {
		return
	}
	if s.machine.fatal.Failed() {
		s.machine.stopping, s.machine.events = true, nil
	}
	s.flush(ctx)
	if s.machine.stopped() && !s.leaving {
		s.leave(ctx)
	}
	if s.leaving && s.heartbeat == 0 {
		s.end(ctx, cmp.Or(s.machine.fatal, s.machine.unacknowledged))
	}
}

// Failed implements actors.FailureHandler.
func (s *shareMember) Failed(ctx *actors.Context, cause error) {
	for _, session := range s.machine.sessions {
		ctx.Send(session.broker, s.identified(ctx, protocol.ShareFetch{Epoch: shareClosing}))
	}
	s.tell(ctx, protocol.Fault{Code: protocol.UnknownServerError, Reason: cause.Error()})
}

func (s *shareMember) start(ctx *actors.Context) {
	s.routes, _ = s.Routes.(ExtendedRoutes)
	switch {
	case s.routes == nil:
		s.end(ctx, notExtended)
	case s.Group == "" || s.Topics == nil || s.Member.IsZero() || s.Credit < 0 || s.CreditBytes < 0:
		const reason = "a share group member needs Group, Topics, Member and a credit that is not negative"
		s.end(ctx, protocol.Fault{Code: protocol.InvalidRequest, Reason: reason})
	default:
		s.membership.Member = protocol.Member{
			GroupID: s.Group, MemberID: NewMemberID(ctx),
			ClientID: cmp.Or(s.ClientID, ctx.Self().ID()), ClientHost: "/127.0.0.1",
		}
		ctx.Watch(s.Member)
		s.tick(ctx)
	}
}

func (s *shareMember) tick(ctx *actors.Context) {
	if s.machine.stopping {
		return
	}
	ctx.After(shareTickEvery, shareTick{})
	if s.heartbeat == 0 && s.membership.dueAt <= ctx.Mono() {
		s.beat(ctx, s.membership.next(s.Topics()))
	}
	s.route(ctx)
}

// beat sends a heartbeat, unless it is nil or there is no coordinator.
func (s *shareMember) beat(ctx *actors.Context, m *protocol.HeartbeatShare) {
	coordinator, fault := s.routes.ShareCoordinator(s.Group)
	if s.usable(fault) && m != nil {
		s.heartbeat = ctx.Request(coordinator, m, coordinatorWait)
	}
}

// usable reports whether a route lookup succeeded. It ends the member if the broker is too old.
func (s *shareMember) usable(f protocol.Fault) bool {
	if f.Code == protocol.UnsupportedVersion {
		s.machine.fatal = f
	}
	return !f.Failed()
}

func (s *shareMember) heard(ctx *actors.Context, id uint64, m *protocol.ConsumerHeartbeat) {
	if id != s.heartbeat {
		return
	}
	s.heartbeat = 0
	if permanent := s.membership.responded(ctx.Mono(), m); permanent && !s.machine.stopping {
		s.machine.fatal = m.Fault
	}
	if !s.machine.stopping {
		s.route(ctx)
	}
}

// route groups the assigned partitions by leader, for the machine.
func (s *shareMember) route(ctx *actors.Context) {
	var routes []shareRoute
	topics := map[protocol.TopicID]string{}
	for _, assigned := range s.membership.assignment {
		t, known := s.routes.TopicByID(assigned.Topic)
		if !known {
			continue
		}
		topics[t.ID] = t.Name
		for _, partition := range assigned.Partitions {
			tp := protocol.TopicPartition{Topic: t.ID, Partition: partition}
			broker, fault := s.routes.ShareLeader(tp)
			if !s.usable(fault) {
				continue
			}
			i := slices.IndexFunc(routes, func(r shareRoute) bool { return r.broker.Equal(broker) })
			if i < 0 {
				i = len(routes)
				routes = append(routes, shareRoute{broker: broker, topics: topics})
			}
			routes[i].partitions = append(routes[i].partitions, tp)
		}
	}
	s.machine.route(ctx.Mono(), routes)
}

func (s *shareMember) responded(ctx *actors.Context, id uint64, m *protocol.ShareFetched) {
	if r := s.requests[id]; r != nil {
		delete(s.requests, id)
		s.machine.responded(ctx.Mono(), r, m)
	}
}

// flush carries out what the machine has decided.
func (s *shareMember) flush(ctx *actors.Context) {
	now := ctx.Mono()
	for _, r := range s.machine.next(now) {
		m := s.identified(ctx, r.ShareFetch)
		s.requests[ctx.Request(r.session.broker, m, shareResponseWait)] = r
	}
	for _, event := range s.machine.events {
		ctx.Send(s.Member, event)
	}
	for _, w := range s.machine.warnings {
		if s.quietUntil[w.message] <= now {
			s.quietUntil[w.message] = now + shareWarnEvery
			ctx.Logger().Warn(w.message, "group", s.Group, "code", w.Code.Name(), "reason", w.Reason)
		}
	}
	s.machine.events, s.machine.warnings = nil, nil
}

// identified returns a copy of a request with the member's identity.
func (s *shareMember) identified(ctx *actors.Context, m protocol.ShareFetch) *protocol.ShareFetch {
	m.GroupID, m.MemberID = s.Group, s.membership.MemberID
	m.Native, m.Connection, m.ReplyTo = true, ctx.Self(), ctx.Self()
	return &m
}

func (s *shareMember) stop(ctx *actors.Context, m *protocol.StopConsuming) {
	switch {
	case s.ended:
		ctx.Send(m.Refused(actors.RefusedStopped))
	case len(s.askers) >= askersMax:
		ctx.Send(m.Refused(actors.RefusedOverload))
	default:
		s.askers = append(s.askers, m)
		s.machine.stopping = true
	}
}

// leave makes one attempt to leave the group. If it fails, the coordinator's session timeout removes the member.
func (s *shareMember) leave(ctx *actors.Context) {
	s.leaving = true
	if s.membership.epoch > 0 || s.heartbeat != 0 {
		s.beat(ctx, &protocol.HeartbeatShare{Member: s.membership.Member, MemberEpoch: leavingEpoch})
	}
}

// abort closes the sessions and leaves without waiting for the responses.
func (s *shareMember) abort(ctx *actors.Context) {
	s.machine.stopping, s.machine.events = true, nil
	s.flush(ctx)
	s.leave(ctx)
	var f protocol.Fault
	if len(s.askers) > 0 && !s.machine.stopped() {
		f = protocol.Fault{Code: protocol.RequestTimedOut, Reason: "stopped before all acknowledgements had a result"}
	}
	s.end(ctx, cmp.Or(s.machine.fatal, f, s.machine.unacknowledged))
}

func (s *shareMember) end(ctx *actors.Context, f protocol.Fault) {
	s.ended = true
	if f.Failed() {
		ctx.Logger().Error("share group member stopped", "group", s.Group, "code", f.Code.Name(), "reason", f.Reason)
	}
	s.tell(ctx, f)
	ctx.StopSelf()
}

func (s *shareMember) tell(ctx *actors.Context, f protocol.Fault) {
	send := func(to actors.PID, request uint64) {
		answer := protocol.Answer{ID: request}
		ctx.Send(to, &protocol.ConsumerEnded{Answer: answer, Fault: f, Consumer: ctx.Self(), GroupID: s.Group})
	}
	send(s.Member, 0)
	for _, m := range s.askers {
		send(m.ReplyTo, m.ID)
	}
}
