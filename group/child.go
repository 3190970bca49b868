package group

import (
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/troupe-broker/troupe/actors"
	"github.com/troupe-broker/troupe/actors/invariant"
	"github.com/troupe-broker/troupe/actors/mutation"
	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/cluster/incident"
	"github.com/troupe-broker/troupe/group/internal/step"
)

// heldMax bounds the commands that a child holds back while records of its machine are under way: as many as leaders of partitions may ask
// at the same time to be added to one transaction.
const heldMax = 10_000

// core is what the actors of a group and of a transactional id have in common: it steps their machine, has its records appended, and lets
// answers go when these are committed.
type core struct {
	place *place
	shard actors.PID
	self  *child
	owner owner
	rand  func() uint64
	room  func(bytes int) bool
	// unweighed is by how many bytes the machine weighs more than the node's account says; nil for those that never ask for room.
	unweighed func() int

	out    step.Out
	busy   bool           // an append of the machine is under way: commands wait
	held   []step.Command // until it is not; at most heldMax
	handed []*handed      // to the shard, in that order
	token  uint64         // of the last one
	seen   uint64         // messages that the shard counts

	// parked are the commands the machine has taken and not answered, numbered in order of arrival.
	parked map[step.Command]uint64
	number uint64

	timer actors.TimerID
	due   time.Duration // of the timer; step.Never if there is none

	listed listing // as the shard knows it
}

// handed is one append under way.
type handed struct {
	token   uint64
	records []step.Record // whose fate is not known
	code    protocol.Code // why the first of these that is not in the log is not
	replies []step.Reply
	told    *step.Rebalanced // for the log; nil is nothing
	beside  step.Command     // whose records these are; nil: the machine's
}

// owner is what differs between the actors: the machine, as in step.Machine, and what is around it.
type owner interface {
	coordinator
	Step(now step.Now, in step.Command, out *step.Out)
	Tick(now step.Now, out *step.Out)
	Deadline() time.Duration
	Appended(now step.Now, out *step.Out)
	NotAppended(now step.Now, code protocol.Code, out *step.Out)
	// listing is how the child is to be listed now.
	listing() listing
	// appended is told of every append whose fate is known, after the machine.
	appended(f *handed)
	// carryOut does what the machine wants beside records and answers; it may step the machine into core.out.
	carryOut(ctx *actors.Context)
}

func newCore(p *place, shard actors.PID, self *child) core {
	return core{place: p, shard: shard, self: self, due: step.Never}
}

func (c *core) now(ctx *actors.Context) step.Now {
	if c.rand == nil {
		c.rand = ctx.Rand
		c.room = func(bytes int) bool { return c.place.hasRoom(ctx, c.self.id, "", c.unweighed()+bytes) }
	}
	return step.Now{Wall: ctx.Now(), Mono: ctx.Mono(), Rand: c.rand, Image: c.place.Images.Load(), Room: c.room}
}

// hold keeps a command for later.
func (c *core) hold(ctx *actors.Context, m step.Command) {
	if len(c.held) >= heldMax {
		c.place.Metrics.busy()
		fail(ctx, m, protocol.CoordinatorLoadInProgress)
		return
	}
	c.held = append(c.held, m)
}

// step has the machine decide one command.
func (c *core) step(ctx *actors.Context, m step.Command) {
	c.stepInto(ctx, m)
	c.finish(ctx)
}

// stepInto is step without the finish: several commands may be decided into one out.
func (c *core) stepInto(ctx *actors.Context, m step.Command) {
	c.owner.Step(c.now(ctx), m, &c.out)
	if !slices.ContainsFunc(c.out.Replies, func(r step.Reply) bool { return r.Command == m }) {
		if c.parked == nil {
			c.parked = map[step.Command]uint64{}
		}
		c.number++
		c.parked[m] = c.number
	}
}

// finish carries out what the machine left in out.
func (c *core) finish(ctx *actors.Context) {
	c.owner.carryOut(ctx)
	c.emit(ctx, nil)
}

// emit has the records in out appended, or lets its answers go if there are none. beside is whose records they are; nil: the machine's.
func (c *core) emit(ctx *actors.Context, beside step.Command) {
	for i := range c.out.Replies {
		delete(c.parked, c.out.Replies[i].Command)
	}
	if then := c.out.Then; then != nil {
		delete(c.parked, then)
		c.held = slices.Insert(c.held, 0, then)
	}
	if len(c.parked) == 0 {
		c.parked = nil
	}
	if len(c.out.Records) == 0 {
		c.tell(ctx, c.out.Rebalanced)
		if beside == nil { // a commit without records changes nothing
			c.describe(ctx)
		}
		reply(ctx, c.out.Replies)
	} else {
		c.hand(ctx, beside)
	}
	c.clean()
	c.arm(ctx)
}

// outKept is the capacity of lists that a child keeps.
const outKept = 4

func (c *core) clean() {
	if cap(c.out.Records) > outKept || cap(c.out.Replies) > outKept {
		c.out = step.Out{}
		return
	}
	clear(c.out.Records)
	clear(c.out.Replies)
	c.out.Reset()
}

func reply(ctx *actors.Context, replies []step.Reply) {
	for i := range replies {
		if to := replies[i].Command.Sender(); !to.IsZero() {
			ctx.Send(to, replies[i].Msg)
		}
	}
}

// hand hands the records in out to the shard.
func (c *core) hand(ctx *actors.Context, beside step.Command) {
	c.token++
	f := &handed{token: c.token, records: slices.Clone(c.out.Records), replies: slices.Clone(c.out.Replies), told: c.out.Rebalanced, beside: beside}
	c.handed = append(c.handed, f)
	m := &appendRecords{from: c.self, token: f.token, records: f.records, divisible: c.out.Divisible, producer: protocol.NoProducerID, epoch: -1}
	commit, _ := beside.(*protocol.CommitOffsets)
	switch {
	case beside == nil:
		invariant.Check(!c.busy, "two appends of one machine are under way")
		c.busy = true
	case commit != nil && commit.ProducerID >= 0:
		m.producer, m.epoch = commit.ProducerID, commit.ProducerEpoch
	}
	if commit != nil && mutation.Is(mutation.OffsetsAckedEarly) {
		reply(ctx, f.replies)
		f.replies = nil
	}
	ctx.Send(c.shard, m)
}

// settle learns the fate of an append: replay, then the answers, then whatever the machine goes on with. If it came in several batches it
// is as good as the worst of them.
func (c *core) settle(ctx *actors.Context, m *settled) {
	i := slices.IndexFunc(c.handed, func(f *handed) bool { return f.token == m.token })
	if i < 0 {
		return
	}
	f := c.handed[i]
	if m.code == protocol.None {
		c.replay(ctx, f, m)
	} else if f.code == protocol.None {
		f.code = m.code
	}
	f.records = f.records[m.count:]
	if m.more {
		return
	}
	if c.handed = slices.Delete(c.handed, i, i+1); len(c.handed) == 0 {
		c.handed = nil
	}
	if f.beside == nil {
		c.busy = false
	}
	if f.code == protocol.None {
		c.describe(ctx)
		if f.beside == nil {
			c.owner.Appended(c.now(ctx), &c.out)
		}
		c.tell(ctx, f.told)
		reply(ctx, f.replies)
	} else {
		f.refuse(ctx, f.code)
		if f.beside == nil {
			c.owner.NotAppended(c.now(ctx), f.code, &c.out)
		}
	}
	c.owner.appended(f)
	if f.beside == nil {
		c.finish(ctx)
	}
}

// replay applies records that are committed.
func (c *core) replay(ctx *actors.Context, f *handed, m *settled) {
	producer := protocol.NoProducerID
	if commit, ok := f.beside.(*protocol.CommitOffsets); ok {
		producer = commit.ProducerID
	}
	now := ctx.Now()
	for i, r := range f.records[:m.count] {
		key := r.WholeKey()
		if err := c.owner.Replay(key, r.Value, producer, m.offset+int64(i)); err != nil {
			panic(err) // our own record: what it says is in the log and not in the state
		}
		c.owner.Written(key, now)
	}
}

// refuse answers the commands of an append with a code.
func (f *handed) refuse(ctx *actors.Context, code protocol.Code) {
	for i := range f.replies {
		fail(ctx, f.replies[i].Command, code)
	}
}

// reasonMax bounds what the log repeats of a reason that a client gave, in bytes.
const reasonMax = 512

// tell says to the log, and to who asks for incidents, that the group shares its partitions anew.
func (c *core) tell(ctx *actors.Context, r *step.Rebalanced) {
	if r == nil {
		return
	}
	reason := r.Reason
	if len(reason) > reasonMax {
		reason = strings.ToValidUTF8(reason[:reasonMax], "") + "..."
	}
	ctx.Logger().Info("group rebalanced", "group", c.self.id, "type", r.Protocol, "epoch", r.Epoch, "members", r.Members, "reason", reason)
	c.place.Metrics.rebalanced(r.Cause)
	if c.place.Incidents != nil {
		about := incident.Case{Kind: incident.Rebalanced, Of: protocol.ACLGroup, Name: c.self.id, Client: r.Client, Address: strings.TrimPrefix(r.Host, "/"), Why: r.Cause}
		c.place.Incidents(incident.Incident{Case: about, Detail: reason, Last: ctx.Now()})
	}
}

// describe tells the shard how this child is to be listed, if that changed: before any answer from which somebody could know.
func (c *core) describe(ctx *actors.Context) {
	if l := c.owner.listing(); l != c.listed {
		c.listed = l
		ctx.Send(c.shard, &described{from: c.self, as: l})
	}
}

// wake is the one timer of a child.
type wake struct{}

// arm sets the timer to the machine's deadline. One that comes early does no harm, so it is not put off.
func (c *core) arm(ctx *actors.Context) {
	if c.busy {
		return
	}
	at := c.owner.Deadline()
	if at >= c.due {
		return
	}
	if c.due != step.Never {
		ctx.Cancel(c.timer)
	}
	c.due = at
	c.timer = ctx.After(max(0, at-ctx.Mono()), wake{})
}

// woken gives the machine its tick if it is due. While records are under way finish comes back to it.
func (c *core) woken(ctx *actors.Context) {
	c.due = step.Never
	if c.busy {
		return
	}
	if c.owner.Deadline() <= ctx.Mono() {
		c.owner.Tick(c.now(ctx), &c.out)
		c.finish(ctx)
		return
	}
	c.arm(ctx)
}

// idle reports that nobody waits for this child and nothing of it is under way.
func (c *core) idle() bool {
	return len(c.held)+len(c.handed)+len(c.parked) == 0
}

// end answers everybody who waits.
func (c *core) end(ctx *actors.Context, code protocol.Code) {
	for _, f := range c.handed {
		f.refuse(ctx, code)
	}
	order := slices.SortedFunc(maps.Keys(c.parked), func(a, b step.Command) int { return int(c.parked[a]) - int(c.parked[b]) })
	for _, m := range order {
		fail(ctx, m, code)
	}
	for _, m := range c.held {
		fail(ctx, m, code)
	}
	c.handed, c.parked, c.held = nil, nil, nil
}
