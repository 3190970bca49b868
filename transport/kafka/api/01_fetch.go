package api

import (
	"cmp"
	"slices"
	"time"

	"github.com/troupe-broker/troupe/actors/env"
	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/cluster/image"
	"github.com/troupe-broker/troupe/partition"
	"github.com/troupe-broker/troupe/transport/kafka/wire"
)

// Fetch: v4-18.
//
// Behaviour:
//   - Reads do not pass through the partition's actor: its view says where the bytes are, and they leave by sendfile.
//   - A request with too little to answer with is parked: every partition without news is asked to say when it has some. A partition that
//     has more than it can give counts for min.bytes with all the room that it had: batches seldom fill it, and an answer ends with its segment.
//   - Batches are whole. The first one is sent whatever its size (KIP-74), then none that would pass a limit.
//   - An answer with batches has a record where there is one below the bound: batches that compaction emptied are stepped over at its
//     beginning. Where nothing but such batches is left, the last of them is answered, with whatever else there is to answer or when
//     max.wait has passed, and counts for nothing: a client that reads the offsets of batches goes on behind it, and one that only knows
//     records waits as at the end of the log. (Kafka answers emptied batches at once; kafkajs and others then ask again without rest.)
//   - read_committed: nothing beyond the last stable offset, and with the records the aborted transactions that have some among them,
//     ordered by first offset, as some clients expect. For read_uncommitted the list is null.
//   - Fetch sessions (KIP-227): a session walks only the partitions that something happened to, and answers only those that the
//     client has something to learn about. Who names many more partitions than there are has no session (sessionStraysMax).
//   - A consumer that names its rack is sent to a replica there, at once and without records, if replica.selector.class says so
//     (KIP-392). Any in sync will do: it has all that is committed, and the leader knows where its log starts.
//   - Who names a rack is served by a follower in sync, too, whatever is configured here, up to the high watermark that it knows. Beyond
//     its log end it answers OFFSET_NOT_AVAILABLE: it cannot know whether that is still to come (Kafka: OFFSET_OUT_OF_RANGE). A follower
//     that falls out of sync sends its readers back to the leader; in Kafka they stay, and lag with it. Who names none always reads from
//     the leader, so that it hears of a new one at once.
//   - Who has a quota gets no more than there is room for in it, and nothing while there is none: an answer without partitions that says how long to wait.
//   - Records of a tiered topic below the local log come from the download cache. The request is parked meanwhile.
//     Once it has some, it does not wait for min.bytes: the cache may have no space for more until these are read.
//   - Replica id -2 reads the local replica in any role (debugging.go).
//   - A forged follower (replica id of 0 or more) is refused: replicas here speak another protocol (CVE-2018-1288).
//
// Version history:
//   - v5: log start offset
//   - v6: KAFKA_STORAGE_ERROR (KIP-112), which is NOT_LEADER_OR_FOLLOWER before
//   - v7: fetch sessions (KIP-227)
//   - v9: leader epochs (KIP-320)
//   - v11: rack and preferred read replica (KIP-392)
//   - v12: flexible; last fetched epoch, diverging epoch (KIP-595)
//   - v13: topic ids (KIP-516)
//   - v15: replica state as a tag (KIP-903)
//   - v16: addresses of new leaders (KIP-951)
//   - v18: high watermark of the follower as a tag (KIP-1166), which only followers send
//
// Source: KafkaApis.handleFetchRequest, ReplicaManager.fetchMessages, ReplicaManager.findPreferredReadReplica, RackAwareReplicaSelector,
// DelayedFetch, FetchSession.

// fetchGrace is how long after its deadline a parked request is found by the sweep if its timer was lost.
const fetchGrace = 5 * time.Second

// sessionRowsReserved bounds the rows that an incremental fetch allocates in advance: not every due item gets one.
const sessionRowsReserved = 16

// fetch is one Fetch request under way.
type fetch struct {
	call      *Call
	set       *fetchSet
	sessionID int32 // to answer with
	full      bool  // answers every partition
	opens     bool  // opens a session with its answer
	rack      string
	debugging bool // see debuggingReplica
	answered  bool
	minBytes  int
	wants     int // bytes at most
	maxBytes  int // of these, with the quota as it is
	deadline  time.Duration
	timer     env.Timer
	polling   bool // a look at items that are not armed is due
	retrying  bool // see retrySoon

	bytes   int // of records in rows
	unused  int // bytes of room that partitions left which have more: waiting would not fill it
	urgent  bool
	rows    []fetchedPart
	of      []fetched // what the rows are about
	brokers []brokerAddress
}

// fetched is what reading an item gave.
type fetched struct {
	item    *fetchItem
	handle  *partition.Handle // nil: not here
	bound   int64             // where more would begin
	records int64             // offsets from where the reader is to the end of what it is given
	outcome outcome
	// remote says that the object store has failed. The error waits for max.wait, because clients retry at once.
	remote bool
}

type outcome uint8

const (
	fetchedNothing outcome = iota // at the end; wait for more
	fetchedData
	fetchedFailed  // an error, a diverging epoch or a better replica: the client must know at once
	fetchedSkipped // there is something, but no room for it
)

func handleFetch(c *Call) {
	var r fetchRequest
	if r.decode(c.Version, c.Body) != nil {
		c.malformed()
		return
	}
	f := &fetch{call: c, rack: r.rack, deadline: c.Arrived + time.Duration(max(0, r.maxWaitMs))*time.Millisecond}
	f.wants, f.minBytes = int(max(0, min(r.maxBytes, c.Conn.Settings().FetchMaxBytes))), int(r.minBytes)
	f.debugging = r.replica == debuggingReplica
	byID := c.Version >= fetchByID
	if r.replica >= 0 {
		f.refuse(&r)
		return
	}
	fetches := &c.Conn.fetches
	isolated := c.Conn.isolated()
	if isolated && fetches.sessions[r.sessionID] != nil {
		fetches.end(c.Conn, fetches.sessions[r.sessionID]) // a session would skip its idle partitions: see redirect.go
	}
	if r.sessionEpoch == 0 || r.sessionEpoch == -1 { // full: 0 to open a session, -1 without one
		if set := fetches.sessions[r.sessionID]; set != nil {
			fetches.end(c.Conn, set)
		}
		f.full, f.opens = true, r.sessionEpoch == 0 && c.Version >= 7 && !isolated
		f.set = newFetchSet(&r, byID)
	} else {
		set, code := fetches.resume(c.Conn, &r, byID)
		if code != protocol.None {
			c.Conn.Host.Answer(c, &fetchResponse{conn: c.Conn, version: c.Version, code: protocol.Code(c.failed(code))})
			return
		}
		f.set, f.sessionID = set, set.id
		if len(set.items) == 0 {
			fetches.end(c.Conn, set)
			f.sessionID = 0
		}
	}
	c.task = f
	f.attempt(len(f.set.items) == 0 || r.maxWaitMs <= 0)
}

// refuse answers a client that claims to be a replica.
func (f *fetch) refuse(r *fetchRequest) {
	c := f.call
	if times, ok := c.Conn.Metrics.forgedReplicas.due(c.Arrived); ok {
		c.Conn.Log.Warn("rejected a Fetch request with a replica id", "client", quoted(c.Client), "replica", r.replica, "remote", c.Conn.Peer.Remote, "times", times)
	}
	c.note(protocol.ACLClusterAction, protocol.ACLCluster, protocol.ACLClusterName, false) // which Kafka wants for it
	out := &fetchResponse{conn: c.Conn, version: c.Version}
	for i := range r.parts {
		out.parts = append(out.parts, failedPart(r.parts[i].fetchTopicPartition, protocol.Code(c.failed(protocol.TopicAuthorizationFailed))))
	}
	c.Conn.Host.Answer(c, out)
}

func failedPart(tp fetchTopicPartition, code protocol.Code) fetchedPart {
	return fetchedPart{fetchTopicPartition: tp, code: code, highWatermark: -1, lastStable: -1, start: -1, aborted: []abortedTxn{}, preferred: protocol.NoNode}
}

// attempt reads what there is, and answers if that is enough or final is set; else it parks.
func (f *fetch) attempt(final bool) {
	if f.answered {
		return
	}
	if !f.allowed() {
		f.withhold()
		return
	}
	f.bytes, f.unused, f.urgent, f.rows, f.of, f.brokers = 0, 0, false, f.rows[:0], f.of[:0], nil
	img := f.call.Conn.Images.Load()
	if f.full {
		f.reserveRows(len(f.set.items))
		for _, it := range f.set.order {
			f.look(it, img)
		}
	} else {
		f.reserveRows(min(len(f.set.due), sessionRowsReserved))
		f.walkDue(img)
	}
	if final || f.urgent || f.bytes+f.unused >= min(f.minBytes, f.maxBytes) {
		f.respond()
		return
	}
	f.park()
}

func (f *fetch) reserveRows(n int) {
	f.rows = slices.Grow(f.rows, n)
	f.of = slices.Grow(f.of, n)
}

// retrySoon makes one attempt after the events that the connection has already received. A flush or a follower's
// progress wakes many partitions at once, and a response with only the first would cost the client another request.
func (f *fetch) retrySoon() {
	if f.retrying {
		return
	}
	f.retrying = true
	f.call.Conn.Host.Post(func() {
		f.retrying = false
		f.attempt(false)
	})
}

// allowed takes the room that there is in the quota of the client; false if there is none for a while, and the connection pauses.
func (f *fetch) allowed() bool {
	c := f.call
	f.maxBytes = f.wants
	of, ok := c.Conn.limit(protocol.QuotaFetch, c.Client)
	if !ok {
		return true
	}
	room, wait := c.Conn.Usage.Room(protocol.QuotaFetch, of, c.Conn.Clock.Mono())
	c.Conn.pauseFor(protocol.QuotaFetch, c.Client, wait)
	f.maxBytes = int(min(float64(f.wants), room))
	return wait == 0
}

// withhold answers with nothing, not even a session. Clients know it by its throttle time (KIP-219).
func (f *fetch) withhold() {
	c := f.call.Conn
	f.unpark()
	f.answered = true
	if f.set.id == 0 {
		c.release(f.set)
	}
	c.Host.Answer(f.call, &fetchResponse{conn: c, version: f.call.Version, sessionID: f.sessionID, withheld: true})
}

// walkDue looks at the items of a session that are due. Those there was no room for stay at the front; those with a row are left out
// of the list until the answer or the parking puts them back.
func (f *fetch) walkDue(img *image.Image) {
	set := f.set
	due := set.due
	set.due = set.spare[:0]
	for i, it := range due {
		if it.gone {
			continue
		}
		if f.bytes > 0 && f.bytes >= f.maxBytes {
			set.due = append(set.due, due[i:]...)
			break
		}
		switch f.look(it, img) {
		case fetchedSkipped:
			f.unlook()
			set.due = append(set.due, it)
		case fetchedNothing:
			got, row := f.of[len(f.of)-1], f.rows[len(f.rows)-1]
			f.call.Conn.arm(it, got.handle, got.bound, f.call.Arrived+sessionWait)
			if row.highWatermark == it.sentHigh && row.start == it.sentStart && !it.armed.IsZero() {
				f.unlook()
				it.due = false
			}
		}
	}
	clear(due)
	set.spare = due[:0]
}

// unlook takes the last row back.
func (f *fetch) unlook() { f.rows, f.of = f.rows[:len(f.rows)-1], f.of[:len(f.of)-1] }

// look reads one item into a row.
func (f *fetch) look(it *fetchItem, img *image.Image) outcome {
	if it.gone {
		return fetchedSkipped
	}
	got := fetched{item: it}
	row := f.read(it, img, &got)
	row.fetchTopicPartition = it.fetchTopicPartition
	f.rows, f.of = append(f.rows, row), append(f.of, got)
	f.urgent = f.urgent || got.outcome == fetchedFailed && !got.remote
	return got.outcome
}

// replica finds the local replica that this request may read.
func (f *fetch) replica(topic *image.Topic, number int32) (*partition.Handle, leaderHint, protocol.Code) {
	s := f.call.Conn.Server
	handle, at, code := s.leaderOf(topic, number)
	if code == protocol.NotLeaderOrFollower && f.debugging {
		handle, code = s.replicaOf(topic, number)
	} else if code == protocol.NotLeaderOrFollower && f.rack != "" {
		handle, code = s.followerOf(topic, number)
	}
	return handle, at, code
}

// read reads one item.
func (f *fetch) read(it *fetchItem, img *image.Image, got *fetched) fetchedPart {
	topic, code := it.lookup(img)
	if denied := f.call.deniedTopic(protocol.ACLRead, topic, it.name); denied != protocol.None {
		code = denied
	}
	var at leaderHint
	if code == protocol.None {
		got.handle, at, code = f.replica(topic, it.partition)
	}
	if code != protocol.None {
		return f.failed(it, got, code, at)
	}
	view := f.view(got.handle)
	if code = view.Check(it.leaderEpoch); f.rack != "" {
		code = view.CheckReader(it.leaderEpoch)
	}
	if code != protocol.None {
		return f.failed(it, got, code, at)
	}
	row := fetchedPart{highWatermark: view.HighWatermark, lastStable: view.LastStableOffset, start: view.ShownStartOffset(), preferred: protocol.NoNode}
	if it.set.committed {
		row.aborted = []abortedTxn{}
	}
	if it.lastFetchedEpoch > view.LeaderEpoch || view.InSync && it.offset > view.LogEndOffset { // it read what was never here, or is gone
		return f.failed(it, got, view.Beyond(), at)
	}
	if diverged := divergence(it, view); diverged.known {
		row.diverging, got.outcome = diverged, fetchedFailed
		return row
	}
	if row.preferred = f.nearer(topic, it, img, view); row.preferred != protocol.NoNode {
		got.outcome = fetchedFailed
		return row
	}
	limit := min(int(it.maxBytes), f.maxBytes-f.bytes)
	if f.bytes > 0 && limit <= 0 {
		got.outcome = fetchedSkipped
		return row
	}
	remote := it.offset < view.LocalStartOffset()
	if remote {
		view = view.For(partition.RemoteReader{Name: f.call.Conn.Edge.ID(), Strict: f.bytes > 0})
	}
	span, code := view.Fetch(it.offset, max(0, limit), it.set.committed)
	if it.set.committed && span.Len > 0 && (f.bytes == 0 || span.Len <= limit) {
		if row.aborted, code = abortedIn(view, it.offset, span.NextOffset); code != protocol.None {
			span.Release()
		}
	}
	switch {
	case code == partition.Downloading:
		row.aborted, got.outcome, got.bound = []abortedTxn{}, fetchedNothing, it.offset
	case code != protocol.None:
		got.remote = code == protocol.KafkaStorageError && remote
		return f.failed(it, got, code, at)
	case span.Len == 0 && f.call.stalledOn(topic, it.partition):
		return f.failed(it, got, protocol.NotLeaderOrFollower, leaderHint{})
	case span.Len == 0:
		got.outcome, got.bound = fetchedNothing, it.offset
	case f.bytes > 0 && span.Len > limit:
		span.Release()
		got.outcome = fetchedSkipped
		f.unused += limit
	default:
		got.outcome, got.bound, got.records = fetchedData, view.Bound(it.set.committed), span.NextOffset-it.offset
		row.records = wire.Range{File: span.File(), Pos: span.Pos, Len: span.Len, Pin: span}
		if !span.Bare {
			f.urgent = f.urgent || remote
			f.call.progressOn(topic, it.partition)
			f.count(span.Len, limit, span.NextOffset < got.bound)
		}
	}
	return row
}

func (f *fetch) view(h *partition.Handle) *partition.View {
	if f.debugging {
		return debuggingView(h.View())
	}
	return h.View()
}

// count notes the bytes of a row, which had room for limit; more says that its partition has records behind them.
func (f *fetch) count(bytes, limit int, more bool) {
	f.bytes += bytes
	if more {
		f.unused += max(0, limit-bytes)
	}
}

// nearer is a replica in the reader's rack that it had better read from; NoNode if this one will do.
func (f *fetch) nearer(t *image.Topic, it *fetchItem, img *image.Image, view *partition.View) protocol.NodeID {
	if f.debugging {
		return protocol.NoNode
	}
	c := f.call.Conn
	if f.rack == "" || !view.Leader || !c.Settings().RackAware || it.offset < max(view.LogStartOffset, view.CommonStart) || it.offset > view.HighWatermark {
		return protocol.NoNode
	}
	if p, ok := t.Partition(it.partition); ok {
		if id := img.Nearest(p, it.partition, f.rack, c.NodeID); !c.hidden(c.Peer, img, id) {
			return id
		}
	}
	return protocol.NoNode
}

// abortedIn are the aborted transactions with records in [from, upTo), by first offset. Clients begin to skip a producer's records at
// that offset and end at its next marker, so one that is missing would show what was never committed. Source:
// UnifiedLog.addAbortedTransactions.
func abortedIn(view *partition.View, from, upTo int64) ([]abortedTxn, protocol.Code) {
	out := []abortedTxn{}
	found, code := view.Aborted(from, upTo)
	for _, t := range found {
		out = append(out, abortedTxn{protocol.ProducerID(t.ProducerID), t.FirstOffset})
	}
	slices.SortFunc(out, func(a, b abortedTxn) int { return cmp.Compare(a.first, b.first) })
	return out, code
}

// failed is the row of an item that cannot be read.
func (f *fetch) failed(it *fetchItem, got *fetched, code protocol.Code, at leaderHint) fetchedPart {
	if code == protocol.KafkaStorageError && f.call.Version < 6 {
		code = protocol.NotLeaderOrFollower
	}
	got.outcome = fetchedFailed
	row := failedPart(it.fetchTopicPartition, code)
	if code != protocol.UnknownTopicOrPartition && code != protocol.UnknownTopicID { // null where there is a log, as in Kafka
		row.aborted = nil
	}
	moved := code == protocol.NotLeaderOrFollower || code == protocol.FencedLeaderEpoch
	if moved && at.known && f.call.Version >= fetchFlexible {
		row.leader = at
		if f.call.Version >= 16 {
			f.brokers = f.call.Conn.addBroker(f.call.Conn.Peer, f.brokers, at.node)
		}
	}
	return row
}

// divergence compares where the reader's last epoch ends here with where the reader is. Source: Partition.readRecords.
func divergence(it *fetchItem, view *partition.View) divergingEpoch {
	if it.lastFetchedEpoch < 0 {
		return divergingEpoch{}
	}
	epoch, end := view.EpochEnd(it.lastFetchedEpoch)
	if end < 0 || epoch >= it.lastFetchedEpoch && end >= it.offset {
		return divergingEpoch{}
	}
	return divergingEpoch{true, epoch, end}
}

// park lets go of what was read, and waits for any of the items to have news.
func (f *fetch) park() {
	c := f.call.Conn
	until := f.deadline
	if f.opens || !f.full {
		until = f.call.Arrived + sessionWait
	}
	poll := false
	for i := range f.of {
		f.rows[i].records.Release()
		f.rows[i].records = wire.Range{}
		got := &f.of[i]
		if got.outcome == fetchedData {
			got.item.vain = 0
		}
		if got.outcome == fetchedNothing || got.outcome == fetchedData {
			c.arm(got.item, got.handle, got.bound, until)
			poll = poll || got.item.armed.IsZero()
		}
		if !f.full {
			f.set.due = append(f.set.due, got.item)
		}
	}
	if f.set.parked == nil {
		f.set.parked = f
		c.Metrics.FetchesParked.Add(1)
		f.timer = c.Host.After(f.deadline-c.Clock.Mono(), func() { f.attempt(true) })
	}
	if poll && !f.polling {
		f.polling = true
		c.Host.After(pollInterval, func() {
			f.polling = false
			for i := range f.of { // once more
				f.of[i].item.vain = min(f.of[i].item.vain, vainMax-1)
			}
			f.attempt(false)
		})
	}
}

// unpark ends waiting.
func (f *fetch) unpark() {
	if f.set.parked == f {
		f.set.parked = nil
		f.timer.Stop()
		f.call.Conn.Metrics.FetchesParked.Add(-1)
	}
}

// respond answers with the rows.
func (f *fetch) respond() {
	c, set := f.call.Conn, f.set
	f.unpark()
	f.answered = true
	if f.opens && len(set.items) > 0 && c.keeps(set) {
		c.fetches.open(c, set, f.call.Client)
		f.sessionID = set.id
	}
	if set.id != 0 {
		f.settle()
	} else {
		c.release(set)
	}
	for i := range f.rows {
		c.Metrics.failed(keyFetch, int16(f.rows[i].code))
		f.call.coded(f.rows[i].code)
		f.call.trace.coded(f.rows[i].code)
		if t := f.of[i].item.topic; t != nil {
			f.call.refused(f.rows[i].code, protocol.ACLTopic, t.Name, "")
		}
		if got := &f.of[i]; got.outcome == fetchedData {
			got.handle.Traffic().Fetched(got.records, int64(f.rows[i].records.Len))
		}
	}
	f.noteDelivery()
	c.Metrics.FetchedBytes.Add(int64(f.bytes))
	c.use(protocol.QuotaFetch, f.call.Client, float64(f.bytes))
	c.Host.Answer(f.call, &fetchResponse{conn: c, version: f.call.Version, sessionID: f.sessionID, parts: f.rows, brokers: f.brokers})
}

// settle notes what the client of a session knows with this answer, and what there is still to tell it: due is what there was no room
// for, then what was answered, so that every partition gets its turn.
func (f *fetch) settle() {
	set := f.set
	if f.full {
		set.due = set.due[:0]
		for i := range f.of {
			if f.of[i].outcome == fetchedSkipped {
				set.due = append(set.due, f.of[i].item)
			}
		}
	}
	for i := range f.of {
		got, row := &f.of[i], &f.rows[i]
		it := got.item
		it.sentHigh, it.sentStart = row.highWatermark, row.start
		if got.outcome == fetchedNothing {
			f.call.Conn.arm(it, got.handle, got.bound, f.call.Arrived+sessionWait)
			it.due = it.armed.IsZero()
		}
		if it.due && got.outcome != fetchedSkipped {
			set.due = append(set.due, it)
		}
	}
}

// deliver implements task: what a fetch waits for goes through Conn.Woken.
func (f *fetch) deliver(int, any) {}

// expire answers a request whose timer was lost.
func (f *fetch) expire(now time.Duration) {
	if now >= f.deadline+fetchGrace {
		f.attempt(true)
	}
}

func (f *fetch) abandon() {
	f.answered = true
	f.unpark()
	if f.set.id == 0 {
		f.call.Conn.release(f.set)
	}
}

// Encode implements Response.
func (f *fetchResponse) Encode(o *wire.Out) {
	throttle := f.conn.throttle()
	if f.withheld { // how the client knows that nothing is missing
		throttle = max(1, throttle)
	}
	f.appendTo(o, throttle)
}

// fetchRowBytes is about the size of a fetchedPart.
const fetchRowBytes = 200

// RowBytes implements Rows.
func (f *fetchResponse) RowBytes() int { return cap(f.parts) * fetchRowBytes }

// Discard implements Response.
func (f *fetchResponse) Discard() { f.discard() }
