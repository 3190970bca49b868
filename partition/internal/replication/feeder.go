package replication

import (
	"log/slog"
	"slices"
	"time"

	"github.com/troupe-broker/troupe/actors"
	"github.com/troupe-broker/troupe/actors/buffer"
	"github.com/troupe-broker/troupe/actors/mutation"
	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/partition/internal/replication/window"
	"github.com/troupe-broker/troupe/partition/internal/view"
	"github.com/troupe-broker/troupe/partition/storage"
)

const (
	// quietPause is how long followers wait at most for a high watermark that no records follow. It only matters to who reads from them, or when one of them
	// becomes leader.
	quietPause = 10 * time.Millisecond
	// behindBytesMax bounds what one answer has for followers that are behind: what comes for the others meanwhile waits until it was read and sent.
	behindBytesMax = 1 << 20
)

// NewFeeder is the actor that gives the replicas on other nodes what the leaders of this node have (protocol.ReplicasRouter). It remembers what every node
// follows, and how far it is.
func NewFeeder(c FeederConfig) actors.Spec {
	return actors.Spec{Name: "feeder", New: func() actors.Actor {
		return &feeder{
			table: c.Table, throttle: Throttle{table: c.Table, Rate: c.Rate}, moveRate: c.MoveRate,
			insync: insync{controller: c.Controller, node: c.Node, incarnation: c.Incarnation},
		}
	}}
}

// FeederConfig is what the leaders of a node need of the others.
type FeederConfig struct {
	Table       *view.Table
	Controller  func() actors.PID
	Node        protocol.NodeID
	Incarnation [16]byte
	// Rate is leader.replication.throttled.rate as of now; nil: there is none.
	Rate func() int64
	// MoveRate is replica.move.rate as of now, in bytes a second, above 0.
	MoveRate func() int64
}

// Between a leader and the feeder.
type (
	// Grown says that there is more for followers: records, or only a high watermark or log start.
	Grown struct {
		control
		TP      protocol.TopicPartition
		HW      int64
		Records bool
		// Asks is the leader if it may not know how far its followers are: it is new, or they are to it. They say it only when it changes.
		Asks actors.PID
	}
	// Replaced says that a follower left for another leader, of a later epoch if it is one.
	Replaced struct {
		control
		Epoch protocol.LeaderEpoch
	}
	// Progressed is where a follower stands.
	Progressed struct {
		control
		Node        protocol.NodeID
		Incarnation [16]byte
		At          protocol.ReplicaPosition
	}
)

type feeder struct {
	table    *view.Table
	sessions byNode[feedSession]
	throttle Throttle
	moveRate func() int64
	insync
}

// feedSession is one node that follows.
type feedSession struct {
	node        protocol.NodeID
	incarnation [16]byte
	partitions  map[protocol.TopicPartition]*fed
	window      window.Leader
	lateAt      time.Duration // monotonic: when the one timer for the requests' deadlines fires; 0: none is set
	pacing      bool          // until paceOver
	// Producers wait for those that are near, and nobody for those that are behind: they have what is left of the disks and the network.
	near, behind feedQueue
	quiet        bool      // what waits of those near can wait longer
	pausing      bool      // until quietPause is over
	throttled    bool      // the node takes nothing for those behind that a topic names
	held         []*fed    // of those behind, until ThrottlePause is over
	moving       feedQueue // of those behind, who need not hurry
	moveRests    bool      // until moveDue
}

// feedQueue are partitions that there may be something for, each in one queue and once.
type feedQueue struct {
	waiting []*fed
	reading bool     // beside the actor
	read    *readOut // for the next answer
}

// fed is one partition that a node follows.
type fed struct {
	at        protocol.PullPosition    // where it is with everything that was sent
	hw, start int64                    // as told last; -1: nothing was
	has       protocol.ReplicaPosition // the most that it has said since it began to follow; zero: nothing
	written   int64                    // of the leader's BytesIn, what a move has made up for
	queued    bool
	reading   bool // until what was read is answered
	grown     bool // meanwhile
	astray    bool // it was told so, and says next where it goes on

	remoteStart int64 // as told last
}

type (
	parkedLate struct {
		session *feedSession
		at      time.Duration
	}
	quietOver struct{ session *feedSession }
	paceOver  struct{ session *feedSession }
	heldOver  struct{ session *feedSession }
	// readOut is the result of reading for a session.
	readOut struct {
		session *feedSession
		queue   *feedQueue
		of      []*fed
		parts   []protocol.PulledPartition // of the first of them; there was no room for the others
	}
)

// Receive implements actors.Actor.
func (f *feeder) Receive(ctx *actors.Context, msg any) {
	switch m := msg.(type) {
	case *protocol.PullRecords:
		f.pull(ctx, m)
	case *protocol.ReplicaProgress:
		f.progressed(ctx, m)
	case *protocol.DescribeReplicaLogs:
		ctx.Send(m.ReplyTo, f.describeLogs(m))
	case *Grown:
		f.grown(ctx, m)
	case *readOut:
		if m.queue.reading, m.queue.read = false, m; m.queue != &m.session.near {
			f.paceMoves(ctx, m)
		}
	case moveDue:
		m.session.resumeMoves()
	case parkedLate:
		if m.at == m.session.lateAt {
			m.session.lateAt = 0
			m.session.expire(ctx)
		}
	case quietOver:
		m.session.quiet, m.session.pausing = false, false
	case paceOver:
		m.session.pacing = false
	case heldOver:
		m.session.behind.waiting, m.session.held = append(m.session.behind.waiting, m.session.held...), nil
	case *AlterISR:
		f.insync.ask(m)
	case *protocol.PartitionsAltered:
		f.insync.answered(ctx, m)
	case actors.RequestTimedOut:
		f.insync.timedOut(ctx)
	case askRested:
		f.resting = false
	}
}

// EndTurn serves those for whom there is something.
func (f *feeder) EndTurn(ctx *actors.Context) {
	for _, e := range f.sessions {
		f.serve(ctx, e.of)
	}
	f.insync.send(ctx)
}

// pull takes the positions, the progress and the credit of a request, and holds it.
func (f *feeder) pull(ctx *actors.Context, m *protocol.PullRecords) {
	s := f.sessions.get(m.Node)
	if s == nil || s.incarnation != m.Incarnation || m.Full {
		for s != nil && s.window.Waiting() > 0 {
			s.respond(ctx, nil, window.Load{})
		}
		s = &feedSession{node: m.Node, incarnation: m.Incarnation, partitions: map[protocol.TopicPartition]*fed{}}
		f.sessions.put(m.Node, s)
	}
	for _, at := range m.Partitions {
		delete(s.partitions, at.Partition)
		if at.Gone {
			f.tell(ctx, at.Partition, &Replaced{Epoch: at.LeaderEpoch})
		} else {
			p, hw := &fed{at: at, hw: -1, start: -1}, int64(0)
			if h := f.table.Get(at.Partition); h != nil {
				hw, p.written = h.View().HighWatermark, h.Traffic().BytesIn.Load()
			}
			s.partitions[at.Partition] = p
			s.push(p, hw)
			s.quiet = false
		}
	}
	f.progressed(ctx, &protocol.ReplicaProgress{Node: m.Node, Incarnation: m.Incarnation, Positions: m.Progress})
	s.throttled = m.Throttled
	s.window.Requested(ctx.Mono(), m)
	for s.window.Surplus() {
		s.respond(ctx, nil, window.Load{})
	}
	s.remind(ctx)
}

// remind makes sure that the timer fires by the deadline of the oldest request.
func (s *feedSession) remind(ctx *actors.Context) {
	if s.window.Waiting() == 0 {
		return
	}
	if at := s.window.Deadline(); s.lateAt == 0 || at < s.lateAt {
		s.lateAt = at
		ctx.After(at-ctx.Mono(), parkedLate{s, at})
	}
}

// expire sends empty responses to the requests whose deadline has passed.
func (s *feedSession) expire(ctx *actors.Context) {
	for s.window.Waiting() > 0 && s.window.Deadline() <= ctx.Mono() {
		s.respond(ctx, nil, window.Load{})
	}
	s.remind(ctx)
}

// progressed tells the leaders how far their followers are.
func (f *feeder) progressed(ctx *actors.Context, m *protocol.ReplicaProgress) {
	s := f.sessions.get(m.Node)
	for _, at := range m.Positions {
		f.tell(ctx, at.Partition, &Progressed{Node: m.Node, Incarnation: m.Incarnation, At: at})
		if s == nil || s.incarnation != m.Incarnation {
			continue
		}
		if p := s.partitions[at.Partition]; p != nil && p.at.LeaderEpoch == at.LeaderEpoch { // the lanes overtake one another
			at.End, at.Flushed, at.LogStart = max(at.End, p.has.End), max(at.Flushed, p.has.Flushed), max(at.LogStart, p.has.LogStart)
			p.has = at
		}
	}
}

func (f *feeder) tell(ctx *actors.Context, tp protocol.TopicPartition, msg any) {
	if h := f.table.Get(tp); h != nil && !h.PID.IsZero() {
		ctx.Send(h.PID, msg)
	}
}

// push has a partition read, whose high watermark is hw. A follower that was not sent all that is committed is out of sync: what is committed did not wait
// for it.
func (s *feedSession) push(p *fed, hw int64) {
	switch {
	case p.reading:
		p.grown = true
	case p.queued || p.astray:
	case p.at.End < hw:
		p.queued, s.behind.waiting = true, append(s.behind.waiting, p)
	default:
		p.queued, s.near.waiting = true, append(s.near.waiting, p)
	}
}

func (f *feeder) grown(ctx *actors.Context, m *Grown) {
	for _, e := range f.sessions {
		s := e.of
		p := s.partitions[m.TP]
		switch {
		case p == nil:
			continue
		case m.Records:
			s.quiet = false
		case len(s.near.waiting) == 0:
			if s.quiet = true; !s.pausing {
				s.pausing = true
				ctx.After(quietPause, quietOver{s})
			}
		}
		s.push(p, m.HW)
		if !m.Asks.IsZero() && p.has.Partition == m.TP {
			ctx.Send(m.Asks, &Progressed{Node: s.node, Incarnation: s.incarnation, At: p.has})
		}
	}
}

// serve answers with what was read, and reads on: for those behind also while the answer is on its way.
func (f *feeder) serve(ctx *actors.Context, s *feedSession) {
	now := ctx.Mono()
	f.replyIfRead(ctx, s, now)
	for s.window.Ready(now) && s.hasNear() {
		f.read(ctx, s, &s.near, window.ResponseBytesMax)
		f.replyIfRead(ctx, s, now)
	}
	f.read(ctx, s, &s.behind, min(s.window.BehindRoom(), behindBytesMax))
	f.readMoves(ctx, s)
	s.pace(ctx, now)
}

// hasNear reports whether a read for in-sync replicas is due.
func (s *feedSession) hasNear() bool { return !s.quiet && !s.near.reading && len(s.near.waiting) > 0 }

// pace sets a timer if a response waits only for the credit's interval.
func (s *feedSession) pace(ctx *actors.Context, now time.Duration) {
	at, ok := s.window.ReadyAt()
	pending := s.hasNear() || s.near.read != nil || s.behind.read != nil || s.moving.read != nil
	if ok && at > now && pending && !s.pacing {
		s.pacing = true
		ctx.After(at-now, paceOver{s})
	}
}

// replyIfRead responds to a waiting request if what was read has something new.
func (f *feeder) replyIfRead(ctx *actors.Context, s *feedSession, now time.Duration) {
	if !s.window.Ready(now) || s.near.reading {
		return
	}
	parts := s.take(&s.near, f.table)
	near := len(parts)
	parts = append(parts, s.take(&s.behind, f.table)...)
	parts = append(parts, s.take(&s.moving, f.table)...)
	if len(parts) > 0 {
		f.throttle.count(now, parts, leaderThrottled, f.node)
		s.respond(ctx, parts, window.Load{Bytes: sizeOf(parts), BehindBytes: sizeOf(parts[near:])})
	}
}

func sizeOf(parts []protocol.PulledPartition) int {
	return (&protocol.RecordsPulled{Partitions: parts}).Size()
}

// read reads for the partitions of a queue up to a number of bytes, beside the actors: what a follower lacks may lie on the disk.
func (f *feeder) read(ctx *actors.Context, s *feedSession, q *feedQueue, most int) {
	if q.reading || q.read != nil || len(q.waiting) == 0 || most <= 0 {
		return
	}
	piece := func(*fed) int { return most }
	if q == &s.behind {
		f.hold(ctx, s)
		f.setMovesAside(s)
		piece = func(p *fed) int { return f.piece(p, most) }
	}
	out, jobs := &readOut{session: s, queue: q, of: make([]*fed, 0, len(q.waiting))}, make([]feedJob, 0, len(q.waiting))
	now := ctx.Now()
	for _, p := range q.waiting {
		if s.partitions[p.at.Partition] == p {
			p.queued, p.reading = false, true
			out.of, jobs = append(out.of, p), append(jobs, feedJob{f.table.Get(p.at.Partition), p.at, ctx.Logger(), piece(p), now})
		}
	}
	if q.waiting = nil; len(jobs) == 0 {
		return
	}
	if q == &s.near {
		if most -= readCached(out, jobs); len(out.parts) == len(jobs) {
			q.read = out
			return
		}
	}
	q.reading = true
	ctx.Offload(func() any {
		for i := len(out.parts); i < len(jobs) && most > 0; i++ {
			part := jobs[i].read(min(most, jobs[i].most))
			most -= len(part.Batches) + len(part.Producers)
			out.parts = append(out.parts, part)
		}
		return out
	})
}

// hold has those wait of the followers that are behind whose topics say so, as long as there is no more to be copied for them, by the leaders here or by the
// followers there.
func (f *feeder) hold(ctx *actors.Context, s *feedSession) {
	exceeded := f.throttle.Exceeded(ctx.Mono())
	if !exceeded && !s.throttled {
		return
	}
	had := len(s.held)
	s.behind.waiting = slices.DeleteFunc(s.behind.waiting, func(p *fed) bool {
		held := exceeded && f.throttle.names(p.at.Partition, leaderThrottled, f.node) || s.throttled && f.throttle.names(p.at.Partition, followerThrottled, s.node)
		if held {
			s.held = append(s.held, p)
		}
		return held
	})
	if had == 0 && len(s.held) > 0 {
		ctx.After(ThrottlePause, heldOver{s})
	}
}

// piece is how many bytes a follower may be sent at once: of a partition whose leader is held to a rate no more than a second's.
func (f *feeder) piece(p *fed, most int) int {
	if rate, ok := f.throttle.On(); ok && rate < int64(most) && f.throttle.names(p.at.Partition, leaderThrottled, f.node) {
		return int(rate)
	}
	return most
}

// take is what is new of what was read for a queue. What there was no room for is the next to be read.
func (s *feedSession) take(q *feedQueue, table *view.Table) (parts []protocol.PulledPartition) {
	m := q.read
	if m == nil {
		return nil
	}
	q.read = nil
	left := m.of[len(m.parts):]
	for _, p := range left {
		p.queued, p.reading, p.grown = true, false, false
	}
	q.waiting = append(left, q.waiting...)
	parts = m.parts[:0] // filtered in place
	for i, part := range m.parts {
		p, more := m.of[i], m.of[i].grown
		if p.reading, p.grown = false, false; s.partitions[p.at.Partition] != p {
			continue
		}
		if len(part.Batches) > 0 {
			p.at.End, p.at.LastEpoch = endOf(part.Batches, p.at)
			more = more || p.at.End < logEnd(table, part.Partition)
		}
		if p.astray = part.Diverges || part.Code == protocol.OffsetOutOfRange; more {
			s.push(p, part.HighWatermark)
		}
		if part.Code == protocol.None && !part.Diverges && len(part.Batches) == 0 && part.HighWatermark == p.hw && part.LogStart == p.start &&
			part.RemoteStart == p.remoteStart {
			continue
		}
		p.remoteStart = part.RemoteStart
		if p.hw, p.start = part.HighWatermark, part.LogStart; part.Code != protocol.None || part.Diverges {
			p.hw = -1 // it heard only that: what comes next is news, whatever it is
		}
		parts = append(parts, part)
	}
	return parts
}

// logEnd is where the log of a partition ends here, exclusive; 0 if there is none.
func logEnd(t *view.Table, tp protocol.TopicPartition) int64 {
	if h := t.Get(tp); h != nil {
		return h.View().LogEndOffset
	}
	return 0
}

// respond sends the response to the oldest request.
func (s *feedSession) respond(ctx *actors.Context, parts []protocol.PulledPartition, load window.Load) {
	r := s.window.Respond(ctx.Mono(), load)
	ctx.Send(r.ReplyTo, &protocol.RecordsPulled{
		Answer: protocol.Answer{ID: r.ID}, Partitions: parts, Held: r.Held, Waiting: r.Waiting,
	})
}

// feedJob reads for one follower.
type feedJob struct {
	handle *view.Handle
	at     protocol.PullPosition
	logger *slog.Logger
	most   int // bytes
	now    time.Time
}

// read is what the leader has to say to a follower: that its log is another one, or what comes next in it. Source: Partition.readRecords,
// LeaderEpochFileCache.endOffsetFor.
func (j *feedJob) read(most int) protocol.PulledPartition {
	out := protocol.PulledPartition{Partition: j.at.Partition, LeaderEpoch: j.at.LeaderEpoch, From: j.at.End}
	if j.handle == nil {
		out.Code = protocol.NotLeaderOrFollower
		return out
	}
	v := localView(j.handle, &out)
	if out.Code = v.Check(j.at.LeaderEpoch); out.Code != protocol.None {
		return out
	}
	out.HighWatermark, out.LogStart = v.HighWatermark, v.LogStartOffset
	switch first := j.at.End; {
	case j.beyondComparison(v) || j.endsInAGap(v):
		return j.begin(out, v, Beginning(v.Log))
	case first < v.LogStartOffset:
		if first = Beginning(v.Log); first != j.at.End || j.at.Forgot {
			return j.begin(out, v, first)
		}
	case j.at.Forgot && first <= v.LogEndOffset:
		return j.begin(out, v, first)
	}
	if epoch, end := v.EpochEnd(j.at.LastEpoch); j.diverges(v, epoch, end) {
		out.Diverges, out.DivergingEpoch, out.DivergingEnd = true, epoch, end
		return out
	}
	if j.at.End >= v.LogEndOffset {
		return out
	}
	span, err := v.Log.Locate(max(j.at.End, v.LogStartOffset), v.LogEndOffset, most)
	if err == nil {
		defer span.Release()
		if span.FirstOffset < j.at.End { // the log start is within the batch: a follower that lost it begins with it
			return j.begin(out, v, span.FirstOffset)
		}
		if j.at.End < v.HighWatermark {
			out.Age = v.Log.Age(span, j.now)
		}
		out.Buffer = buffer.Get(int(span.Len), nil)
		out.Batches, err = v.Log.Copy(span, out.Buffer.Bytes())
	}
	if err != nil {
		out.Batches, out.Code = nil, Unread(err)
	}
	return out
}

// localView returns the leader's own files, which are all that followers copy, and notes in out if there is more.
func localView(h *view.Handle, out *protocol.PulledPartition) *view.View {
	v := h.View()
	if r := view.OfView(v).Remote; r != nil {
		out.Tiered, out.RemoteStart = true, v.LogStartOffset
		if r.Provisional { // followers would remember the offsets below it as deleted
			out.RemoteStart = min(r.Deleted, v.LogStartOffset)
		}
	}
	return v.Local()
}

// beyondComparison reports whether the follower's last record is of an epoch that the leader has deleted all of. Nobody knows any more how much of it was
// committed; what was not would stay in the follower's memory of producers, whose retries would be duplicates to it.
func (j *feedJob) beyondComparison(v *view.View) bool {
	if j.at.LastEpoch == protocol.NoLeaderEpoch {
		return j.at.End > v.LogEndOffset // it has deleted all, more than a leader has after an unclean election
	}
	return v.LogStartOffset > 0 && int32(j.at.LastEpoch) < v.Log.Epochs().At(v.LogStartOffset)
}

// endsInAGap is the same of a follower that is behind, and ends where compaction left nothing up to a later epoch: a leader that has copied that gap does
// not know where in it the follower's epoch ended.
func (j *feedJob) endsInAGap(v *view.View) bool {
	if j.at.End >= v.HighWatermark || j.at.LastEpoch == protocol.NoLeaderEpoch || j.at.LastEpoch == v.LeaderEpoch {
		return false
	}
	span, err := v.Log.Locate(max(j.at.End-1, v.LogStartOffset), v.LogEndOffset, 1)
	if err != nil || span.Len == 0 {
		return false
	}
	defer span.Release()
	return span.FirstOffset >= j.at.End && int32(j.at.LastEpoch) < v.Log.Epochs().At(span.FirstOffset)
}

// diverges reports whether the follower has records that the leader has not, whose epochs up to the follower's last end with one at an offset.
func (j *feedJob) diverges(v *view.View, epoch protocol.LeaderEpoch, end int64) bool {
	if j.at.End == 0 || j.at.LastEpoch == protocol.NoLeaderEpoch || mutation.Is(mutation.LengthDecides) && j.at.End <= v.LogEndOffset {
		return false
	}
	return epoch != j.at.LastEpoch && !mutation.Is(mutation.StrangeEpochAgrees) || end < j.at.End
}

// begin has the follower begin anew at an offset, with the producers that there were before.
func (j *feedJob) begin(out protocol.PulledPartition, v *view.View, first int64) protocol.PulledPartition {
	producers, err := ProducersBefore(v.Log, first, j.logger)
	if err != nil {
		out.Code = Unread(err)
		return out
	}
	out.Code, out.DivergingEnd, out.Producers = protocol.OffsetOutOfRange, first, producers
	return out
}

// Unread is what a follower hears if nothing could be read for it. If that was deleted meanwhile the log start is news, and it is asked for again.
func Unread(err error) protocol.Code {
	if code := view.CodeOf(err); code != protocol.OffsetOutOfRange {
		return code
	}
	return protocol.NotLeaderOrFollower
}

// Beginning is the log start, or the base offset of the batch that it lies within.
func Beginning(log *storage.View) int64 {
	span, err := log.Locate(log.StartOffset(), log.EndOffset(), 1)
	if err != nil || span.Len == 0 {
		return log.StartOffset()
	}
	defer span.Release()
	return min(span.FirstOffset, log.StartOffset())
}
