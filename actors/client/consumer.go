package client

import (
	"cmp"
	"math"
	"slices"
	"time"

	"github.com/troupe-broker/troupe/actors"
	"github.com/troupe-broker/troupe/actors/client/internal/dispatch"
	"github.com/troupe-broker/troupe/actors/protocol"
)

// Consumption says what to consume and who does. Zero fields have the defaults named.
type Consumption struct {
	Routes Routes
	Group  string
	Topics []string
	// Members are the actors that share what the consumer owns; MembersMax at most. One that has ended, or ends, gets nothing.
	Members []actors.PID
	// Latest begins at the end of partitions for which the group has no offset, and commits that place before it delivers; else it begins at their start.
	Latest bool
	// StopOnDataLoss ends the consumer with OffsetOutOfRange if records were deleted before it read them, like
	// auto.offset.reset=none. Otherwise it logs the offsets, calls OnDataLoss unless that is nil, and continues as
	// Latest says. OnDataLoss runs in the consumer's turn and must not block.
	StopOnDataLoss bool
	OnDataLoss     func(DataLoss)
	// ReadCommitted leaves out the records of transactions that are aborted or undecided.
	ReadCommitted bool
	Credit        int           // records delivered to one actor and not acknowledged; 1000
	CreditBytes   int           // and their bytes; 16 MiB
	FetchBytes    int32         // of batches in one read, of which one per partition is held; 1 MiB
	CommitEvery   time.Duration // at least between two commits of what is acknowledged; 200 ms
	RevokeWait    time.Duration // for the acknowledgements of a partition that goes to another member; 30 s
	InstanceID    string        // of a static member (KIP-345)
	ClientID      string        // what descriptions of the group show; the consumer's name
	Assignor      string        // of the server; its default

	// A Dispatcher sets these.
	subscribed func() []string // replaces Topics
	startFrom  Position
	existing   map[protocol.TopicID]int32 // the partition counts when it subscribed
}

// MembersMax bounds the actors of one consumer.
const MembersMax = 1024

const (
	// deliverMax bounds the records of one Delivered, so that partitions of one actor take turns.
	deliverMax = dispatch.FullBatch
	// fetchWait is how long a read waits for news.
	fetchWait = 5 * time.Second
	// answerGrace is how much later than its deadline the answer to a read or an append may come.
	answerGrace = 5 * time.Second
	// coordinatorWait is how long the coordinator may take to answer.
	coordinatorWait = 10 * time.Second
	// commitGrace is what a revocation takes beyond RevokeWait: committing.
	commitGrace = 15 * time.Second
)

func (s Consumption) withDefaults() Consumption {
	s.Credit, s.CreditBytes = cmp.Or(s.Credit, 1000), cmp.Or(s.CreditBytes, 16<<20)
	s.FetchBytes = cmp.Or(s.FetchBytes, 1<<20)
	s.CommitEvery, s.RevokeWait = cmp.Or(s.CommitEvery, 200*time.Millisecond), cmp.Or(s.RevokeWait, 30*time.Second)
	s.Members = s.Members[:min(len(s.Members), MembersMax)]
	return s
}

// Consume is a consumer to spawn: as a child of an actor of the application, which it then ends with, or by itself.
func Consume(s Consumption) actors.Spec {
	s = s.withDefaults()
	// Its actors may acknowledge every record by itself, and none of that may be refused: an acknowledgement is not sent again.
	// All that has a weight are reads, one for each partition, which no bound refuses: one of bytes would refuse the rest in their place.
	return actors.Spec{Messages: actors.MailboxMessages + 2*s.Credit*len(s.Members), Bytes: math.MaxInt, New: func() actors.Actor { return newConsumer(s) }}
}

func newConsumer(s Consumption) *consumer {
	c := &consumer{Consumption: s.withDefaults(), full: true, fetches: map[uint64]*owned{}, undecided: map[protocol.TopicPartition][]actors.PID{}}
	for _, pid := range c.Members {
		if c.crew.find(pid) >= 0 {
			continue
		}
		c.crew = append(c.crew, hand{pid: pid, credit: credit{c.Credit, c.CreditBytes}})
	}
	return c
}

// consumer is one member of a group.
type consumer struct {
	Consumption
	crew     crew
	memberID string
	owned    []*owned          // in the order of their partitions
	leases   uint64            // given so far
	fetches  map[uint64]*owned // by request
	leaving  bool
	over     bool
	standby  bool
	spare    spareBatches
	askers   []*protocol.StopConsuming // at most askersMax

	// Membership.
	epoch     int32  // 0: not a member
	beating   uint64 // the heartbeat under way; 0: none
	again     bool   // another one is wanted at once
	full      bool   // the next one says everything
	said      []protocol.TopicPartitions
	saying    []protocol.TopicPartitions
	target    []protocol.TopicPartition // sorted
	beatTimer actors.TimerID

	// Offsets.
	locating    uint64 // FetchOffsets under way
	wanted      []*owned
	locateTimer actors.TimerID
	committing  uint64 // CommitOffsets under way
	rows        []*owned
	offsets     []protocol.CommitOffset
	commitTimer actors.TimerID
	// undecided are partitions with offsets in a transaction that may yet be committed, and the producers of these: until then nobody knows where the group is.
	undecided map[protocol.TopicPartition][]actors.PID

	beatFailing, locateFailing, commitFailing trouble
	fetchWarnAt                               time.Duration
}

// askersMax bounds those who wait for the end; others are answered at once that it is on its way.
const askersMax = 100

type phase uint8

const (
	locating phase = iota // where to begin is not known yet
	reading
	revoking
	closed
)

// owned is one partition that the group gave to the consumer.
type owned struct {
	lane
	account
	tp       protocol.TopicPartition
	topic    string
	phase    phase
	begun    bool   // it is known where to begin
	opened   bool   // the actor that has the lease was told
	by       int    // in the crew
	lease    uint64 // 0: none
	fetch    uint64 // under way
	outside  int64  // the position that was out of range, while a begun partition is reset
	waits    bool   // for a timer, to fetch again
	strict   bool   // the leader is asked: a follower does not have what is read next, or did not give it; while both fail they take turns
	deadline time.Duration
	search   *search // not nil until a requested Position is found
	failing  trouble // of fetches
}

// Private messages: timers.
type (
	beatDue   struct{}
	locateDue struct{}
	commitDue struct{}
	fetchDue  struct{ o *owned }
	renewDue  struct {
		o     *owned
		lease uint64
	}
	revokeDue struct{ o *owned }
	giveUpDue struct{ o *owned }
)

// Receive implements actors.Actor.
func (c *consumer) Receive(ctx *actors.Context, msg any) {
	if c.over {
		c.tooLate(ctx, msg)
		return
	}
	switch m := msg.(type) {
	case actors.Started:
		c.start(ctx)
	case *protocol.Acknowledge:
		c.acknowledged(ctx, m)
	case dispatch.Progress:
		c.progressed(ctx, m)
	case dispatch.Spent:
		c.spare.put(m)
	case seek:
		c.seek(ctx, m)
		ctx.Send(c.Members[0], sought(m.partition))
	case standby:
		c.standby = bool(m)
		c.beat(ctx)
	case *protocol.OffsetFound:
		c.fetched(ctx, &protocol.RecordsFetched{Answer: m.Answer, Fault: m.Fault, Offset: m.Offset})
	case *protocol.RecordsFetched:
		c.fetched(ctx, m)
	case *protocol.ConsumerHeartbeat:
		c.heard(ctx, m)
	case *protocol.OffsetsFetched:
		c.located(ctx, m)
	case *protocol.OffsetsCommitted:
		c.committed(ctx, m)
	case *protocol.DeliveryRefused:
		c.notTaken(ctx, m)
	case *within:
		c.commitWithin(ctx, m)
	case *decided:
		c.decided(ctx, m)
	case *protocol.StopConsuming:
		if len(c.askers) < askersMax {
			c.askers = append(c.askers, m)
		} else {
			ctx.Send(m.Refused(actors.RefusedOverload))
		}
		c.leave(ctx)
	case actors.RequestTimedOut:
		c.timedOut(ctx, m)
	case actors.Terminated:
		c.ended(ctx, m)
	case actors.Stopping:
		c.stopping(ctx)
	default:
		c.timer(ctx, msg)
	}
}

func (c *consumer) timer(ctx *actors.Context, msg any) {
	switch m := msg.(type) {
	case beatDue:
		c.beatTimer = 0
		c.beat(ctx)
	case locateDue:
		c.locateTimer = 0
		c.locate(ctx)
	case commitDue:
		c.commitTimer = 0
		c.commit(ctx)
	case fetchDue:
		m.o.waits = false
		c.read(ctx, m.o)
	case renewDue:
		if m.o.lease == m.lease && m.o.phase == reading && !m.o.opened {
			c.give(ctx, m.o)
			c.read(ctx, m.o)
		}
	case revokeDue:
		c.expire(ctx, m.o)
	case giveUpDue:
		if m.o.phase == revoking {
			c.release(ctx, m.o, m.o.dirty())
			c.beat(ctx)
		}
	}
}

func (c *consumer) start(ctx *actors.Context) {
	c.memberID, c.ClientID = NewMemberID(ctx), cmp.Or(c.ClientID, ctx.Self().ID())
	for i := range c.crew {
		ctx.Watch(c.crew[i].pid)
	}
	if len(c.crew) == 0 {
		c.end(ctx, protocol.Fault{Code: protocol.InvalidRequest, Reason: "the consumer has no actors to deliver to"})
		return
	}
	c.beat(ctx)
}

// tooLate answers what comes between the end and the stop.
func (c *consumer) tooLate(ctx *actors.Context, msg any) {
	switch m := msg.(type) {
	case *protocol.StopConsuming:
		ctx.Send(m.Refused(actors.RefusedStopped))
	case *within:
		ctx.Send(m.Refused(actors.RefusedStopped))
	}
}

func (c *consumer) timedOut(ctx *actors.Context, m actors.RequestTimedOut) {
	switch {
	case m.ID == c.beating:
		c.beating, c.full = 0, true
		if c.leaving && len(c.owned) == 0 {
			c.end(ctx, protocol.Fault{})
			return
		}
		c.beat(ctx)
	case m.ID == c.locating:
		c.locating = 0
		c.locate(ctx)
	case m.ID == c.committing:
		c.commitFailed(ctx)
	default:
		if o := c.fetches[m.ID]; o != nil {
			delete(c.fetches, m.ID)
			o.fetch, o.strict = 0, !o.strict
			c.read(ctx, o)
		}
	}
}

// ended takes an actor that is no more out of the crew; the others get its partitions. With the last of them the consumer leaves.
func (c *consumer) ended(ctx *actors.Context, m actors.Terminated) {
	i := c.crew.find(m.Who)
	if i < 0 {
		return
	}
	c.crew[i].gone = true
	last := c.crew.next() < 0
	for _, o := range slices.Clone(c.owned) {
		if o.by != i {
			continue
		}
		c.withdraw(o)
		if last || o.phase == revoking {
			c.settle(ctx, o)
			continue
		}
		if c.assign(o); o.exact {
			c.locateAgain(ctx, o)
			continue
		}
		if o.begun {
			c.give(ctx, o)
		}
		c.read(ctx, o)
	}
	if last {
		c.leave(ctx)
	}
}

// leave gives everything back and ends.
func (c *consumer) leave(ctx *actors.Context) {
	if c.leaving {
		return
	}
	c.leaving = true
	for _, o := range slices.Clone(c.owned) {
		c.revoke(ctx, o)
	}
	if len(c.owned) == 0 && !c.over {
		c.beat(ctx)
	}
}

func (c *consumer) stopping(ctx *actors.Context) {
	c.hurry(ctx)
	c.over = true
	c.tell(ctx, protocol.Fault{})
}

// unreadable ends because a partition is damaged, or may not be read.
func (c *consumer) unreadable(ctx *actors.Context, o *owned, code protocol.Code, why string) {
	c.hurry(ctx)
	c.end(ctx, protocol.Fault{Code: code, Reason: o.topic + ": " + why})
}

// hurry does at once what leave does in good order: nobody waits for the answers.
func (c *consumer) hurry(ctx *actors.Context) {
	shard, code := c.Routes.Coordinator(c.Group)
	if code == protocol.None && (c.epoch > 0 || c.beating != 0) {
		if m := c.commitRequest(); m != nil {
			m.ReplyTo = ctx.Self()
			ctx.Send(shard, m)
		}
		bye := c.goodbye()
		bye.ReplyTo = ctx.Self()
		ctx.Send(shard, bye)
	}
}

// end tells everybody and stops.
func (c *consumer) end(ctx *actors.Context, f protocol.Fault) {
	c.over = true
	if f.Failed() {
		ctx.Logger().Error("native consumer stopped", "group", c.Group, "code", f.Code.Name(), "reason", f.Reason)
	}
	c.tell(ctx, f)
	ctx.StopSelf()
}

func (c *consumer) tell(ctx *actors.Context, f protocol.Fault) {
	for i := range c.crew {
		if !c.crew[i].gone {
			ctx.Send(c.crew[i].pid, &protocol.ConsumerEnded{Fault: f, Consumer: ctx.Self(), GroupID: c.Group})
		}
	}
	for _, m := range c.askers {
		ctx.Send(m.ReplyTo, &protocol.ConsumerEnded{Answer: protocol.Answer{ID: m.ID}, Fault: f, Consumer: ctx.Self(), GroupID: c.Group})
	}
	c.askers = nil
}

// Failed implements actors.FailureHandler.
func (c *consumer) Failed(ctx *actors.Context, cause error) {
	c.tell(ctx, protocol.Fault{Code: protocol.UnknownServerError, Reason: cause.Error()})
}
