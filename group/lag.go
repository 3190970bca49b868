package group

import (
	"cmp"
	"context"
	"maps"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/troupe-broker/troupe/actors"
	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/partition"
)

const (
	// measureWait is how long another node may take to say what waits in its partitions. Half of it is for reading times.
	measureWait = 500 * time.Millisecond
	// measuredMax bounds the positions of one MeasureLags.
	measuredMax = 4096
	// measuringMax bounds those that a node works on, a thread each; beyond it they are refused.
	measuringMax = 8
)

// Bounds of one call of Lags.
const (
	// liveFactor is how many times its limit the groups with members may have.
	liveFactor = 10
	// idleFactor is how many times its limit it measures of the other groups, to choose from.
	idleFactor = 50
	// idleWait is how long it may ask those for their offsets.
	idleWait = 700 * time.Millisecond
)

// Lag is how far a group is behind in one partition.
type Lag struct {
	Group, Topic string
	Partition    int32
	Committed    int64
	Records      int64 // between the committed offset and the high watermark; offsets without a record count
	// Age of the next record to read; 0 if there is none. While its timestamp cannot be read, it is a lower bound: how long
	// calls of Lags have seen it wait.
	Age time.Duration
}

// Lags asks the groups coordinated here for their positions, and the leaders of the partitions what waits there. It
// returns them by group, topic and partition, and how many it left out. Groups without members get at most limit rows.
// Those with members get ten times as many, and at least one each. See lag_choice.go.
//
// It blocks, and reads: for a scrape and the like, never for an actor. A partition whose leader does not respond keeps
// the lag that the last call found at the same position, and is omitted if there was none.
func (d *Directory) Lags(ctx context.Context, table *partition.Table, now time.Time, limit int) (out []Lag, leftOut int) {
	var rows []behind
	times := newUnread(d.unread.Load())
	s := d.newSurvey(table, func(b behind) { rows = append(rows, b) })
	s.unmeasured = func(b behind) {
		b.Records = times.last[b.at].records
		if b.Records > 0 {
			rows = append(rows, b)
		}
	}
	live, idle := d.activities(ctx)
	leftOut = s.run(ctx, ctx, live, math.MaxInt)
	ofLive := len(rows)

	for _, g := range idle[min(limit, len(idle)):] {
		leftOut += g.offsets
	}
	asking, cancel := context.WithTimeout(ctx, idleWait)
	defer cancel()
	leftOut += s.run(ctx, asking, idle[:min(limit, len(idle))], idleFactor*limit)

	all := s.aged(ctx, rows, times, now)
	if asking.Err() != nil {
		times.carryOver(now)
	}
	d.unread.Store(&times.now)
	out = slices.Concat(worstOfEach(all[:ofLive], liveFactor*limit), worstOfEach(all[ofLive:], limit))
	slices.SortFunc(out, func(a, b Lag) int {
		return cmp.Or(strings.Compare(a.Group, b.Group), strings.Compare(a.Topic, b.Topic), cmp.Compare(a.Partition, b.Partition))
	})
	return out, leftOut + len(all) - len(out)
}

// behind is a Lag whose Age is not known yet.
type behind struct {
	Lag
	at      protocol.Position
	leader  protocol.NodeID
	members bool // its group has some
}

// survey is one call of Lags.
type survey struct {
	*Directory
	visit      func(behind) // gets the committed offsets that could be measured
	unmeasured func(behind) // gets the others
	table      *partition.Table
	far        map[protocol.NodeID][]behind // what is still to be asked, by the leader
	silent     map[protocol.NodeID]bool     // who has not answered is not waited for again
}

func (d *Directory) newSurvey(table *partition.Table, visit func(behind)) *survey {
	return &survey{
		Directory: d, table: table, visit: visit, unmeasured: func(behind) {},
		far: map[protocol.NodeID][]behind{}, silent: map[protocol.NodeID]bool{},
	}
}

// runAll measures the groups with members first, in case the time does not suffice.
func (s *survey) runAll(ctx context.Context) {
	live, idle := s.activities(ctx)
	s.run(ctx, ctx, live, math.MaxInt)
	s.run(ctx, ctx, idle, math.MaxInt)
}

// run measures groups until asking ends or it has enough offsets. It returns how many offsets the remaining groups have.
func (s *survey) run(ctx, asking context.Context, all []activity, enough int) (leftOut int) {
	for _, g := range all {
		if enough <= 0 || asking.Err() != nil {
			leftOut += g.offsets
			continue
		}
		m := &protocol.FetchOffsets{Member: protocol.Member{GroupID: g.id}, Generation: -1, All: true}
		reply, _ := s.system.AskWait(asking, g.shard, m)
		fetched, ok := reply.(*protocol.OffsetsFetched)
		if !ok || fetched.Failed() {
			leftOut += g.offsets
			continue
		}
		enough -= len(fetched.Offsets)
		for i := range fetched.Offsets {
			s.position(ctx, g, &fetched.Offsets[i])
		}
	}
	for _, node := range slices.Sorted(maps.Keys(s.far)) {
		s.count(ctx, node)
	}
	return leftOut
}

// position adds one of a group: at once if its partition is led here.
func (s *survey) position(ctx context.Context, g activity, row *protocol.CommitOffset) {
	topic, ok := s.images.Load().Topic(row.Topic)
	if !ok || row.Code != protocol.None || row.Offset < 0 {
		return
	}
	p, ok := topic.Partition(row.Partition)
	if !ok {
		return
	}
	b := behind{
		Lag: Lag{Group: g.id, Topic: row.Topic, Partition: row.Partition, Committed: row.Offset}, leader: p.Leader,
		at: protocol.Position{Partition: protocol.TopicPartition{Topic: topic.ID, Partition: row.Partition}, Offset: row.Offset},
	}
	b.members = g.members
	if b.leader != s.node {
		if s.far[b.leader] = append(s.far[b.leader], b); len(s.far[b.leader]) == measuredMax {
			s.count(ctx, b.leader)
		}
		return
	}
	records, _ := lagAt(s.table, b.at)
	s.add(b, records)
}

// add passes on a row with its lag, which is negative if it is not known.
func (s *survey) add(b behind, records int64) {
	if records < 0 {
		s.unmeasured(b)
		return
	}
	b.Records = records
	s.visit(b)
}

// count adds the positions that were gathered for another node.
func (s *survey) count(ctx context.Context, node protocol.NodeID) {
	rows := s.far[node]
	delete(s.far, node)
	lags := s.ask(ctx, node, rows, 0)
	for i := range rows {
		if lags == nil {
			s.unmeasured(rows[i])
		} else {
			s.add(rows[i], lags[i].Records)
		}
	}
}

// ask is what another node says of each row; nothing if it does not.
func (s *survey) ask(ctx context.Context, node protocol.NodeID, rows []behind, timesUntil time.Duration) []protocol.MeasuredLag {
	host := s.host.Load()
	if host == nil || s.silent[node] {
		return nil
	}
	m := &protocol.MeasureLags{TimesUntil: timesUntil}
	for i := range rows {
		m.Positions = append(m.Positions, rows[i].at)
	}
	ctx, cancel := context.WithTimeout(ctx, measureWait)
	defer cancel()
	reply, _ := s.system.AskWait(ctx, host.router(node, protocol.CoordinatorsRouter), m)
	if answer, ok := reply.(*protocol.LagsMeasured); ok && len(answer.Lags) == len(rows) {
		return answer.Lags
	}
	s.silent[node] = true
	return nil
}

// aged finds out the ages, in the order of the rows as long as there is time.
func (s *survey) aged(ctx context.Context, rows []behind, times *unread, now time.Time) (out []Lag) {
	var here []behind
	for _, r := range rows {
		switch {
		case r.Records == 0 || !times.note(r.at, r.Records, now):
		case r.leader != s.node:
			s.far[r.leader] = append(s.far[r.leader], r)
		default:
			here = append(here, r)
		}
	}
	for _, r := range here {
		if _, h := lagAt(s.table, r.at); h != nil && ctx.Err() == nil {
			times.keep(r.at, times.read(h.View(), r.Committed))
		}
	}
	for _, node := range slices.Sorted(maps.Keys(s.far)) {
		for rows := range slices.Chunk(s.far[node], measuredMax) {
			for i, lag := range s.ask(ctx, node, rows, s.system.Clock().Mono()+measureWait/2) {
				times.keep(rows[i].at, lag.Timestamp)
			}
		}
	}
	for _, r := range rows {
		switch w := times.now[r.at]; {
		case r.Records == 0 || w.timestamp == noRecord:
		case w.timestamp >= 0:
			r.Age = max(0, now.Sub(time.UnixMilli(w.timestamp)))
		default:
			r.Age = max(0, now.Sub(w.since))
		}
		out = append(out, r.Lag)
	}
	return out
}

// lagAt is how many offsets are behind a position, and the partition; -1 and nil if that is not led here.
func lagAt(table *partition.Table, at protocol.Position) (int64, *partition.Handle) {
	h := table.Get(at.Partition)
	if h == nil {
		return -1, nil
	}
	v := h.View()
	if v.Check(protocol.NoLeaderEpoch) != protocol.None {
		return -1, nil
	}
	if at.Offset < 0 {
		at.Offset = v.LogStartOffset
	}
	return max(0, v.HighWatermark-at.Offset), h // with deleted offsets: losing records must not clear the lag
}

// measured is a MeasureLags that was worked on.
type measured struct {
	*protocol.MeasureLags
	lags []protocol.MeasuredLag
}

// measure answers the coordinator of another node, beside the actors.
func (h *Host) measure(ctx *actors.Context, m *protocol.MeasureLags) {
	if h.measuring == measuringMax || len(m.Positions) > measuredMax {
		ctx.Send(m.Refused(actors.RefusedOverload))
		return
	}
	h.measuring++
	table, clock := h.place.Table, ctx.System().Clock()
	ctx.Offload(func() any {
		out := &measured{m, make([]protocol.MeasuredLag, len(m.Positions))}
		var times timeReader
		for i, at := range m.Positions {
			records, handle := lagAt(table, at)
			if out.lags[i] = (protocol.MeasuredLag{Records: records, Timestamp: -1}); records > 0 && clock.Mono() < m.TimesUntil {
				out.lags[i].Timestamp = max(noRecord, times.read(handle.View(), at.Offset))
			}
		}
		return out
	})
}
