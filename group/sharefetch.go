package group

import (
	"slices"
	"time"

	"github.com/troupe-broker/troupe/actors"
	"github.com/troupe-broker/troupe/actors/mutation"
	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/actors/record"
	"github.com/troupe-broker/troupe/cluster/acl"
	"github.com/troupe-broker/troupe/group/internal/delivery"
	"github.com/troupe-broker/troupe/partition"
)

// shareFetching is one ShareFetch under way.
type shareFetching struct {
	*protocol.ShareFetch
	session  *shareSession
	member   *shareMember
	withheld bool // it acquires nothing, because a last delivery is waiting that it may not take yet
	rows     []protocol.ShareFetchedRow
	places   map[protocol.TopicPartition]int // in rows
	ackCodes []protocol.Code                 // of a native request: one for each of Acks
	records  int64
	bytes    int
	todo     []protocol.TopicPartition // to look at in this round
	looking  bool                      // at one of them
	missed   bool                      // something changed while it was looking
	urgent   bool                      // there is an error to tell
	over     bool                      // nobody waits for more
	done     bool                      // it is answered
	owed     int                       // share-partitions that have to be saved before the answer
	timed    bool
	timer    actors.TimerID // of its deadline, if it is timed
	grants   []shareGrant   // what it has acquired, oldest first
}

// shareGrant is one acquisition of a fetch.
type shareGrant struct {
	part  *sharePart
	rows  []protocol.ShareAcquired
	until time.Duration // when its locks end
}

// shareLook is a look at a partition beside the actors.
type shareLook struct {
	control
	of   *shareFetching
	part *sharePart
	read *protocol.FetchRecords
	keys bool // are what it is for
	code protocol.Code
	*delivery.Part
	bound int64 // where more would begin, if nothing was found
	bytes int
}

func (f *shareFetching) row(tp protocol.TopicPartition) *protocol.ShareFetchedRow {
	i, known := f.places[tp]
	if !known {
		i, f.rows = len(f.rows), append(f.rows, protocol.ShareFetchedRow{Partition: tp})
		f.places[tp] = i
	}
	return &f.rows[i]
}

// fetch takes a request of a member: what it says of records first, then what it wants.
func (s *sharing) fetch(ctx *actors.Context, m *protocol.ShareFetch) {
	at, code := s.session(ctx, m)
	if code != protocol.None {
		ctx.Send(m.ReplyTo, m.Failed(code))
		return
	}
	if !m.Native || !m.AcksOnly {
		s.interrupt(at)
	}
	f := &shareFetching{ShareFetch: m, session: at, places: map[protocol.TopicPartition]int{}}
	f.member = s.member(m.MemberID)
	for i := range m.Acks {
		s.acknowledge(ctx, f, &m.Acks[i])
		if m.Native {
			f.ackCodes = append(f.ackCodes, f.row(m.Acks[i].Partition).AckCode)
		}
	}
	if m.Epoch < 0 {
		s.owe(f, s.inOrder(func(p *sharePart) bool { return p.version > p.stored })...)
		s.endSession(ctx.Mono(), m.MemberID)
	}
	if m.Epoch == 0 {
		for _, tp := range at.Partitions { // the first answer names all that there is
			f.row(tp)
		}
	}
	if f.over = m.AcksOnly || m.Epoch < 0 || m.MaxRecords <= 0; f.over {
		s.claim(ctx, f.member)
		s.answer(ctx, f)
		return
	}
	at.fetching = f
	s.waiting = append(s.waiting, f)
	s.attempt(ctx, f)
}

func (s *sharing) acknowledge(ctx *actors.Context, f *shareFetching, acks *protocol.PartitionAcks) {
	row := f.row(acks.Partition)
	p := s.parts[acks.Partition]
	if p == nil || p.machine == nil || s.lost(ctx, p) {
		f.member.Acknowledged(acks.Partition, nil)
		if row.AckCode = protocol.InvalidRecordState; s.leads(acks.Partition) == nil {
			row.AckCode = protocol.NotLeaderOrFollower
		}
		return
	}
	f.member.Acknowledged(acks.Partition, p.machine)
	changed, code := p.machine.Acknowledge(&s.config, ctx.Mono(), f.MemberID, acks.Batches)
	s.watch(p) // a lock that is renewed may end earlier, by a new setting
	if row.AckCode = code; changed {
		s.changed(p)
		s.stirred = true
	}
	s.owe(f, p) // also if it is said again: the first time may not be in the log yet
}

// owe has a fetch wait until what the share-partitions have decided by now is saved.
func (s *sharing) owe(f *shareFetching, parts ...*sharePart) {
	for _, p := range parts {
		if p.machine != nil && p.version > p.stored && !mutation.Is(mutation.ShareAnsweredEarly) {
			f.owed++
			p.debts = append(p.debts, shareDebt{p.version, f})
		}
	}
}

// attempt looks for records, beginning with another partition each time.
func (s *sharing) attempt(ctx *actors.Context, f *shareFetching) {
	if f.missed = f.looking; f.missed {
		return
	}
	f.todo = f.todo[:0]
	if !f.over {
		f.todo = f.session.Turn(f.todo)
		s.admit(ctx, f)
	}
	s.next(ctx, f)
}

// next looks at the partitions that are left, one after the other, then answers or waits.
func (s *sharing) next(ctx *actors.Context, f *shareFetching) {
	for len(f.todo) > 0 && !f.over && f.records < f.MaxRecords && (f.bytes == 0 || f.bytes < f.MaxBytes) {
		tp := f.todo[0]
		f.todo = f.todo[1:]
		if !f.hasBatches(tp) && s.look(ctx, f, tp) {
			return
		}
	}
	now := ctx.Mono()
	if f.over || f.records > 0 || f.urgent || f.Deadline <= now && !f.member.Undecided() {
		if f.over = true; f.timed {
			ctx.Cancel(f.timer)
		}
		if f.session.fetching == f {
			f.session.fetching = nil
		}
		s.waiting = slices.DeleteFunc(s.waiting, func(o *shareFetching) bool { return o == f })
		s.answer(ctx, f)
		return
	}
	if !f.timed && f.Deadline > now {
		f.timed, f.timer = true, ctx.After(f.Deadline-now, shareDue{f})
	}
}

// look begins to read one partition; false if there is nothing to read now.
func (s *sharing) look(ctx *actors.Context, f *shareFetching, tp protocol.TopicPartition) bool {
	p, code := s.part(ctx, tp)
	if code != protocol.None {
		f.row(tp).Code, f.urgent = code, true
		return false
	}
	if !p.begun || p.reading || p.paused() {
		return false // who opens, reads or saves it stirs
	}
	view := p.handle.View()
	if !s.skipDeleted(ctx, p, view.LogStartOffset) {
		s.fail(f, tp, protocol.OffsetOutOfRange)
		return false
	}
	next, ok := p.machine.Next(&s.config, view.Bound(s.group.ShareCommitted))
	if !ok {
		return false
	}
	from, unpacking := next.From, record.Unpacking{Large: s.place.LargeBatches}
	if from >= view.Bound(s.group.ShareCommitted) {
		s.await(ctx, p, from)
		return false
	}
	if !s.mayRead(f.ShareFetch, tp.Topic) {
		s.fail(f, tp, protocol.TopicAuthorizationFailed)
		return false
	}
	if !s.mayAcquire(ctx.Mono(), f, p) {
		return false
	}
	offsets := f.MaxRecords - f.records
	if s.config.KeyOrder { // what is free lies anywhere among what is in flight
		offsets = s.config.LocksMax
	}
	limit := min(p.bytesOf(offsets), int64(max(f.MaxBytes-f.bytes, 0)))
	l := &shareLook{of: f, part: p, keys: next.Keys > 0, read: &protocol.FetchRecords{Partition: tp, Offset: from, MaxBytes: int32(limit), Committed: s.group.ShareCommitted}}
	p.reading, f.looking = true, true
	reader := partition.RemoteReader{Name: "share group " + f.GroupID, Revisits: true, Relocates: !f.Native && !l.keys}
	ctx.Offload(func() any {
		found, bound := partition.Read(view.For(reader), l.read)
		l.code, l.bound, l.bytes = found.Code, bound, len(found.Batches)
		l.Part = delivery.Found(from, found.Next, found.Batches, found.Aborted)
		if l.keys && l.Part.ReadKeys(next.Keys, unpacking) != nil {
			l.code = protocol.CorruptMessage
		}
		return l
	})
	return true
}

// fail reports an error for a partition. A last delivery that waits there must not hold back the other partitions.
func (s *sharing) fail(f *shareFetching, tp protocol.TopicPartition, code protocol.Code) {
	f.row(tp).Code, f.urgent = code, true
	delete(s.lastNext, tp)
}

// mayRead reports whether a member still has the right that it had when its session took up a topic. To keep only the bytes from it would not do: it would hold
// the records, and use up their deliveries.
func (s *sharing) mayRead(f *protocol.ShareFetch, id protocol.TopicID) bool {
	if s.broker.Rights == nil || f.By.Principal == "" {
		return true
	}
	who := acl.ClientAt(f.By.Principal, f.By.Address)
	who.Groups = acl.NewGroups(f.Groups)
	topic, known := s.img.TopicByID(id)
	return !known || s.broker.Rights.Decide(s.img.ACLs(), who, acl.Action{Operation: protocol.ACLRead, Resource: protocol.ACLTopic, Name: topic.Name}).Allowed
}

// bytesOf is how much to read for so many offsets: twice what they took the last time.
func (p *sharePart) bytesOf(offsets int64) int64 {
	if p.width == 0 {
		return shareReadMax
	}
	return min(max(2*p.width*offsets, shareReadMin), shareReadMax)
}

// looked gives the member what was found.
func (s *sharing) looked(ctx *actors.Context, l *shareLook) {
	f, p := l.of, l.part
	p.reading, f.looking = false, false
	s.stirred = len(s.waiting) > 1 || s.stirred // others passed over this partition meanwhile
	switch {
	case s.parts[p.tp] != p || f.over || p.paused():
	case l.code != protocol.None:
		s.fail(f, p.tp, l.code)
	case l.Next == l.From:
		s.await(ctx, p, max(l.bound, l.From))
	case l.keys:
		p.machine.Learn(&s.config, l.Part)
		s.changed(p)
		f.todo = slices.Insert(f.todo, 0, p.tp)
	case !s.mayAcquire(ctx.Mono(), f, p):
	default:
		now := ctx.Mono()
		got := p.machine.Acquire(&s.config, now, f.MemberID, l.Part, delivery.Wanted{
			Records: f.MaxRecords - f.records, Exact: f.Exact, Batch: f.BatchSize,
			NoLastDelivery: !s.mayTakeLast(ctx.Mono(), f.member, p.tp), NoDiscard: f.Native,
		})
		s.changed(p)
		if p.width = 1 + int64(l.bytes)/(l.Next-l.From); len(got) == 0 { // nothing for clients up to here, and perhaps far beyond
			p.width = 0
			f.todo = slices.Insert(f.todo, 0, p.tp)
			break
		}
		f.member.Acquired(ctx.Mono(), p.tp, p.machine)
		f.grant(shareGrant{p, got, now + s.config.Lock})
		row := f.row(p.tp)
		row.Acquired = append(row.Acquired, got...)
		if f.Native {
			row.Batches = l.Containing(got)
			p.handle.Traffic().Fetched(got[len(got)-1].Last-got[0].First+1, int64(len(row.Batches)))
		}
		for _, a := range got {
			f.records += a.Last - a.First + 1
		}
		f.bytes += l.bytes
		p.given = p.version
		s.owe(f, p)
	}
	if s.next(ctx, f); f.missed && !f.over {
		s.attempt(ctx, f)
	}
}

// grant notes an acquisition, so that it can be withdrawn until the response is sent.
func (f *shareFetching) grant(g shareGrant) {
	if len(f.grants) == 0 {
		f.session.unsent = append(f.session.unsent, f)
	}
	f.grants = append(f.grants, g)
}

// forgetGrants makes what the fetch has acquired final.
func (f *shareFetching) forgetGrants() {
	if len(f.grants) > 0 {
		f.grants = nil
		f.session.unsent = slices.DeleteFunc(f.session.unsent, func(o *shareFetching) bool { return o == f })
	}
}

// withdraw takes the records out of a session's unsent responses whose locks end by the given time. A response waits
// for the coordinator, and its member may give up meanwhile. Counting that as a delivery would let a slow coordinator
// discard a record that no member has seen.
func (s *sharing) withdraw(at *shareSession, by time.Duration) {
	for _, f := range slices.Clone(at.unsent) {
		if f.grants[0].until > by {
			continue
		}
		for _, g := range f.grants {
			p, row := g.part, f.row(g.part.tp)
			row.Acquired, row.Batches = nil, nil
			if s.parts[p.tp] == p {
				p.machine.Withdraw(&s.config, f.MemberID, g.rows, g.until)
				s.changed(p)
				p.doubted, s.stirred = p.given, true
			}
		}
		f.forgetGrants()
	}
}

// answer answers a fetch once all that it says is saved.
func (s *sharing) answer(ctx *actors.Context, f *shareFetching) {
	if f.over && !f.looking && f.owed == 0 && !f.done {
		f.done = true
		f.forgetGrants()
		ctx.Send(f.ReplyTo, &protocol.ShareFetched{
			Answer: protocol.Answer{ID: f.ID}, Lock: s.config.Lock, Rows: f.rows,
			AckCodes: f.ackCodes, Settings: s.settings(),
		})
	}
}

// await has the partition say when there is something from an offset on.
func (s *sharing) await(ctx *actors.Context, p *sharePart, offset int64) {
	if p.await != 0 || p.handle.PID.IsZero() {
		return
	}
	m := &protocol.AwaitRecords{Partition: p.tp, Offset: offset, Committed: s.group.ShareCommitted, Deadline: ctx.Mono() + shareAwait}
	p.await = ctx.Request(p.handle.PID, m, shareAwait+time.Minute)
	s.awaits[p.await] = p
}

// ready lets those who wait look again.
func (s *sharing) ready(id uint64) {
	if p := s.awaits[id]; p != nil {
		delete(s.awaits, id)
		p.await, s.stirred = 0, true
	}
}
