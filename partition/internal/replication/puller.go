package replication

import (
	"math"
	"slices"
	"time"

	"github.com/troupe-broker/troupe/actors"
	"github.com/troupe-broker/troupe/actors/invariant"
	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/actors/record"
	"github.com/troupe-broker/troupe/partition/internal/replication/window"
	"github.com/troupe-broker/troupe/partition/internal/view"
)

// repullPause is the backoff after a failed request.
const repullPause = 50 * time.Millisecond

// memorySharesMin is the least number of parts that PullerConfig.MemoryBytes is divided into.
const memorySharesMin = 4

// PullerConfig is what the followers of a node need of the others.
type PullerConfig struct {
	Node        protocol.NodeID
	Incarnation [16]byte
	// Reach is a router of another node; the zero PID while there is no link to it.
	Reach func(node protocol.NodeID, router string) actors.PID
	Table *view.Table
	// Rate is follower.replication.throttled.rate as of now; nil: there is none.
	Rate func() int64
	// MemoryBytes is shared by the leader nodes, for fetched records that wait for the disk. 0 means no common bound.
	MemoryBytes int64
	// SeveralDirs says that the node has several log directories, of which one may hang alone.
	SeveralDirs bool
}

// NewPuller is the actor that fetches for all followers on a node. It has one session with each leader node, in which
// idle partitions cost nothing. Source: ReplicaFetcherThread, KIP-227.
func NewPuller(c PullerConfig) actors.Spec {
	return actors.Spec{Name: "puller", New: func() actors.Actor {
		return &puller{
			PullerConfig: c, followed: map[protocol.TopicPartition]*followed{},
			throttle: Throttle{table: c.Table, Rate: c.Rate},
		}
	}}
}

// Between a replica that follows and the puller.
type (
	// Follow gives a follower's position: when it starts to follow, and whenever its log does not end where the last
	// response did.
	Follow struct {
		control
		From   actors.PID
		Leader protocol.NodeID // NoNode: it follows nobody any more
		At     protocol.PullPosition
	}
	// Pause says that a follower has refused a batch. It cannot use later ones until its next Follow.
	Pause struct {
		control
		From actors.PID
		TP   protocol.TopicPartition
	}
	// Progress is what a follower has that is its leader's too.
	Progress struct {
		control
		From    actors.PID
		At      protocol.ReplicaPosition
		Settled int64 // exclusive: flushed with durability=disk, otherwise appended
	}
	// Pulled is what the leader has to say to a follower.
	Pulled struct {
		control
		protocol.PulledPartition
	}
)

type puller struct {
	PullerConfig
	streams  byNode[stream]
	followed map[protocol.TopicPartition]*followed
	throttle Throttle
	waits    bool // until ThrottlePause is over
	holding  bool // until holdOver
}

// followed is a partition of this node that follows.
type followed struct {
	from      actors.PID
	leader    protocol.NodeID
	at        protocol.PullPosition     // where it will be with everything it was brought
	unsettled []brought                 // in order
	has       *protocol.ReplicaPosition // as said last; nil before the logs are known to agree
	paused    bool
	namedIn   window.Sequence // the request that tells the leader its position

	idle        bool // it has settled nothing since parkIdle last saw it with unsettled bytes
	parkedBytes int  // if not 0, it is paused by park
}

// brought are records that a follower was given at once.
type brought struct {
	end   int64 // exclusive
	bytes int
}

// stream is the fetch session with one leader node.
type stream struct {
	node      protocol.NodeID
	window    window.Follower
	news      []protocol.PullPosition    // that the leader does not know
	left      []departure                // until the leader has responded
	progress  []protocol.ReplicaPosition // to be reported at once
	unsure    []protocol.ReplicaPosition // reported since the last request
	confirms  bool                       // a request is due that repeats them
	full      bool                       // the next request starts a session
	resting   bool
	pipelined bool // the last request had a depth above 1
	throttled bool // as in the last request

	watched     bool // until parkingDue
	parkedBytes int
}

// departure is a partition that now follows another node. Its former leader may learn that in no other way.
type departure struct {
	at      protocol.PullPosition
	namedIn window.Sequence
}

type (
	// repull ends the rest of a stream.
	repull struct{ node protocol.NodeID }
	// confirm has a leader told again what may have been lost.
	confirm struct{ node protocol.NodeID }
	// unthrottle has the puller look whether more may come.
	unthrottle struct{}
	// holdOver is the timer for a request that waits for progress.
	holdOver struct{}
)

// confirmPause is how long progress may be lost before it is said again.
const confirmPause = 500 * time.Millisecond

// Receive implements actors.Actor.
func (p *puller) Receive(ctx *actors.Context, msg any) {
	switch m := msg.(type) {
	case *Follow:
		p.follow(m)
	case *Pause:
		p.pause(m)
	case *Progress:
		p.progressed(m)
	case *protocol.RecordsPulled:
		p.answered(ctx, m)
	case actors.RequestTimedOut:
		if s := p.awaiting(m.ID); s != nil {
			p.failed(ctx, s, m.ID)
		}
	case repull:
		p.streams.get(m.node).resting = false
	case unthrottle:
		p.waits = false
	case holdOver:
		p.holding = false
	case parkingDue:
		p.parkIdle(p.streams.get(m.node))
	case confirm:
		p.confirm(ctx, p.streams.get(m.node))
	}
}

// EndTurn asks every leader for what one turn made necessary, and tells it how far the followers are.
func (p *puller) EndTurn(ctx *actors.Context) {
	exceeded := p.throttle.Exceeded(ctx.Mono())
	for _, e := range p.streams {
		s := e.of
		if p.MemoryBytes > 0 {
			s.window.Limit(p.MemoryBytes / int64(max(len(p.streams), memorySharesMin)))
		}
		for p.due(ctx, s, exceeded) {
			if !p.pull(ctx, s, exceeded) {
				break
			}
		}
		if len(s.progress) > 0 {
			p.tell(ctx, s)
		}
		p.watchWindow(ctx, s)
	}
	if exceeded && !p.waits {
		p.waits = true
		ctx.After(ThrottlePause, unthrottle{})
	}
}

// due reports whether a request should be sent now. If one waits for progress, a timer is set.
func (p *puller) due(ctx *actors.Context, s *stream, throttled bool) bool {
	if s.resting || s.window.Full() {
		return false
	}
	if len(s.news) > 0 || s.throttled && !throttled {
		return true
	}
	latest, due := s.window.Due()
	if !due {
		return false
	}
	left := latest - ctx.Mono()
	if left <= 0 || throttled != s.throttled || len(s.progress) > 0 {
		return true
	}
	if !p.holding {
		p.holding = true
		ctx.After(left, holdOver{})
	}
	return false
}

// tell says how far the followers are, where no question took that along.
func (p *puller) tell(ctx *actors.Context, s *stream) {
	to := p.Reach(s.node, protocol.ReplicasRouter)
	if to.IsZero() {
		return
	}
	ctx.Send(to, &protocol.ReplicaProgress{Node: p.Node, Incarnation: p.Incarnation, Positions: s.progress})
	if s.progress = nil; !s.confirms {
		s.confirms = true
		ctx.After(confirmPause, confirm{s.node})
	}
}

// confirm repeats the progress that only a ReplicaProgress has carried, in a request if one may be sent.
func (p *puller) confirm(ctx *actors.Context, s *stream) {
	s.confirms = false
	switch {
	case len(s.unsure) == 0 || s.resting:
	case s.window.Full():
		s.progress = slices.Clone(s.unsure)
	default:
		p.pull(ctx, s, p.throttle.Exceeded(ctx.Mono()))
	}
}

func (p *puller) stream(node protocol.NodeID) *stream {
	s := p.streams.get(node)
	if s == nil {
		s = &stream{node: node, full: true}
		p.streams.put(node, s)
	}
	return s
}

// follow takes over where a partition stands. It leaves the leader it had.
func (p *puller) follow(m *Follow) {
	tp := m.At.Partition
	if was := p.followed[tp]; was != nil {
		s := p.streams.get(was.leader)
		s.settle(was, math.MaxInt64)
		s.forgetParking(was)
		outdated := func(at protocol.ReplicaPosition) bool { return at.Partition == tp }
		s.progress, s.unsure = slices.DeleteFunc(s.progress, outdated), slices.DeleteFunc(s.unsure, outdated)
		if delete(p.followed, tp); was.leader != m.Leader {
			gone := protocol.PullPosition{Partition: tp, LeaderEpoch: m.At.LeaderEpoch, Gone: true}
			s.news = append(s.news, gone)
			s.left = append(s.left, departure{gone, s.window.Next()})
		}
	}
	if m.Leader != protocol.NoNode {
		s := p.stream(m.Leader)
		p.followed[tp] = &followed{from: m.From, leader: m.Leader, at: m.At, namedIn: s.window.Next()}
		s.news = append(s.news, m.At)
	}
}

// pause has the leader send nothing for a follower. What that passes over would never be settled, and leave no room for the others.
func (p *puller) pause(m *Pause) {
	f := p.followed[m.TP]
	if f == nil || !f.from.Equal(m.From) {
		return
	}
	s := p.streams.get(f.leader)
	s.forgetParking(f)
	if !f.paused {
		s.settle(f, math.MaxInt64)
		f.paused, s.news = true, append(s.news, protocol.PullPosition{Partition: m.TP, Gone: true})
	}
}

func (p *puller) progressed(m *Progress) {
	f := p.followed[m.At.Partition]
	if f == nil || !f.from.Equal(m.From) || f.at.LeaderEpoch != m.At.LeaderEpoch {
		return
	}
	s := p.streams.get(f.leader)
	s.settle(f, m.Settled)
	s.resumeIfSettled(f, m.Settled)
	f.has = &m.At
	s.progress, s.unsure = replace(s.progress, m.At), replace(s.unsure, m.At)
}

// settle takes what a follower was brought up to an offset for done.
func (s *stream) settle(f *followed, upTo int64) {
	n := 0
	for ; n < len(f.unsettled) && f.unsettled[n].end <= upTo; n++ {
		s.window.Settled(f.unsettled[n].bytes)
		f.idle = false
	}
	f.unsettled = slices.Delete(f.unsettled, 0, n)
}

// replace puts a position in the place of the one before.
func replace(all []protocol.ReplicaPosition, at protocol.ReplicaPosition) []protocol.ReplicaPosition {
	if i := slices.IndexFunc(all, func(o protocol.ReplicaPosition) bool { return o.Partition == at.Partition }); i >= 0 {
		all[i] = at
		return all
	}
	return append(all, at)
}

// pull sends a request, unless the leader is unreachable or nothing is followed there. The first request of a session
// names all partitions.
func (p *puller) pull(ctx *actors.Context, s *stream, throttled bool) (sent bool) {
	to := p.Reach(s.node, protocol.ReplicasRouter)
	if to.IsZero() {
		p.rest(ctx, s)
		return false
	}
	now, grant := ctx.Mono(), s.window.Grant()
	m := &protocol.PullRecords{
		Node: p.Node, Incarnation: p.Incarnation, Full: s.full, Partitions: s.news, Progress: s.unsure,
		MaxBytes: p.behindBytes(grant), Deadline: now + grant.Wait, Throttled: throttled, Credit: grant.Credit,
	}
	s.news = nil
	if s.full {
		m.Partitions, m.Progress = p.all(s.node)
		m.Partitions = append(s.departed(), m.Partitions...) // first: one may be followed there again
		if len(m.Partitions) == 0 {
			return false
		}
	}
	s.progress, s.unsure = nil, nil
	s.full = false
	s.throttled = throttled
	s.logDepth(ctx, m.Credit.Depth)
	id := ctx.Request(to, m, grant.Timeout)
	s.window.Sent(now, id)
	return true
}

// behindBytes limits a grant to a second of the throttled rate, or one response: the leader keeps sending for a round
// trip after the rate is exceeded.
func (p *puller) behindBytes(grant window.Grant) int {
	rate, throttles := p.throttle.On()
	if !throttles || grant.Credit.Depth == 1 {
		return grant.BehindBytes
	}
	return int(min(int64(grant.BehindBytes), max(rate, behindBytesMax)))
}

// logDepth logs when pipelining starts or ends.
func (s *stream) logDepth(ctx *actors.Context, depth int) {
	if pipelined := depth > 1; pipelined != s.pipelined {
		s.pipelined = pipelined
		ctx.Logger().Debug("changed the number of outstanding replica fetches", "leader", s.node, "depth", depth)
	}
}

func (s *stream) departed() (out []protocol.PullPosition) {
	for _, d := range s.left {
		out = append(out, d.at)
	}
	return out
}

// all are the positions of everything that is followed at a node, and what of it the logs are known to agree in.
func (p *puller) all(node protocol.NodeID) (out []protocol.PullPosition, progress []protocol.ReplicaPosition) {
	for _, f := range p.followed {
		if f.leader == node && !f.paused {
			out = append(out, f.at)
		}
	}
	slices.SortFunc(out, func(a, b protocol.PullPosition) int { return a.Partition.Compare(b.Partition) })
	for i := range out {
		if has := p.followed[out[i].Partition].has; has != nil {
			progress = append(progress, *has)
		}
	}
	return out, progress
}

// rest leaves a leader alone for a moment that could not be asked. What it knew of the followers is in doubt.
func (p *puller) rest(ctx *actors.Context, s *stream) {
	s.reset()
	if !s.resting {
		s.resting = true
		ctx.After(repullPause, repull{s.node})
	}
}

// reset ends the session. Its remaining responses are ignored, so the next session resumes after the last one taken.
func (s *stream) reset() {
	s.window.Reset()
	s.full = true
}

// failed ends the session of a request. The leader may have missed its positions, or sent records that never arrived.
// Only the latest request causes a backoff: a later one may already have found a new connection.
func (p *puller) failed(ctx *actors.Context, s *stream, id uint64) {
	if s.window.IsLatest(id) {
		p.rest(ctx, s)
	} else {
		s.reset()
	}
}

// awaiting returns the stream in which a request is outstanding, or nil.
func (p *puller) awaiting(id uint64) *stream {
	for _, e := range p.streams {
		if e.of.window.Awaits(id) {
			return e.of
		}
	}
	return nil
}

// answered passes the parts of a response to their replicas.
func (p *puller) answered(ctx *actors.Context, m *protocol.RecordsPulled) {
	now := ctx.Mono()
	p.throttle.count(now, m.Partitions, followerThrottled, p.Node)
	s := p.awaiting(m.ID)
	if s == nil {
		m.Release()
		return
	}
	if m.Failed() {
		p.failed(ctx, s, m.ID)
		return
	}
	request, inOrder := s.window.Received(now, m.ID, m.Size(), m.Held)
	if !inOrder {
		s.reset()
		m.Release()
		return
	}
	invariant.Sometimes("partition: records arrive while more replica fetches wait", m.Waiting > 0 && m.Size() > 0)
	s.left = slices.DeleteFunc(s.left, func(d departure) bool { return d.namedIn <= request })
	for i := range m.Partitions {
		p.deliver(ctx, s, &m.Partitions[i], request+window.Sequence(m.Waiting))
	}
}

// deliver passes a part to its replica. known is the latest request that the leader had received. If the replica's
// position is in a later one, the part is dropped: the leader will start again from that position.
func (p *puller) deliver(ctx *actors.Context, s *stream, part *protocol.PulledPartition, known window.Sequence) {
	f := p.followed[part.Partition]
	current := f != nil && !f.paused && f.leader == s.node && f.at.LeaderEpoch == part.LeaderEpoch
	if !current || known < f.namedIn {
		part.Release()
		return
	}
	if n := len(part.Batches); n > 0 {
		f.at.End, f.at.LastEpoch = endOf(part.Batches, f.at)
		f.unsettled = append(f.unsettled, brought{f.at.End, n})
		s.window.Delivered(n)
	}
	ctx.Send(f.from, &Pulled{PulledPartition: *part})
}

// endOf is where a log ends with some batches, as far as their headers can be believed: the replica checks them.
func endOf(batches record.Batch, at protocol.PullPosition) (int64, protocol.LeaderEpoch) {
	end, epoch := at.End, at.LastEpoch
	for len(batches) >= record.HeaderSize && batches.Length() >= record.HeaderSize && batches.Length() <= len(batches) {
		end, epoch = batches.NextOffset(), protocol.LeaderEpoch(batches.LeaderEpoch())
		batches = batches[batches.Length():]
	}
	return end, epoch
}
