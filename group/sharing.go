package group

import (
	"slices"
	"time"

	"github.com/troupe-broker/troupe/actors"
	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/cluster/capacity"
	"github.com/troupe-broker/troupe/cluster/capacity/shared"
	"github.com/troupe-broker/troupe/cluster/config"
	"github.com/troupe-broker/troupe/cluster/image"
	"github.com/troupe-broker/troupe/group/internal/delivery"
	"github.com/troupe-broker/troupe/group/internal/isolation"
)

// sharing is what one share group has of the partitions that this node leads: its share sessions, and a machine for each share-partition.
//
// What a machine decided is sent to the group's coordinator as a whole state, one at a time a share-partition, and nobody hears of it before that is in the log
// there. A member's answer therefore waits for the share-partitions it owes it to (shareFetching.owed).
type sharing struct {
	place  *sharesPlace
	parent actors.PID
	self   *sharedHere
	user   capacity.User
	seen   uint64 // messages that the parent counts

	img      *image.Image   // and
	broker   *config.Broker // in force when the settings were read
	group    config.Group
	config   delivery.Config // the same for the machines
	parts    map[protocol.TopicPartition]*sharePart
	sessions map[string]*shareSession
	waiting  []*shareFetching // for records, in the order they came
	requests map[uint64]*sharePart
	burials  map[uint64]*sharePart // by the request for their dead letters
	awaits   map[uint64]*sharePart // by the request to their partition
	unsaved  []*sharePart          // that have something to say to the coordinator
	stirred  bool                  // those who wait shall look again
	restsTo  time.Duration         // they do not before, as it was much work the last time
	resting  bool                  // until the timer for that
	trouble  string                // with dead letters, as the log was last told
	discards discardLog

	members  map[string]*shareMember
	left     []*shareMember                   // whose sessions ended during this message
	rounds   map[uint64]shareRound            // by the request for a reservation
	lastNext map[protocol.TopicPartition]bool // those among parts in which a last delivery is next

	watched []actors.PID // the live connections that have opened a native session

	timer   actors.TimerID
	due     time.Duration // of the timer; delivery.Never if there is none
	soonest time.Duration // no lock or rest ends before it. It is kept as they begin: no message is to cost a pass over all share-partitions

	named   int // partitions of all sessions
	counted int // these and the share-partitions, as sharesPlace.partitions has them
}

// shareSession is that of one member, and what it waits for.
type shareSession struct {
	delivery.Session
	connection actors.PID
	fetching   *shareFetching
	unsent     []*shareFetching // that have acquired records, and no response yet
}

func newSharing(place *sharesPlace, parent actors.PID, self *sharedHere) *sharing {
	return &sharing{
		place: place, parent: parent, self: self, parts: map[protocol.TopicPartition]*sharePart{}, sessions: map[string]*shareSession{},
		requests: map[uint64]*sharePart{}, burials: map[uint64]*sharePart{}, awaits: map[uint64]*sharePart{}, due: delivery.Never, soonest: delivery.Never,
		members: map[string]*shareMember{}, rounds: map[uint64]shareRound{},
		lastNext: map[protocol.TopicPartition]bool{}, user: userOfGroup(self.id),
	}
}

// shareWake is the timer of locks and rests, shareDue that of one fetch.
type (
	shareWake   struct{}
	shareDue    struct{ of *shareFetching }
	shareRested struct{}
)

// When all who wait look again at all that they fetch from, looksFree partitions are for nothing. After more than that they rest for restPerLook each, so that a
// group in which many members wait for many partitions takes a part of a processor, and not all of it for any little thing.
const (
	looksFree   = 10_000
	restPerLook = 4 * time.Microsecond
)

// Receive implements actors.Actor.
func (s *sharing) Receive(ctx *actors.Context, msg any) {
	s.configure()
	switch m := msg.(type) {
	case *protocol.ShareFetch:
		s.seen++
		s.fetch(ctx, m)
	case *protocol.EndShareSession:
		s.seen++
		if at := s.sessions[m.MemberID]; at != nil && at.connection.Equal(m.Connection) {
			s.endSession(ctx.Mono(), m.MemberID)
		}
	case actors.Terminated:
		s.disconnected(ctx, m.Who)
	case *protocol.ReserveShareMember:
		s.seen++
		s.reserve(ctx, m)
	case *protocol.ShareMemberReserved:
		if m.Retry {
			m.Load = int8(isolation.Busy)
		}
		s.reserved(ctx, m.ID, isolation.Load(m.Load))
	case shareClaimDue:
		m.of.timed = false
		s.resume(ctx, m.of)
	case *recount:
		s.seen = m.sent
	case *shareLook:
		s.looked(ctx, m)
	case *protocol.ShareOpened:
		if p := s.answered(m.ID); p != nil {
			s.opened(ctx, p, m)
		}
	case *shareBegin:
		s.began(ctx, m)
	case *protocol.ShareSaved:
		if p := s.answered(m.ID); p != nil {
			s.saved(ctx, p, m.Code)
		}
	case *protocol.RecordsReady:
		s.ready(m.ID)
	case actors.RequestTimedOut:
		s.reserved(ctx, m.ID, isolation.Idle)
		s.ready(m.ID)
		if p := s.answered(m.ID); p != nil {
			s.again(ctx, p)
		}
		s.posted(ctx, m.ID, protocol.Fault{Code: protocol.RequestTimedOut})
	case *shareLetters:
		s.post(ctx, m)
	case *protocol.Produced:
		s.posted(ctx, m.ID, m.Fault)
	case *protocol.TopicsCreated:
		s.posted(ctx, m.ID, m.Topics[0].Fault)
	case shareBury:
		s.rebury(ctx, m.of)
	case shareAgain:
		s.retry(ctx, m.of)
	case shareWake:
		s.due = delivery.Never
		s.expire(ctx.Mono())
	case shareRested:
		s.resting = false
	case shareDue:
		if slices.Contains(s.waiting, m.of) {
			s.attempt(ctx, m.of)
		}
	case actors.Stopping:
		s.end(ctx)
		return
	}
	s.settle(ctx)
}

// configure reads the settings if they may have changed.
func (s *sharing) configure() {
	if img, broker := s.place.Images.Load(), s.place.Images.Broker(); img != s.img || broker != s.broker {
		s.img, s.broker = img, broker
		s.group = config.ResolveGroup(broker, img.GroupConfig(s.self.id))
		was := s.config
		s.config = delivery.Config{
			LocksMax: s.group.ShareLocks, DeliveriesMax: int16(s.group.ShareDeliveries), Lock: s.group.ShareLock,
			DeadLetters: s.group.DeadLetters.Topic != "", KeyOrder: s.group.ShareKeyOrder, Backoff: s.group.ShareBackoff, BackoffMax: s.group.ShareBackoffMax,
			NoRenewal: !s.group.ShareRenew,
		}
		s.stirred = s.stirred || s.config != was
	}
}

// settle does what became due in a message: those who wait look again, states are saved, the timer is set, and an actor of which there is nothing left goes.
func (s *sharing) settle(ctx *actors.Context) {
	for _, m := range s.left {
		s.claim(ctx, m)
	}
	s.left = nil
	for s.stirred && ctx.Mono() >= s.restsTo {
		s.stirred = false
		looks := 0
		for _, f := range slices.Clone(s.waiting) {
			if slices.Contains(s.waiting, f) {
				looks += len(f.session.Partitions)
				s.attempt(ctx, f)
			}
		}
		if looks > looksFree {
			s.restsTo = ctx.Mono() + time.Duration(looks)*restPerLook
		}
	}
	if s.stirred && !s.resting {
		s.resting = true
		ctx.After(s.restsTo-ctx.Mono(), shareRested{})
	}
	for _, p := range s.unsaved {
		s.reportDiscarded(ctx, p)
		s.bury(ctx, p)
		s.save(ctx, p)
		p.unsaved = false // not before: a burial may change it again
	}
	s.unsaved = s.unsaved[:0]
	s.count(s.named + len(s.parts))
	if at := s.soonest; at < s.due {
		if s.due != delivery.Never {
			ctx.Cancel(s.timer)
		}
		s.due, s.timer = at, ctx.After(max(0, at-ctx.Mono()), shareWake{})
	}
	if len(s.sessions)+len(s.members)+len(s.waiting)+len(s.requests) == 0 && !s.busy() {
		ctx.Send(s.parent, &unshared{from: s.self, seen: s.seen})
	}
}

// busy reports that one of the share-partitions is.
func (s *sharing) busy() bool {
	for _, p := range s.parts { // in no order: any
		if p.busy() {
			return true
		}
	}
	return false
}

// count keeps the node's account of what the group has here.
func (s *sharing) count(partitions int) {
	if partitions != s.counted {
		s.place.partitions.Add(s.user, int64(partitions-s.counted))
		s.counted = partitions
	}
}

// expire takes back what was locked for too long, and ends rests.
func (s *sharing) expire(now time.Duration) {
	for _, p := range s.inOrder(func(p *sharePart) bool { return p.deadline() <= now }) {
		for _, id := range p.machine.OverdueMembers(now) {
			if at := s.sessions[id]; at != nil {
				s.withdraw(at, now)
			}
		}
		for _, id := range p.machine.OverdueMembers(now) {
			p.doubted = p.given
			if m := s.members[id]; m != nil {
				m.Expired(now + s.config.Lock)
			}
		}
		if p.machine.Expire(&s.config, now) {
			s.changed(p)
			s.stirred = true
		}
	}
	s.soonest = delivery.Never
	for _, p := range s.parts { // in no order: only the least counts
		s.watch(p)
	}
}

// watch sets the timer for the locks and backoffs of a share-partition, and notes whether a last delivery is next.
func (s *sharing) watch(p *sharePart) {
	s.soonest = min(s.soonest, p.deadline())
	if p.machine != nil && p.machine.LastDeliveryNext(&s.config) {
		s.lastNext[p.tp] = true
	} else if s.lastNext[p.tp] {
		delete(s.lastNext, p.tp)
		s.stirred = true // members were held back for it
	}
}

// inOrder are some of the share-partitions, in order.
func (s *sharing) inOrder(which func(*sharePart) bool) (out []*sharePart) {
	for _, p := range s.parts { // the order is made below
		if which(p) {
			out = append(out, p)
		}
	}
	slices.SortFunc(out, func(a, b *sharePart) int { return a.tp.Compare(b.tp) })
	return out
}

// session finds or opens the share session of a request, and takes in what that changes.
func (s *sharing) session(ctx *actors.Context, m *protocol.ShareFetch) (*shareSession, protocol.Code) {
	at := s.sessions[m.MemberID]
	var known *delivery.Session
	if at != nil {
		known = &at.Session
	}
	full := m.Epoch == 0 && !s.place.sessions.Admits(s.user, 1, s.broker.Int(shareSessionsMax))
	if code := delivery.CheckSession(known, m, full); code != protocol.None {
		if code == protocol.ShareSessionLimitReached {
			s.limitReached(ctx, s.place.sessions, capacity.ShareSessions, s.broker.Int(shareSessionsMax))
		}
		return nil, code
	}
	if m.Epoch == 0 {
		if at == nil {
			s.place.sessions.Add(s.user, 1)
		} else {
			s.interrupt(at)
			s.withdraw(at, delivery.Never)
			s.named -= len(at.Partitions)
		}
		at = &shareSession{connection: m.Connection}
		if m.Native {
			s.watchConnection(ctx, m.Connection)
		}
		s.sessions[m.MemberID] = at
		s.member(m.MemberID).Joined()
	}
	had := len(at.Partitions)
	added := at.Take(m)
	s.named += len(at.Partitions) - had
	s.count(s.named + len(s.parts))
	if len(added) > 0 && m.Epoch >= 0 && !s.place.partitions.Admits(s.user, 0, sharePartitionsMax) {
		s.limitReached(ctx, s.place.partitions, capacity.SharePartitions, sharePartitionsMax)
		s.endSession(ctx.Mono(), m.MemberID)
		return nil, protocol.ShareSessionLimitReached
	}
	for _, tp := range added {
		// An administrator may have moved the group while it had no members: who saves hears of that. Sessions do not tell whether it had any, as they outlive them.
		if p := s.parts[tp]; p != nil && p.machine != nil {
			s.changed(p)
		}
	}
	return at, protocol.None
}

func (s *sharing) limitReached(ctx *actors.Context, account *shared.Account, limit capacity.Limit, most int64) {
	s.place.refused(ctx, refusal{account: account, limit: limit, most: most, user: s.user, id: s.self.id})
}

// interrupt lets a fetch go that its member no longer waits for.
func (s *sharing) interrupt(at *shareSession) {
	if f := at.fetching; f != nil {
		f.over, at.fetching = true, nil
		s.stirred = true // it is answered with what there is
	}
}

// endSession gives back all that a member has here.
func (s *sharing) endSession(now time.Duration, member string) {
	s.interrupt(s.sessions[member])
	s.withdraw(s.sessions[member], delivery.Never)
	s.named -= len(s.sessions[member].Partitions)
	delete(s.sessions, member)
	s.place.sessions.Add(s.user, -1)
	m := s.member(member)
	m.Left(now)
	s.left = append(s.left, m)
	for _, p := range s.inOrder(func(p *sharePart) bool { return p.deadline() != delivery.Never }) {
		if p.machine.Release(&s.config, now, member) {
			s.changed(p)
			p.doubted, s.stirred = p.given, true
		}
	}
}

// end answers everybody: the node stops, or this actor failed.
func (s *sharing) end(ctx *actors.Context) {
	s.place.sessions.Add(s.user, -int64(len(s.sessions)))
	s.count(0)
	for _, connection := range s.watched {
		ctx.Unwatch(connection)
	}
	for _, p := range s.inOrder(func(*sharePart) bool { return true }) {
		s.drop(ctx, p, protocol.NotLeaderOrFollower)
	}
	for _, f := range s.waiting {
		if !f.done {
			ctx.Send(f.ReplyTo, f.Failed(protocol.CoordinatorNotAvailable))
		}
	}
	s.sessions, s.waiting = nil, nil
}

// Failed implements actors.FailureHandler.
func (s *sharing) Failed(ctx *actors.Context, _ error) { s.end(ctx) }
