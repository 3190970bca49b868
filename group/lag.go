package group

import (
	"cmp"
	"context"
	"maps"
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

// Lag is how far a group is behind in one partition.
type Lag struct {
	Group, Topic string
	Partition    int32
	Committed    int64
	Records      int64 // between the committed offset and the high watermark; offsets without a record count
	// Age of the next record to read; 0 if there is none, -1 if it could not be found out.
	Age time.Duration
}

// Lags asks the groups coordinated here for their positions, and the leaders of the partitions what waits there. It returns those furthest behind, at
// most limit of them, by group, topic and partition, and how many it left out. It blocks, and reads: for a scrape and the like, never for an actor.
// What does not answer before the end of ctx is not counted, nor is a partition without a leader.
func (d *Directory) Lags(ctx context.Context, table *partition.Table, now time.Time, limit int) (out []Lag, leftOut int) {
	w := worst{limit: limit}
	s := d.surveyLags(ctx, table, w.add)
	s.worst = w
	s.cut()
	slices.SortFunc(s.rows, func(a, b behind) int {
		return cmp.Or(strings.Compare(a.Group, b.Group), strings.Compare(a.Topic, b.Topic), cmp.Compare(a.Partition, b.Partition))
	})
	return s.aged(ctx, now), s.leftOut
}

// EachLag is like Lags, but visits every committed offset and does not set Age, so it reads no log.
func (d *Directory) EachLag(ctx context.Context, table *partition.Table, visit func(Lag)) {
	d.surveyLags(ctx, table, func(b behind) { visit(b.Lag) })
}

func (d *Directory) surveyLags(ctx context.Context, table *partition.Table, visit func(behind)) *survey {
	return d.runSurvey(ctx, &survey{table: table, visit: visit, expect: func(Lag) {}})
}

func (d *Directory) runSurvey(ctx context.Context, s *survey) *survey {
	s.Directory = d
	s.far, s.silent = map[protocol.NodeID][]behind{}, map[protocol.NodeID]bool{}
	for _, shard := range d.GroupShards() {
		reply, err := d.system.AskWait(ctx, shard, &protocol.ListGroups{})
		listed, ok := reply.(*protocol.GroupsListed)
		if err != nil || !ok {
			continue
		}
		for _, g := range listed.Groups {
			reply, err := d.system.AskWait(ctx, shard, &protocol.FetchOffsets{Member: protocol.Member{GroupID: g.GroupID}, Generation: -1, All: true})
			fetched, ok := reply.(*protocol.OffsetsFetched)
			if err != nil || !ok {
				continue
			}
			for i := range fetched.Offsets {
				s.position(ctx, g.GroupID, &fetched.Offsets[i])
			}
		}
	}
	for _, node := range slices.Sorted(maps.Keys(s.far)) {
		s.count(ctx, node)
	}
	return s
}

// behind is a Lag whose Age is not known yet.
type behind struct {
	Lag
	at     protocol.Position
	leader protocol.NodeID
}

// worst keeps the limit rows with the most records, in memory for twice as many.
type worst struct {
	limit   int
	rows    []behind
	leftOut int
}

func (w *worst) add(b behind) {
	if w.rows = append(w.rows, b); len(w.rows) >= 2*w.limit {
		w.cut()
	}
}

func (w *worst) cut() {
	if len(w.rows) <= w.limit {
		return
	}
	slices.SortStableFunc(w.rows, func(a, b behind) int { return cmp.Compare(b.Records, a.Records) })
	w.leftOut += len(w.rows) - w.limit
	w.rows = w.rows[:w.limit]
}

// survey is one call of Lags.
type survey struct {
	*Directory
	worst
	expect func(Lag) // gets each committed offset before visit, which gets only those that could be measured
	visit  func(behind)
	table  *partition.Table
	far    map[protocol.NodeID][]behind // what is still to be asked, by the leader
	silent map[protocol.NodeID]bool     // who has not answered is not waited for again
}

// position adds one of a group: at once if its partition is led here.
func (s *survey) position(ctx context.Context, id string, row *protocol.CommitOffset) {
	topic, ok := s.images.Load().Topic(row.Topic)
	if !ok || row.Code != protocol.None || row.Offset < 0 {
		return
	}
	p, ok := topic.Partition(row.Partition)
	if !ok {
		return
	}
	b := behind{
		Lag: Lag{Group: id, Topic: row.Topic, Partition: row.Partition, Committed: row.Offset}, leader: p.Leader,
		at: protocol.Position{Partition: protocol.TopicPartition{Topic: topic.ID, Partition: row.Partition}, Offset: row.Offset},
	}
	s.expect(b.Lag)
	if b.leader != s.node {
		if s.far[b.leader] = append(s.far[b.leader], b); len(s.far[b.leader]) == measuredMax {
			s.count(ctx, b.leader)
		}
	} else if b.Records, _ = lagAt(s.table, b.at); b.Records >= 0 {
		s.visit(b)
	}
}

// count adds the positions that were gathered for another node.
func (s *survey) count(ctx context.Context, node protocol.NodeID) {
	rows := s.far[node]
	delete(s.far, node)
	for i, lag := range s.ask(ctx, node, rows, 0) {
		if rows[i].Records = lag.Records; lag.Records >= 0 {
			s.visit(rows[i])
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

// aged finds out the ages.
func (s *survey) aged(ctx context.Context, now time.Time) (out []Lag) {
	times := s.unread.Swap(nil) // whoever asks at the same time begins anew
	if times == nil {
		times = &unread{}
	}
	times.nextRound()
	defer s.unread.Store(times)
	for _, r := range s.rows {
		switch {
		case r.Records == 0 || times.known(r.at) >= 0:
		case r.leader != s.node:
			s.far[r.leader] = append(s.far[r.leader], r)
		case ctx.Err() == nil:
			if _, h := lagAt(s.table, r.at); h != nil {
				times.since(h, r.Committed)
			}
		}
	}
	for _, node := range slices.Sorted(maps.Keys(s.far)) {
		for rows := range slices.Chunk(s.far[node], measuredMax) {
			for i, lag := range s.ask(ctx, node, rows, s.system.Clock().Mono()+measureWait/2) {
				times.keep(rows[i].at, lag.Timestamp)
			}
		}
	}
	for _, r := range s.rows {
		if r.Records > 0 {
			r.Age = -1
			if ts := times.known(r.at); ts >= 0 {
				r.Age = max(0, now.Sub(time.UnixMilli(ts)))
			}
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
		var times unread
		times.nextRound()
		for i, at := range m.Positions {
			records, handle := lagAt(table, at)
			if out.lags[i] = (protocol.MeasuredLag{Records: records, Timestamp: -1}); records > 0 && clock.Mono() < m.TimesUntil {
				out.lags[i].Timestamp = times.since(handle, at.Offset)
			}
		}
		return out
	})
}
