package group

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/troupe-broker/troupe/actors"
	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/actors/record"
	"github.com/troupe-broker/troupe/group/offsets"
	"github.com/troupe-broker/troupe/group/txn"
	"github.com/troupe-broker/troupe/group/whole"
	"github.com/troupe-broker/troupe/partition"
)

const (
	// loadChunk bounds the bytes one offloaded job reads before it lets others have their turn.
	loadChunk = 16 << 20
	// loadBuffer is what is read from the disk at once. offsets.load.buffer.size names another size for another reader.
	loadBuffer = 1 << 20
	// faultsShown bounds the damaged records of one load that are logged one by one.
	faultsShown = 20
)

// coordinator is the state of one child, a *whole.Group or a transactionState: built by a loader, or empty; then the actor's.
type coordinator interface {
	// Replay applies one record; producer is NoProducerID outside of transactions. Neither key nor value is kept.
	Replay(key, value []byte, producer protocol.ProducerID, offset int64) error
	// Written notes the time of a record that was replayed.
	Written(key []byte, at time.Time)
	// EndTxn applies the marker of a transaction.
	EndTxn(producer protocol.ProducerID, commit bool)
	// Gone reports that there is nothing of it in the log.
	Gone() bool
}

// newState is a coordinator of which nothing is known.
func (s *shard) newState(id string) coordinator { return newState(s.kind, id, s.place, s.epoch) }

func newState(k kind, id string, p *place, epoch protocol.LeaderEpoch) coordinator {
	if k == groups {
		return whole.New(id, p)
	}
	return newTransactionState(id, p, epoch)
}

// ownerOf is the group or transactional id that a record is about; ok is false for records of kinds that are not known.
func ownerOf(k kind, key []byte) (id string, ok bool, err error) {
	if k == transactions {
		return txn.IDOfKey(key)
	}
	return whole.GroupOfKey(key)
}

// loader reads a log. It belongs to the job that runs, or else to the shard; it is made anew for each load.
type loader struct {
	life  int
	only  *child // loads this one alone; nil: everything
	place *place
	kind  kind
	of    string // the shard, for messages
	epoch protocol.LeaderEpoch
	log   *partition.View

	from, to int64 // what is left
	buf      []byte
	decoder  record.Decoder
	states   map[string]coordinator

	transactions offsets.Transactions // that the log, as far as it was read, shows no end of

	records, unknown, damaged int
	faults                    []string
	err                       error // of the device
}

// loaded is one job's end.
type loaded struct {
	control
	*loader
}

// awaited looks again if a request has ended by which the shard waited for its log, and reports whether it was that.
func (s *shard) awaited(ctx *actors.Context, request uint64) bool {
	if request != s.awaits {
		return false
	}
	s.awaits = 0
	if h := s.place.Table.Get(s.tp); h != nil && h.View().Certain() {
		s.queueToLoad(ctx)
	} else { // a partition that refuses would do so again at once
		ctx.After(reloadWait, retryLoad{s.life})
	}
	return true
}

// queueToLoad looks whether the partition can be loaded, and asks for a turn. An empty log is loaded on the spot.
func (s *shard) queueToLoad(ctx *actors.Context) {
	h := s.place.Table.Get(s.tp)
	if h == nil || !h.View().Coordinates(s.epoch) {
		for _, m := range s.waiting {
			fail(ctx, m, protocol.CoordinatorNotAvailable)
		}
		s.waiting = nil
		s.retryLater(ctx)
		return
	}
	if !h.View().Certain() { // what is answered without a record of its own must not be overturned by the next leader
		s.awaits = ctx.Request(h.PID, &protocol.AwaitRecords{Partition: s.tp, Offset: protocol.UntilCertain, Deadline: ctx.Mono() + reloadWaitMax}, 2*reloadWaitMax)
		return
	}
	if v := h.View(); v.LogStartOffset == v.LogEndOffset {
		s.handle = h
		s.activate(ctx, &loader{to: v.LogEndOffset})
		return
	}
	ctx.Send(s.place.host, &loadWanted{from: ctx.Self()})
}

// load starts reading, unless the log has changed while the shard waited for its turn.
func (s *shard) load(ctx *actors.Context) {
	if s.phase != waiting {
		return
	}
	h := s.place.Table.Get(s.tp)
	if h == nil || !h.View().Coordinates(s.epoch) || !h.View().Certain() {
		s.retryLater(ctx)
		return
	}
	s.phase, s.handle = loading, h
	s.read(ctx, s.loader(h, nil, h.View().LogEndOffset))
}

func (s *shard) loader(h *partition.Handle, only *child, to int64) *loader {
	v := h.View()
	return &loader{
		life: s.life, only: only, place: s.place, kind: s.kind, of: s.String(), epoch: s.epoch, log: v, from: v.LogStartOffset, to: to,
		states: map[string]coordinator{},
	}
}

func (s *shard) read(ctx *actors.Context, l *loader) {
	ctx.Offload(func() any {
		l.chunk()
		return &loaded{loader: l}
	})
}

// chunkLoaded goes on with the next chunk, or with what was loaded.
func (s *shard) chunkLoaded(ctx *actors.Context, m *loaded) {
	l := m.loader
	switch {
	case l.life != s.life:
	case l.only != nil && s.children[l.only.id] != l.only:
	case l.err != nil && l.only == nil:
		ctx.Logger().Error("cannot read a coordinator log", "shard", s.String(), "offset", l.from, "error", l.err)
		s.retryLater(ctx)
	case l.err != nil:
		s.unload(ctx, "cannot read the log: "+l.err.Error())
	case l.from < l.to:
		s.read(ctx, l)
	case l.only != nil:
		s.returned(ctx, l)
	default:
		s.activate(ctx, l)
	}
}

// activate begins to serve what was loaded.
func (s *shard) activate(ctx *actors.Context, l *loader) {
	for _, why := range l.faults {
		ctx.Logger().Error("skipping a record in a coordinator log", "shard", s.String(), "reason", why)
	}
	s.phase, s.retries, s.next = active, 0, l.to
	s.place.Metrics.loaded(s.kind, l)
	// IDs are spread evenly, so one shard tells whether the others would crowd the node.
	crowded := s.kind == transactions && 2*int64(len(l.states))*int64(s.of) >= s.place.limit(transactions)
	for _, id := range slices.Sorted(maps.Keys(l.states)) {
		state := l.states[id]
		if state.Gone() {
			continue
		}
		dormant := crowded && s.loadDormant(ctx, id, state.(transactionState))
		if !dormant {
			c := s.adopt(ctx, id, state)
			c.used = ctx.Mono()
			s.setCounted(c, true)
		}
	}
	s.place.watch(ctx, s.kind)
	s.transactions = l.transactions
	ctx.Send(s.place.host, &shardReady{from: ctx.Self(), loaded: true})
	waiting := s.waiting
	s.waiting = nil
	for _, m := range waiting {
		s.command(ctx, m)
	}
}

// errChunk ends a chunk.
var errChunk = errors.New("enough for one chunk")

// chunk reads the next part of the log. It runs beside the actors.
func (l *loader) chunk() {
	if l.buf == nil {
		l.buf = make([]byte, loadBuffer)
	}
	bytes := 0
	err := l.log.Log.EachBatch(l.from, l.to, l.buf, func(b record.Batch) error {
		if bytes >= loadChunk {
			return errChunk
		}
		bytes += len(b)
		l.batch(b)
		l.from = b.NextOffset()
		return nil
	})
	switch {
	case err == nil:
		l.from = l.to // compaction may have taken the last ones
		l.buf = nil
	case !errors.Is(err, errChunk):
		l.err = err
	}
}

// batch applies one batch.
func (l *loader) batch(b record.Batch) {
	producer, epoch := protocol.NoProducerID, protocol.ProducerEpoch(-1)
	if b.IsTransactional() {
		producer, epoch = protocol.ProducerID(b.ProducerID()), protocol.ProducerEpoch(b.ProducerEpoch())
	}
	if b.IsControl() {
		if commit, _, ok := b.Marker(); ok {
			l.end(producer, commit)
		}
		return
	}
	err := b.Each(&l.decoder, func(r record.Record) error {
		l.record(&r, producer, epoch)
		return nil
	})
	if err != nil {
		l.fault(b.BaseOffset(), err)
	}
}

func (l *loader) end(producer protocol.ProducerID, commit bool) {
	for _, id := range l.transactions.Leave(producer) {
		l.states[id].EndTxn(producer, commit)
	}
}

// record applies one record. One that cannot be understood is passed over: it must not keep the others from being served.
func (l *loader) record(r *record.Record, producer protocol.ProducerID, epoch protocol.ProducerEpoch) {
	l.records++
	id, ok, err := ownerOf(l.kind, r.Key)
	if err != nil {
		l.fault(r.Offset, err)
		return
	}
	if !ok {
		l.unknown++
		return
	}
	if l.only != nil && l.only.id != id {
		return
	}
	state := l.states[id]
	if state == nil {
		state = newState(l.kind, id, l.place, l.epoch)
		l.states[id] = state
	}
	if err := l.replay(state, r, producer); err != nil {
		l.fault(r.Offset, err)
		return
	}
	state.Written(r.Key, time.UnixMilli(r.Timestamp))
	if l.kind == transactions && state.Gone() { // the log may have millions of evicted IDs
		delete(l.states, id)
		return
	}
	if producer >= 0 {
		l.transactions.Enter(producer, epoch)
		l.transactions.Add(producer, id)
	}
}

// replay is state.Replay; a panic in it is the fault of that record.
func (l *loader) replay(state coordinator, r *record.Record, producer protocol.ProducerID) (err error) {
	defer func() {
		if p := recover(); p != nil {
			err = fmt.Errorf("panic: %v", p)
		}
	}()
	return state.Replay(r.Key, r.Value, producer, r.Offset)
}

func (l *loader) fault(offset int64, err error) {
	if l.damaged++; l.damaged <= faultsShown {
		l.faults = append(l.faults, fmt.Sprintf("%s, offset %d: %v", l.of, offset, err))
	}
}
