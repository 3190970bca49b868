package group

import (
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/troupe-broker/troupe/actors"
	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/cluster/capacity"
	"github.com/troupe-broker/troupe/group/internal/step"
	"github.com/troupe-broker/troupe/group/offsets"
	"github.com/troupe-broker/troupe/group/whole"
	"github.com/troupe-broker/troupe/partition"
)

const (
	// waitingMax bounds the commands that wait for a shard, or for one child, to load.
	waitingMax = 10_000
	// childrenMax bounds the coordinators of one shard.
	childrenMax = 1 << 20
	// reloadWait is how long a shard waits before it loads again what it could not load, the first time; twice as long at each further
	// one, up to reloadWaitMax.
	reloadWait    = 50 * time.Millisecond
	reloadWaitMax = 5 * time.Second
	// childReloadsMax bounds how often in a row a child that panics is loaded again, childReloadWait how long it stays away. One that
	// then lives for childForgets has a clean slate.
	childReloadsMax = 4
	childReloadWait = time.Second
	childForgets    = 10 * time.Minute
)

// phase is how far a shard is.
type phase uint8

const (
	waiting phase = iota // for the partition, or for its turn to load
	loading
	active
)

// shard is the actor of one partition of an internal topic.
type shard struct {
	place *place
	kind  kind
	tp    protocol.TopicPartition
	of    int32                // partitions of the topic
	epoch protocol.LeaderEpoch // of the partition's leader: the only one in which this shard loads and appends

	phase   phase
	life    int               // counts loads: what was started in an earlier one no longer matters
	retries int               // of loading, in a row
	awaits  uint64            // the request that ends when the log is certain; 0: none
	handle  *partition.Handle // of the log that was loaded
	waiting []step.Command    // for the load, or while active for a removal; at most waitingMax

	children map[string]*child
	spawned  int // ever, for names

	dormant     map[string]*dormantID
	removal     removal
	expiryArmed bool

	housekeeping []housekeeping

	next     int64     // the offset that the next batch gets
	queue    []entry   // to be appended
	inflight []*flight // at most appendsMax, in the order of the log

	transactions offsets.Transactions
}

// child is one coordinator of a shard. The actor passes it on as its name and never looks into it.
type child struct {
	id     string
	pid    actors.PID // zero while it is away
	tally             // of the messages that retire counts
	under  int        // appends queued or in flight
	listed listing
	away   *absence // it failed, and is to be loaded again

	failures failures
	// counted says that it is in the node's population, for user: it exists, or a command that creates it was admitted.
	counted bool
	user    capacity.User
	// used is when it was loaded, or got its last offset commit or request of a producer. Monotonic.
	used time.Duration
}

func newShard(p *place, k kind, tp protocol.TopicPartition, of int32, epoch protocol.LeaderEpoch) *shard {
	return &shard{place: p, kind: k, tp: tp, of: of, epoch: epoch}
}

// Timers of a shard.
type (
	retryLoad struct{ life int }
	sweepTick struct{}
)

// Receive implements actors.Actor.
func (s *shard) Receive(ctx *actors.Context, msg any) {
	switch m := msg.(type) {
	case *appendRecords:
		s.append(ctx, m)
	case *protocol.Produced:
		s.produced(ctx, m)
	case actors.RequestTimedOut:
		if !s.awaited(ctx, m.ID) {
			s.timedOut(ctx, m)
		}
	case *protocol.RecordsReady:
		s.awaited(ctx, m.ID)
	case *described:
		s.described(m)
	case *retire:
		s.retire(ctx, m)
	case *suspended:
		s.suspended(ctx, m)
	case *loaded:
		s.chunkLoaded(ctx, m)
	case *protocol.PartitionsAdded:
		s.verified(ctx, m)
	case step.Command:
		s.command(ctx, m)
	default:
		s.rare(ctx, msg)
	}
}

func (s *shard) rare(ctx *actors.Context, msg any) {
	switch m := msg.(type) {
	case actors.Started:
		s.queueToLoad(ctx)
		if s.kind == groups { // transactional ids expire by themselves
			ctx.After(s.sweepEvery(), sweepTick{})
		}
	case *loadNow:
		s.load(ctx)
	case retryLoad:
		if m.life == s.life && s.phase == waiting {
			s.queueToLoad(ctx)
		}
	case sweepTick:
		if len(s.housekeeping) < len(s.children) { // or else the interval is shorter than a sweep
			s.tellGradually(ctx, &sweep{}, anyChild)
		}
		ctx.After(s.sweepEvery(), sweepTick{})
	case housekeepingDue:
		s.sendHousekeeping(ctx)
	case *listActivity:
		s.listActivity(ctx, m)
	case *tidyUp:
		s.tidyUp(ctx)
	case *takeCensus:
		ctx.Send(s.place.host, &censusTaken{census: m.census, ids: s.candidates(ctx)})
	case *evictIDs:
		s.evict(ctx, m)
	case expiryDue:
		s.expire(ctx)
	case *topicsDeleted:
		s.tell(ctx, m, anyChild)
	case *topicsChanged:
		s.tell(ctx, m, func(c *child) bool { return c.listed.group.Type != "classic" })
	case *settingsChanged:
		s.tell(ctx, m, func(c *child) bool { _, named := slices.BinarySearch(m.groups, c.id); return named })
	case reloadChild:
		s.reloadDue(ctx, m)
	case actors.Terminated:
		s.childEnded(ctx, m)
	case actors.Stopping:
		s.ended(ctx)
	}
}

// ended answers what the shard holds, and counts its children no longer: they stop with it.
func (s *shard) ended(ctx *actors.Context) {
	s.stop(ctx, protocol.NotCoordinator)
	for _, c := range s.children { // in no order: only sums are changed
		s.unlist(c)
	}
	s.dropAllDormant()
}

// EndTurn appends what the turn collected.
func (s *shard) EndTurn(ctx *actors.Context) { s.flush(ctx) }

// Failed implements actors.FailureHandler: what the shard itself holds is answered. Its children stop, and answer what they hold.
func (s *shard) Failed(ctx *actors.Context, _ error) { s.ended(ctx) }

func (s *shard) sweepEvery() time.Duration {
	return s.place.settings().Duration("offsets.retention.check.interval.ms")
}

func (s *shard) String() string { return s.kind.topic() + "-" + strconv.Itoa(int(s.tp.Partition)) }

// stop answers what no child holds.
func (s *shard) stop(ctx *actors.Context, code protocol.Code) {
	for _, m := range s.waiting {
		fail(ctx, m, code)
	}
	s.waiting = nil
	for _, f := range s.inflight {
		for i := range f.entries {
			f.entries[i].refuse(ctx, code)
		}
	}
	for i := range s.queue {
		s.queue[i].refuse(ctx, code)
	}
	s.inflight, s.queue = nil, nil
	for _, m := range s.transactions.Abandon() {
		fail(ctx, m, code)
	}
	for _, id := range slices.Sorted(maps.Keys(s.children)) {
		if c := s.children[id]; c.away != nil {
			for _, m := range c.away.waiting {
				fail(ctx, m, code)
			}
			c.away.waiting = nil
		}
	}
}

// unload ends every child and begins anew with the log, which knows what became of what was under way.
func (s *shard) unload(ctx *actors.Context, why string) {
	ctx.Logger().Warn("reloading coordinator shard", "shard", s.String(), "reason", why)
	s.place.Metrics.reloaded()
	s.stop(ctx, protocol.NotCoordinator)
	for _, id := range slices.Sorted(maps.Keys(s.children)) {
		c := s.children[id]
		s.unlist(c)
		if !c.pid.IsZero() {
			ctx.Stop(c.pid)
		}
	}
	s.dropAllDormant()
	s.children, s.transactions = nil, offsets.Transactions{}
	s.retryLater(ctx)
}

// retryLater goes back to the beginning, after a while.
func (s *shard) retryLater(ctx *actors.Context) {
	s.phase = waiting
	s.life++
	wait := min(reloadWait<<min(s.retries, 10), reloadWaitMax)
	s.retries++
	ctx.Send(s.place.host, &shardReady{from: ctx.Self()})
	ctx.After(wait, retryLoad{s.life})
}

// command passes a command on to the coordinator it is for.
func (s *shard) command(ctx *actors.Context, m step.Command) {
	if s.phase == active && s.handle.View().Replaced { // members would believe it, and others are given what they have
		s.unload(ctx, "another node is the coordinator")
	}
	if s.phase != active {
		s.wait(ctx, m)
		return
	}
	switch m := m.(type) {
	case *protocol.ListGroups:
		s.listGroups(ctx, m)
	case *protocol.ListTransactions:
		s.listTransactions(ctx, m)
	case *protocol.EndOffsets:
		s.endOffsets(ctx, m)
	case *protocol.CommitOffsets:
		switch {
		case m.ProducerID >= 0:
			s.commitInTransaction(ctx, m)
		case m.ProducerID != protocol.NoProducerID || m.TransactionalID != "": // groups would take it for a transaction's, which needs no member
			fail(ctx, m, protocol.InvalidProducerIDMapping)
		default:
			s.pass(ctx, m)
		}
	default:
		s.pass(ctx, m)
	}
}

// wait keeps a command until the shard has loaded, or the tombstone of its ID is settled.
func (s *shard) wait(ctx *actors.Context, m step.Command) {
	if len(s.waiting) >= waitingMax {
		s.place.Metrics.busy()
		fail(ctx, m, protocol.CoordinatorLoadInProgress)
		return
	}
	s.waiting = append(s.waiting, m)
}

// pass gives a command to the child it is for, which is spawned if there is none.
func (s *shard) pass(ctx *actors.Context, m step.Command) {
	id, k, ok := idOf(m)
	if !ok || k != s.kind || PartitionOf(id, s.of) != s.tp.Partition {
		fail(ctx, m, protocol.NotCoordinator)
		return
	}
	c := s.children[id]
	if d := s.dormant[id]; d != nil {
		if d.removing {
			s.wait(ctx, m)
			return
		}
		c = s.revive(ctx, id, d)
	}
	if c == nil {
		if len(id) > protocol.StringMax { // no record could name it
			fail(ctx, m, protocol.InvalidRequest)
			return
		}
		if len(s.children) >= childrenMax {
			fail(ctx, m, protocol.CoordinatorNotAvailable)
			return
		}
	}
	founds := (c == nil || !c.counted) && s.kind.founds(m)
	var user capacity.User
	if founds {
		user = userOfNew(id, m)
		if code := s.place.admit(ctx, s.kind, id, user, m); code != protocol.None {
			fail(ctx, m, code)
			return
		}
	}
	if c == nil {
		c = s.adopt(ctx, id, s.newState(id))
	}
	if founds {
		c.user = user
		s.setCounted(c, true)
		s.place.watch(ctx, s.kind)
	}
	if isUse(m) {
		c.used = ctx.Mono()
	}
	if c.away != nil {
		if len(c.away.waiting) >= waitingMax {
			s.place.Metrics.busy()
			fail(ctx, m, protocol.CoordinatorLoadInProgress)
			return
		}
		c.away.waiting = append(c.away.waiting, m)
		return
	}
	c.sent++
	ctx.Send(c.pid, m)
}

// isUse reports whether a command shows that an application uses its group or transactional ID.
func isUse(m step.Command) bool {
	switch m.(type) {
	case *protocol.CommitOffsets, *protocol.InitTransactions, *protocol.AddPartitions, *protocol.EndTransaction:
		return true
	}
	return false
}

// adopt makes a child of a state.
func (s *shard) adopt(ctx *actors.Context, id string, state coordinator) *child {
	c := &child{id: id, user: userOfID(id)}
	if s.children == nil {
		s.children = map[string]*child{}
	}
	s.children[c.id] = c
	s.spawn(ctx, c, state)
	return c
}

func (s *shard) spawn(ctx *actors.Context, c *child, state coordinator) {
	s.spawned++
	common := newCore(s.place, ctx.Self(), c)
	build := func() actors.Actor {
		if group, ok := state.(*whole.Group); ok {
			return newGroupActor(group, common)
		}
		return newTransactionActor(state.(transactionState), common)
	}
	label := &actors.Label{Kind: actors.KindTransaction, Name: c.id}
	if _, ok := state.(*whole.Group); ok {
		label.Kind = actors.KindGroup
	}
	c.pid, c.tally = ctx.Spawn(actors.Spec{Name: strconv.Itoa(s.spawned), Label: label, New: build}), tally{}
}

// retire ends a child that is nothing any more and has seen all that was sent to it.
func (s *shard) retire(ctx *actors.Context, m *retire) {
	if s.mayStop(ctx, m.from, m.seen) {
		s.stopChild(ctx, m.from)
	}
}

// mayStop reports whether a child has seen all that was sent to it, and has no append in flight.
func (s *shard) mayStop(ctx *actors.Context, c *child, seen uint64) bool {
	return s.children[c.id] == c && c.under == 0 && c.away == nil && c.agrees(ctx, c.pid, seen)
}

func (s *shard) stopChild(ctx *actors.Context, c *child) {
	delete(s.children, c.id)
	s.unlist(c)
	ctx.Stop(c.pid)
}

// unlist counts a child no longer.
func (s *shard) unlist(c *child) {
	s.relist(c, listing{})
	s.setCounted(c, false)
}

// described remembers how a child is to be listed.
func (s *shard) described(m *described) {
	if c := m.from; s.children[c.id] == c {
		s.relist(c, m.as)
	}
}

// tell sends a message to the children that it is for, in order of id.
func (s *shard) tell(ctx *actors.Context, m any, whom func(*child) bool) {
	for _, c := range s.choose(whom) {
		c.sent++
		ctx.Send(c.pid, m)
	}
}

// choose returns the running children that match, in order of id.
func (s *shard) choose(whom func(*child) bool) (chosen []*child) {
	for _, c := range s.children { // the order is made below
		if c.away == nil && whom(c) {
			chosen = append(chosen, c)
		}
	}
	slices.SortFunc(chosen, func(a, b *child) int { return strings.Compare(a.id, b.id) })
	return chosen
}

func anyChild(*child) bool { return true }
