package group

import (
	"maps"
	"slices"
	"strconv"
	"time"

	"github.com/troupe-broker/troupe/actors"
	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/cluster/image"
	"github.com/troupe-broker/troupe/group/internal/step"
	"github.com/troupe-broker/troupe/group/offsets"
)

const (
	// loadsMax bounds the shards that load beside each other: as many as keep a small machine busy.
	loadsMax = 4
	// ensuresMax bounds those who wait for a coordinator; beyond it CoordinatorNotAvailable.
	ensuresMax = 10_000
	// awaitMax is how long the node that coordinates may take to say that it is ready. Then it is named all the same: it may be halted, and whoever asks has
	// other business on the connection.
	awaitMax = 2 * time.Second
	// createWait is how long the controller may take to make an internal topic.
	createWait = 10 * time.Second
	// respawnWait is how long a shard that failed stays away, the first time; five times longer at each further one, up to respawnWaitMax.
	respawnWait    = 500 * time.Millisecond
	respawnWaitMax = time.Minute
)

// Host spawns a shard for every partition of an internal topic that this node leads, and keeps the Directory.
type Host struct {
	place   *place
	topics  [kinds]topicShards
	spawned int // ever, for names

	topology int64 // offset of the topics that the groups know of

	loading int          // shards
	wanting []actors.PID // in the order they asked
	shares  actors.PID   // zero until a client of a share group comes
	ensures []*ensure
	passed  map[uint64]*ensure // on to the node that coordinates, by request

	measuring int // lags, for other nodes
	evictor   evictor
}

// topicShards are the shards of one internal topic.
type topicShards struct {
	id       protocol.TopicID // of the topic that the shards are of
	shards   []*hostedShard   // by partition
	creating bool
}

// hostedShard is one partition of an internal topic, as long as this node leads it in one and the same leader epoch.
type hostedShard struct {
	epoch  protocol.LeaderEpoch
	pid    actors.PID // zero: none
	loaded bool
	loads  bool // takes one of loadsMax
	fails  int  // in a row
	rests  bool // it failed, and stays away for a while
}

// respawn is the end of a failed shard's rest.
type respawn struct{ at *hostedShard }

// NewHost describes the supervisor of a node's coordinators.
func NewHost(c Config) actors.Spec {
	return actors.Spec{Name: "coordinators", New: func() actors.Actor { return &Host{place: &place{Config: c}, passed: map[uint64]*ensure{}} }}
}

// ImageChanged is the message that tells the host of a new image: to be sent from cluster.Images.OnChange.
func ImageChanged(delta image.Delta) any { return &imageChanged{delta: delta} }

// Receive implements actors.Actor.
func (h *Host) Receive(ctx *actors.Context, msg any) {
	switch m := msg.(type) {
	case actors.Started:
		h.place.host = ctx.Self()
		h.place.Directory.host.Store(h.place)
	case *imageChanged:
		h.follow(ctx)
		h.deleted(ctx, m.delta)
		if len(m.delta.GroupConfigs) > 0 {
			h.tellShards(ctx, groups, &settingsChanged{groups: m.delta.GroupConfigs})
		}
	case *ensure:
		h.ensure(ctx, m)
	case *protocol.AwaitCoordinator:
		k := groups
		if m.Transactional {
			k = transactions
		}
		h.ensure(ctx, &ensure{Head: m.Head, kind: k, id: m.Key, wait: m.Wait, remote: true})
	case *protocol.CoordinatorReady:
		h.awaited(ctx, m.ID, m.Node)
	case *protocol.MeasureLags:
		h.measure(ctx, m)
	case *measured:
		h.measuring--
		ctx.Send(m.ReplyTo, &protocol.LagsMeasured{Answer: protocol.Answer{ID: m.ID}, Lags: m.lags})
	case *crowded, evictionDue:
		h.evictionRound(ctx)
	case *censusTaken:
		h.censusTaken(ctx, m)
	case *evictionsChosen:
		h.evictionsChosen(ctx, m)
	case *protocol.TopicsCreated:
		h.created(ctx, m)
	case actors.RequestTimedOut:
		if !h.awaited(ctx, m.ID, protocol.NoNode) {
			h.notCreated(ctx)
		}
	case *loadWanted:
		h.wanting = append(h.wanting, m.from)
		h.permit(ctx)
	case *shardReady:
		h.ready(ctx, m)
	case respawn:
		m.at.rests = false
		h.follow(ctx)
	case *protocol.ShareFetch, *protocol.EndShareSession, *protocol.ReserveShareMember:
		h.share(ctx, m)
	case step.Command:
		h.forward(ctx, m)
	case actors.Terminated:
		h.terminated(ctx, m)
	case actors.Stopping:
		for _, e := range h.ensures {
			ctx.Send(e.Refused(actors.RefusedStopped))
		}
		for _, id := range slices.Sorted(maps.Keys(h.passed)) {
			ctx.Send(h.passed[id].Refused(actors.RefusedStopped))
		}
	}
}

// follow makes the shards those of the image in force.
func (h *Host) follow(ctx *actors.Context) {
	img := h.place.Images.Load()
	for k := range kinds {
		t, _ := img.Topic(k.topic())
		h.followTopic(ctx, k, t)
	}
	h.answer(ctx)
	if img.TopologyOffset != h.topology {
		h.topology = img.TopologyOffset
		h.tellShards(ctx, groups, &topicsChanged{})
	}
}

// followTopic makes the shards those of a topic; nil if there is none. A shard is that of one leadership: the next one, also if it is this
// node's again, begins with the log as it is then.
func (h *Host) followTopic(ctx *actors.Context, k kind, t *image.Topic) {
	s := &h.topics[k]
	if t == nil || t.ID != s.id {
		for _, at := range s.shards {
			h.stop(ctx, at)
		}
		s.shards = nil
	}
	if t != nil {
		s.id = t.ID
		for len(s.shards) < int(t.NumPartitions()) {
			s.shards = append(s.shards, &hostedShard{})
		}
		for number, p := range t.EachPartition {
			at := s.shards[number]
			if p.Leader != h.place.Node || p.LeaderEpoch != at.epoch {
				h.stop(ctx, at)
			}
			if p.Leader == h.place.Node && at.pid.IsZero() && !at.rests {
				at.epoch = p.LeaderEpoch
				h.spawn(ctx, k, protocol.TopicPartition{Topic: t.ID, Partition: number}, t.NumPartitions(), at)
			}
		}
	}
	h.publish(k)
}

func (h *Host) spawn(ctx *actors.Context, k kind, tp protocol.TopicPartition, of int32, at *hostedShard) {
	h.spawned++
	s := newShard(h.place, k, tp, of, at.epoch)
	name := k.topic() + "-" + strconv.Itoa(int(tp.Partition)) + "." + strconv.Itoa(h.spawned)
	label := &actors.Label{Kind: actors.KindCoordinator, Name: k.topic(), Partition: tp.Partition}
	at.pid, at.loaded = ctx.Spawn(actors.Spec{Name: name, Label: label, New: func() actors.Actor { return s }}), false
}

// stop ends a shard, whatever became of its log, and forgets how it fared.
func (h *Host) stop(ctx *actors.Context, at *hostedShard) {
	was := *at
	*at = hostedShard{}
	if !was.pid.IsZero() {
		ctx.Stop(was.pid)
		h.release(ctx, &was)
	}
}

// publish shows readers of the Directory where the shards are.
func (h *Host) publish(k kind) {
	shards := h.topics[k].shards
	pids := make([]actors.PID, len(shards))
	for i := range shards {
		pids[i] = shards[i].pid
	}
	h.place.Directory.shards[k].Store(&pids)
}

// find is the shard with the pid.
func (h *Host) find(pid actors.PID) (kind, *hostedShard) {
	for k := range kinds {
		for _, at := range h.topics[k].shards {
			if !at.pid.IsZero() && at.pid.Equal(pid) {
				return k, at
			}
		}
	}
	return kinds, nil
}

// permit lets waiting shards load.
func (h *Host) permit(ctx *actors.Context) {
	for h.loading < loadsMax && len(h.wanting) > 0 {
		pid := h.wanting[0]
		h.wanting = slices.Delete(h.wanting, 0, 1)
		if _, at := h.find(pid); at != nil && !at.loads {
			at.loads = true
			h.loading++
			ctx.Send(pid, &loadNow{})
		}
	}
}

// release takes back the turn to load.
func (h *Host) release(ctx *actors.Context, at *hostedShard) {
	if at.loads {
		at.loads = false
		h.loading--
		h.permit(ctx)
	}
}

func (h *Host) ready(ctx *actors.Context, m *shardReady) {
	if _, at := h.find(m.from); at != nil {
		if at.loaded = m.loaded; m.loaded {
			at.fails = 0
		}
		h.release(ctx, at)
		h.answer(ctx)
	}
}

// terminated buries a shard, and brings it back if this node still leads its partition.
func (h *Host) terminated(ctx *actors.Context, m actors.Terminated) {
	if m.Who.Equal(h.shares) {
		h.shares = actors.PID{}
	}
	k, at := h.find(m.Who)
	if at == nil {
		return
	}
	h.release(ctx, at)
	at.pid, at.loaded = actors.PID{}, false
	h.publish(k)
	wait := respawnWait
	for range at.fails {
		wait = min(5*wait, respawnWaitMax)
	}
	at.fails++
	at.rests = true
	ctx.Logger().Error("coordinator shard failed; reloading it", "topic", k.topic(), "in", wait, "cause", m.Cause)
	ctx.After(wait, respawn{at})
}

// forward passes on a command that comes from another node, or came before the Directory showed its shard.
func (h *Host) forward(ctx *actors.Context, m step.Command) {
	to, code := h.shardFor(m)
	if code != protocol.None {
		fail(ctx, m, code)
		return
	}
	ctx.Send(to, m)
}

// shardFor is the shard that a command is for, by the id or the partition that it names.
func (h *Host) shardFor(m step.Command) (actors.PID, protocol.Code) {
	if end, ok := m.(*protocol.EndOffsets); ok {
		return h.place.Directory.GroupShard(end.Partition)
	}
	id, k, ok := idOf(m)
	if !ok { // for a shard as a whole
		return actors.PID{}, protocol.CoordinatorLoadInProgress
	}
	shards := h.topics[k].shards
	if len(shards) == 0 {
		return actors.PID{}, protocol.CoordinatorNotAvailable
	}
	at := shards[PartitionOf(id, int32(len(shards)))]
	if at.pid.IsZero() {
		return actors.PID{}, protocol.NotCoordinator
	}
	return at.pid, protocol.None
}

// deleted tells the groups that topics are gone.
func (h *Host) deleted(ctx *actors.Context, d image.Delta) {
	if len(d.TopicsDeleted) == 0 {
		return
	}
	m := &topicsDeleted{}
	for _, t := range d.TopicsDeleted {
		m.topics = append(m.topics, offsets.Topic{Name: t.Name, ID: t.ID})
	}
	h.tellShards(ctx, groups, m)
}

// tellShards sends a message to the shards of one kind, and returns their number.
func (h *Host) tellShards(ctx *actors.Context, k kind, m any) (sent int) {
	for _, at := range h.topics[k].shards {
		if !at.pid.IsZero() {
			ctx.Send(at.pid, m)
			sent++
		}
	}
	return sent
}
