package replication

import (
	"math"
	"slices"
	"time"

	"github.com/troupe-broker/troupe/actors"
	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/actors/record"
	"github.com/troupe-broker/troupe/partition/internal/view"
)

const (
	// pullBytesMax bounds the records of one answer for followers that are nearly where their leaders are.
	pullBytesMax = 4 << 20
	// BehindPulledMax bounds the records of one leader's node that are here and not settled, for its followers here to get more that are behind: everybody who
	// waits for this disk waits for them to be written. Measured on a disk of 120 MB/s: with four times as many, producers waited twice as long, and the followers
	// were no sooner there. At PulledBytesMax that node is asked no more.
	BehindPulledMax = 4 << 20
	PulledBytesMax  = 64 << 20
	// PullWait is how long a leader may have nothing to say. Idle partitions cost a message in that time for each pair of nodes.
	PullWait = 10 * time.Second
	// pullGrace is how long an answer may take on the way.
	pullGrace = 5 * time.Second
	// progressWait is how long the next request waits for the followers' progress, so that one message carries both.
	// It does not wait while progressWaitBytes are unsettled: the network and the disk should then work at once.
	progressWait      = 4 * time.Millisecond
	progressWaitBytes = 1 << 20
	// repullPause is how long a leader is left alone that could not be asked.
	repullPause = 50 * time.Millisecond
)

// PullerConfig is what the followers of a node need of the others.
type PullerConfig struct {
	Node        protocol.NodeID
	Incarnation [16]byte
	// Reach is a router of another node; the zero PID while there is no link to it.
	Reach func(node protocol.NodeID, router string) actors.PID
	Table *view.Table
	// Rate is follower.replication.throttled.rate as of now; nil: there is none.
	Rate func() int64
}

// NewPuller is the actor that brings the replicas of a node what their leaders have. It has one conversation with each other node, about all partitions
// that are followed there: what is idle costs nothing. Source: ReplicaFetcherThread, KIP-227.
func NewPuller(c PullerConfig) actors.Spec {
	return actors.Spec{Name: "puller", New: func() actors.Actor {
		return &puller{PullerConfig: c, followed: map[protocol.TopicPartition]*followed{}, throttle: Throttle{table: c.Table, Rate: c.Rate}}
	}}
}

// Between a replica that follows and the puller.
type (
	// Follow says where a follower stands: when it begins to follow, and whenever its log does not continue what it was brought last.
	Follow struct {
		control
		From   actors.PID
		Leader protocol.NodeID // NoNode: it follows nobody any more
		At     protocol.PullPosition
	}
	// Pause says that a follower could not take what it was brought. Nothing that comes behind is of use to it, until its next follow.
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
		Settled int64 // exclusive: what need not be waited for, on the disk with durability=disk, and in the page cache without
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
}

// brought are records that a follower was given at once.
type brought struct {
	end   int64 // exclusive
	bytes int
}

// stream is the conversation with one leader's node.
type stream struct {
	node      protocol.NodeID
	news      []protocol.PullPosition    // that the leader does not know
	left      []protocol.PullPosition    // that are followed there no more, until it is known to have heard so: it may hear from nobody else that it was replaced
	leftTold  int                        // how many of them the last question or one before it named
	progress  []protocol.ReplicaPosition // to be said at once
	unsure    []protocol.ReplicaPosition // said since the last question
	confirms  bool                       // a question is due that says it again
	asking    uint64                     // the last question that is not answered; 0 is none
	overtaken []uint64                   // questions before it that are not answered, since the last that named everything; each ends within PullWait and pullGrace
	full      bool                       // the leader knows nothing: there was no answer, or it never was asked
	resting   bool
	heldUntil time.Duration // monotonic: the end of progressWait; 0: the next request does not wait
	unsettled int           // bytes
	room      int           // as said in the last question
	throttled bool          // likewise
}

type (
	// repull ends the rest of a stream.
	repull struct{ node protocol.NodeID }
	// confirm has a leader told again what may have been lost.
	confirm struct{ node protocol.NodeID }
	// unthrottle has the puller look whether more may come.
	unthrottle struct{}
	// holdOver is the timer for stream.heldUntil.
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
		for _, e := range p.streams {
			if s := e.of; s.asking == m.ID {
				p.rest(ctx, s)
			} else {
				s.ended(m.ID, true)
			}
		}
	case repull:
		p.streams.get(m.node).resting = false
	case unthrottle:
		p.waits = false
	case holdOver:
		p.holding = false
	case confirm:
		if s := p.streams.get(m.node); s.confirms {
			if s.confirms = false; len(s.unsure) > 0 && !s.resting {
				p.pull(ctx, s)
			}
		}
	}
}

// EndTurn asks every leader for what one turn made necessary, and tells it how far the followers are.
func (p *puller) EndTurn(ctx *actors.Context) {
	exceeded := p.throttle.Exceeded(ctx.Mono())
	for _, e := range p.streams {
		s := e.of
		hasRoomAgain := s.room == 0 && s.unsettled <= BehindPulledMax/2 || s.throttled && !exceeded
		due := len(s.news) > 0 || hasRoomAgain || p.due(ctx, s, exceeded)
		if due && !s.resting && s.unsettled < PulledBytesMax {
			p.pull(ctx, s)
		}
		if len(s.progress) > 0 {
			p.tell(ctx, s)
		}
	}
	if exceeded && !p.waits {
		p.waits = true
		ctx.After(ThrottlePause, unthrottle{})
	}
}

// due reports whether the next request should follow the last response now. If it is held, a timer is set.
func (p *puller) due(ctx *actors.Context, s *stream, throttled bool) bool {
	if s.asking != 0 {
		return false
	}
	left := s.heldUntil - ctx.Mono()
	expectsProgress := len(s.progress) == 0 && s.unsettled > 0 && s.unsettled < progressWaitBytes
	if left <= 0 || throttled != s.throttled || !expectsProgress {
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
		outdated := func(at protocol.ReplicaPosition) bool { return at.Partition == tp }
		s.progress, s.unsure = slices.DeleteFunc(s.progress, outdated), slices.DeleteFunc(s.unsure, outdated)
		if delete(p.followed, tp); was.leader != m.Leader {
			gone := protocol.PullPosition{Partition: tp, LeaderEpoch: m.At.LeaderEpoch, Gone: true}
			s.news, s.left = append(s.news, gone), append(s.left, gone)
		}
	}
	if m.Leader != protocol.NoNode {
		p.followed[tp] = &followed{from: m.From, leader: m.Leader, at: m.At}
		s := p.stream(m.Leader)
		s.news = append(s.news, m.At)
	}
}

// pause has the leader send nothing for a follower. What that passes over would never be settled, and leave no room for the others.
func (p *puller) pause(m *Pause) {
	if f := p.followed[m.TP]; f != nil && f.from.Equal(m.From) && !f.paused {
		s := p.streams.get(f.leader)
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
	f.has = &m.At
	s.progress, s.unsure = replace(s.progress, m.At), replace(s.unsure, m.At)
}

// settle takes what a follower was brought up to an offset for done.
func (s *stream) settle(f *followed, upTo int64) {
	n := 0
	for ; n < len(f.unsettled) && f.unsettled[n].end <= upTo; n++ {
		s.unsettled -= f.unsettled[n].bytes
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

// pull asks a leader for more. After silence it is told everything anew.
func (p *puller) pull(ctx *actors.Context, s *stream) {
	to := p.Reach(s.node, protocol.ReplicasRouter)
	if to.IsZero() {
		p.rest(ctx, s)
		return
	}
	s.room, s.throttled = max(0, BehindPulledMax-s.unsettled), p.throttle.Exceeded(ctx.Mono())
	m := &protocol.PullRecords{
		Node: p.Node, Incarnation: p.Incarnation, Full: s.full, Partitions: s.news, MaxBytes: s.room, Deadline: ctx.Mono() + PullWait, Progress: s.unsure, Throttled: s.throttled,
	}
	if s.full {
		m.Partitions, m.Progress = p.all(s.node)
		m.Partitions = slices.Concat(s.left, m.Partitions) // first: one may be followed there again
	}
	if s.full && len(m.Partitions) == 0 {
		s.news = nil
		return // nothing is followed there
	}
	if s.full {
		s.overtaken = s.overtaken[:0]
	} else if s.asking != 0 {
		s.overtaken = append(s.overtaken, s.asking)
	}
	s.news, s.progress, s.unsure, s.full, s.leftTold = nil, nil, nil, false, len(s.left)
	s.asking = ctx.Request(to, m, PullWait+pullGrace)
}

// ended takes the end of a question that a later one has overtaken. If it failed, the leader has not heard of the followers that it named, and would never be told
// again: the later one may get through by the next connection. So the next question names everything.
func (s *stream) ended(id uint64, failed bool) {
	if i := slices.Index(s.overtaken, id); i >= 0 {
		s.overtaken, s.full = slices.Delete(s.overtaken, i, i+1), s.full || failed
	}
}

// all are the positions of everything that is followed at a node, and what of it the logs are known to agree in.
func (p *puller) all(node protocol.NodeID) (out []protocol.PullPosition, progress []protocol.ReplicaPosition) {
	for _, f := range p.followed {
		if f.leader == node && !f.paused {
			out = append(out, f.at)
		}
	}
	slices.SortFunc(out, func(a, b protocol.PullPosition) int {
		if a.Partition.Less(b.Partition) {
			return -1
		}
		return 1
	})
	for i := range out {
		if has := p.followed[out[i].Partition].has; has != nil {
			progress = append(progress, *has)
		}
	}
	return out, progress
}

// rest leaves a leader alone for a moment that could not be asked. What it knew of the followers is in doubt.
func (p *puller) rest(ctx *actors.Context, s *stream) {
	s.asking, s.full = 0, true
	if !s.resting {
		s.resting = true
		ctx.After(repullPause, repull{s.node})
	}
}

// answered brings the followers what is for them.
func (p *puller) answered(ctx *actors.Context, m *protocol.RecordsPulled) {
	for _, e := range p.streams {
		s := e.of
		if s.asking != m.ID {
			s.ended(m.ID, m.Failed())
			continue
		}
		if s.asking = 0; m.Failed() {
			p.rest(ctx, s)
			return
		}
		s.left, s.leftTold = slices.Delete(s.left, 0, s.leftTold), 0
		s.heldUntil = ctx.Mono() + progressWait
	}
	p.throttle.count(ctx.Mono(), m.Partitions, followerThrottled, p.Node)
	for i := range m.Partitions {
		part := &m.Partitions[i]
		f := p.followed[part.Partition]
		if f == nil || f.paused || f.at.LeaderEpoch != part.LeaderEpoch {
			continue
		}
		if n := len(part.Batches); n > 0 {
			f.at.End, f.at.LastEpoch = endOf(part.Batches, f.at)
			f.unsettled = append(f.unsettled, brought{f.at.End, n})
			p.streams.get(f.leader).unsettled += n
		}
		ctx.Send(f.from, &Pulled{PulledPartition: *part})
	}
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
