package cluster

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/cespare/xxhash/v2"

	"github.com/troupe-broker/troupe/actors"
	"github.com/troupe-broker/troupe/actors/env"
	"github.com/troupe-broker/troupe/actors/invariant"
	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/cluster/audit"
	"github.com/troupe-broker/troupe/cluster/config"
	"github.com/troupe-broker/troupe/cluster/controller"
	"github.com/troupe-broker/troupe/cluster/image"
	"github.com/troupe-broker/troupe/cluster/placement"
	"github.com/troupe-broker/troupe/cluster/quota"
	"github.com/troupe-broker/troupe/cluster/raft"
	"github.com/troupe-broker/troupe/partition/storage"
)

const (
	// commandsMax bounds the commands that wait to be decided; one more is refused.
	commandsMax = 10_000
	// metadataDir is the directory of the metadata log in its log directory. Kafka's name.
	metadataDir = "__cluster_metadata-0"
	// metadataThreads has room for a flush, a snapshot and the work on the reserve.
	metadataThreads = 4
)

// ErrClusterID is in the error of a node whose metadata log and meta.properties name different clusters.
var ErrClusterID = errors.New("the directories come from different clusters; restore the correct ones")

// ErrOldLevel is in the error of a node that meets an earlier release in a cluster that only that release can run.
var ErrOldLevel = fmt.Errorf("the cluster is below feature level %d", image.LevelOldest)

// Config of a node's controller.
type Config struct {
	Node protocol.NodeID
	// ClusterID names the cluster if it is founded here; else it must be that of the log.
	ClusterID string
	// Incarnation of this process, chosen at random at its start.
	Incarnation [16]byte
	// Directory is the directory.id of the one that holds the metadata log; see MemberID.
	Directory string
	Listeners []protocol.Listener // what other brokers and clients are told
	Peer      string              // host:port where other nodes reach this one; empty: nowhere
	Rack      string
	Static    []protocol.ConfigEntry // settings of this broker, sorted (config.Sort) and checked (config.NewBroker)
	// Clean says that what the logs held they still hold; see protocol.Registration.
	Clean bool
	Build string // the release this node runs, for people
	Level int16  // the newest level of a cluster that it supports (image.SupportedLevel)
	// Upgrading says that the stored metadata was below image.LevelOldest at the start.
	Upgrading bool

	// Join says that the cluster was there before this node's metadata log: it gets the log from the others.
	Join bool
	// Peers are the links to other nodes; nil: there are no others.
	Peers Peers

	FS     env.FS // the log directory that holds the metadata log
	Files  *storage.Files
	Host   actors.PID // the partition host of this node
	Images *Images
	// Ready is called once, on the controller's turn, when an image is published, everything in it is hosted, and the cluster has let this broker in.
	// In a new cluster it also waits for the expected nodes.
	Ready func()
	// Audit takes what changed for good by a command that came to this node; nil: there is no trail.
	Audit audit.Sink
	// Failed is called once if the controller cannot go on: its storage failed, or belongs to another cluster. The node must end. It
	// must not block.
	Failed func(error)

	// ShutDownBy is that of protocol.Registration.
	ShutDownBy [16]byte
	// Replicas takes protocol.DescribeReplicaLogs for this node. Zero: logs are not compared before elections.
	Replicas actors.PID
	// Former and Empty are those of protocol.Registration.
	Former []uint64
	Empty  bool
	// Reports returns the latest gossiped load of each broker, this one included. It is called on any thread and does
	// not block. Nil: no load is known.
	Reports func() map[protocol.NodeID]placement.Report
	// Restore is what the cluster begins with if this node founds it; nil: it begins empty.
	Restore *protocol.Restore
	// RestoredRecords reads this node's copy of the catalog of tiered storage, and does not block. It may be nil.
	RestoredRecords func(topic protocol.TopicID, partitions int32) protocol.RestoredRecords
}

// NewController describes the controller actor of a node.
func NewController(cfg Config) actors.Spec {
	return actors.Spec{Name: "controller", New: func() actors.Actor { return newController(cfg) }}
}

func newController(cfg Config) *Controller {
	if cfg.Peers == nil {
		cfg.Peers = alone{}
	}
	settings, err := config.NewBroker(config.Values{Static: cfg.Static})
	invariant.Check(err == nil, "unchecked settings: %v", err)
	return &Controller{cfg: cfg, settings: settings, tick: settings.ElectionTimeout / raft.ElectionTicks, gone: map[protocol.NodeID]bool{}, successors: successors{lost: map[protocol.NodeID]actors.TimerID{}}}
}

// Controller is the actor: this node's member of raft, with what is made of the metadata log on every node (broker) and on the one that
// leads (decider).
type Controller struct {
	cfg      Config
	settings *config.Broker  // static ones
	tick     time.Duration   // of raft's clock
	ctx      *actors.Context // nil before the start
	member   *raft.Member    // nil while the log is being recovered
	failure  error

	broker    *broker
	registrar *registrar
	surveyor  *surveyor
	seen      seenWriter
	decider   *decider                 // nil while this node does not lead
	leader    uint64                   // member that does, as raft says; 0 is nobody
	former    uint64                   // the last that did
	gone      map[protocol.NodeID]bool // nodes whose process is no more, as the links say
	leaving   *leaving                 // the node is about to stop

	// contacts has the monotonic time of each quorum member's last message. Raft counts ticks, which run late when the
	// node is short of CPU.
	contacts map[uint64]time.Duration

	diagnosis  diagnosed
	suspension suspension
	threads    actors.Threads // of the metadata log, so that other blocked work does not hold it up

	lease      lease
	unheard    time.Duration // how long the node has been out of touch with the controller
	foundAt    *int64        // the metadata offset with which the node last became current; nil while it is not
	synced     syncPoint     // waits to be in force
	successors successors
	quorumLost bool             // as the partition host was told
	number     uint64           // of the last proposal of deciders that resigned
	waiting    []actors.Command // to be decided here, or until it is known who decides
}

// opened is the result of recovering the metadata log.
type opened struct {
	member *raft.Member
	found  raft.Recovered
	seen   protocol.MetadataSeen
	err    error
}

// ticked is raft's clock.
type ticked struct{}

// beat is the timer of heartbeats.
type beat struct{}

// registerAgain is that of a broker that asked the wrong node.
type registerAgain struct{}

// Receive handles one message.
func (c *Controller) Receive(ctx *actors.Context, msg any) {
	switch m := msg.(type) {
	case actors.Started:
		c.ctx, c.broker, c.registrar = ctx, newBroker(&c.cfg, ctx), newRegistrar(&c.cfg, ctx)
		c.surveyor = newSurveyor(c)
		c.contacts = map[uint64]time.Duration{}
		c.threads = ctx.NewThreadsFor(c.cfg.FS, metadataThreads)
		c.open()
	case *opened:
		c.begin(m)
	case ticked:
		c.member.Tick()
		c.cfg.Images.metadataFlushAge.Store(int64(c.tick) * c.member.FlushTicks())
		c.checkOutdated()
		c.sync()
		if c.decider != nil {
			c.decider.members(c.broker.image)
			c.resignIfDemoted()
		}
		ctx.After(c.tick, ticked{})
	case diagnosed:
		c.diagnosis = m
		if c.decider != nil {
			c.decider.diagnosis = m
		}
	case beat:
		c.heartbeat()
	case *protocol.MemberMessage:
		c.step(m)
	case *LinkChanged:
		c.linkChanged(m)
		c.checkQuorumLoss()
	case *Leave:
		c.leave(m)
	case leaveOver:
		c.endLeave(m)
	case *AwaitSuccessors:
		c.awaitSuccessors(m)
	case awaited:
		c.found(m.node)
	case *protocol.BrokerHeartbeat:
		if d := c.decider; d != nil && d.sessions.heartbeat(ctx.Mono(), m) {
			d.settled = false // others may have kept a place for want of this one
		}
	case *protocol.BrokerRegistered:
		if err := c.registrar.answered(m); err != nil {
			c.Fail(err)
			return
		}
		if again := c.registrar.again(m); again > 0 {
			ctx.After(again, registerAgain{})
		}
	case registerAgain:
		c.registrar.beat(c.broker)
	case *protocol.PartitionsHosted:
		c.broker.hosted(m)
	case *protocol.ReplicaLogsDescribed:
		c.surveyor.described(m)
	case surveyDue:
	case seenWritten:
		c.seen.done(ctx, m)
	case *plan:
		m.done = true
	case late:
		m.late = true
	case actors.RequestTimedOut:
		c.timedOut(m)
	case *protocol.DescribeQuorum:
		c.describeQuorum(m)
	case actors.Command:
		c.take(m)
	case actors.Stopping:
		c.stop()
	default:
		if c.member != nil {
			c.member.Done(msg)
		}
	}
}

// EndTurn decides what came in during the turn, and publishes what was committed.
func (c *Controller) EndTurn(*actors.Context) {
	if c.failure != nil || c.member == nil {
		return
	}
	c.followDiagnosis()
	c.registrar.stalled = c.member.Stalled() || c.suspension.active
	current := c.member.Current() && !c.member.Stalled()
	if d := c.decider; d != nil {
		rest, answered, err := d.propose(c.broker.image, c.waiting)
		if err != nil {
			c.Fail(err)
			return
		}
		c.waiting, c.broker.answers = rest, append(c.broker.answers, answered...)
		if current = d.phase == serving; d.forming(c.broker.image) {
			d.members(c.broker.image)
		}
	}
	if current && c.decider == nil && c.registrar.forked(c.broker) {
		c.Fail(errForked)
		return
	}
	done := c.broker.publish(current && c.registrar.registered(c.broker))
	c.noteInTouch(current && !c.cfg.Images.Outdated())
	if c.decider != nil {
		done = c.decider.everywhere(c.broker.image, done)
	}
	c.broker.release(done)
	if c.broker.handed != nil {
		c.seen.update(c.ctx, c.cfg.FS, c.broker.handed)
	}
	c.registrar.applied(c.broker)
	c.handedOver()
	c.succeed()
}

// noteInTouch sets Images.InTouch. A node that has been away is in touch once the metadata that it has missed is in
// force. Until then, a replaced leader would take its own producer state for the partition's, and refuse valid batches.
func (c *Controller) noteInTouch(current bool) {
	if !current {
		c.foundAt = nil
	} else if c.foundAt == nil {
		c.foundAt = new(c.broker.image.MetadataOffset)
	}
	published := c.broker.published
	c.cfg.Images.inTouch.Store(current && (published == nil || published.MetadataOffset >= *c.foundAt))
}

// syncPoint is a request of Images.RequestSync, and the metadata offset that fulfils it.
type syncPoint struct {
	request uint64
	offset  int64
}

// sync sets Images.Synced. It runs at every tick.
func (c *Controller) sync() {
	request := c.member.Sync(c.cfg.Images.syncRequested.Load())
	if published := c.broker.published; published != nil && published.MetadataOffset >= c.synced.offset {
		c.cfg.Images.synced.Store(c.synced.request)
		c.synced = syncPoint{request, c.broker.image.MetadataOffset}
	}
}

// heartbeat does what is due in every broker.heartbeat.interval.ms.
func (c *Controller) heartbeat() {
	c.resign()
	c.registrar.beat(c.broker)
	interval := c.settings.Duration("broker.heartbeat.interval.ms")
	if err := c.registrar.displaced(c.broker, interval); err != nil {
		c.Fail(err)
		return
	}
	c.checkIsolation(interval)
	c.renewLease(interval)
	c.checkQuorumLoss()
	c.ctx.After(interval, beat{})
}

func (c *Controller) timedOut(m actors.RequestTimedOut) {
	if c.surveyor.ended(m.ID) {
		return
	}
	if m.ID == c.registrar.asking {
		c.registrar.timedOut()
		return
	}
	c.Fail(fmt.Errorf("the partition host did not apply a metadata change within %v", hostingMax))
}

// linkChanged heeds what the links say: where raft has to look again, and which processes are no more.
func (c *Controller) linkChanged(m *LinkChanged) {
	if m.Earlier && c.cfg.Upgrading && c.broker.image.Level() < image.LevelOldest {
		c.Fail(fmt.Errorf("%w, and node %d runs an earlier release", ErrOldLevel, m.Node))
		return
	}
	if c.registrar.linked(m); m.Up {
		delete(c.gone, m.Node)
		c.found(m.Node)
		c.registrar.beat(c.broker)
		return
	}
	c.lost(m.Node)
	if m.Gone {
		c.gone[m.Node] = true
		if c.leaving != nil {
			c.leaving.looked = nil // there may be nobody left
		}
	}
	if c.member == nil || m.Member == 0 {
		return
	}
	c.member.Unreachable(m.Member)
	if m.Gone {
		c.member.LeaderGone(m.Member)
	}
}

func (c *Controller) open() {
	id := MemberID(c.cfg.Directory)
	cfg := raft.Config{
		ID: id, Former: formerID(c.cfg.Node), Voters: []uint64{id}, Join: c.cfg.Join, Incarnation: c.cfg.Incarnation, FS: c.cfg.FS, Files: c.cfg.Files, Dir: metadataDir,
		SnapshotBytes: c.settings.MetadataSnapshotBytes, Logger: c.ctx.Logger().With("actor", "controller"),
		Reserve: true,
	}
	c.ctx.Offload(func() any {
		seen, err := readSeen(cfg.FS, cfg.Logger)
		if err != nil {
			return &opened{err: err}
		}
		member, found, err := raft.Open(cfg, c)
		return &opened{member, found, seen, err}
	})
}

// MemberID is who the node with this metadata directory is to raft, where 0 is nobody. It goes with the directory, not with the node: whoever comes
// under the same node id with another directory does not know what that member had promised.
func MemberID(directory string) uint64 { return max(1, xxhash.Sum64String(directory)>>1) }

// formerID is the member id that a node had before.
func formerID(n protocol.NodeID) uint64 { return uint64(n) + 1 }

func (c *Controller) begin(o *opened) {
	if o.err != nil {
		c.Fail(o.err)
		return
	}
	c.member, c.registrar.registration.Seen, c.registrar.opened = o.member, o.seen, true
	if len(o.found.Snapshot) > 0 {
		c.Restore(o.found.Index, o.found.Snapshot)
	}
	if o.found.Log.TruncatedBytes > 0 {
		c.ctx.Logger().Warn("truncated an incomplete write at the end of the metadata log", "bytes", o.found.Log.TruncatedBytes, "reason", o.found.Log.Reason)
	}
	c.member.Begin()
	c.ctx.After(c.tick, ticked{})
	if c.cfg.Peers != (alone{}) {
		c.ctx.Send(c.ctx.Self(), beat{})
	}
}

// step gives a message of another member to raft. One that raft does not take is as good as lost.
func (c *Controller) step(m *protocol.MemberMessage) {
	if c.member == nil {
		return
	}
	if err := c.member.Step(m.Message); err != nil {
		c.ctx.Logger().Debug("ignoring a message from another quorum member", "error", err)
	}
	c.recordContact()
}

// take queues a command, unless another node decides.
func (c *Controller) take(m actors.Command) {
	switch {
	case c.failure != nil:
		refuse(c.ctx, m, actors.RefusedStopped)
	case c.leader != 0 && c.decider == nil, c.blank(m):
		c.redirect(m)
	case len(c.waiting) >= commandsMax:
		refuse(c.ctx, m, actors.RefusedOverload)
	default:
		c.waiting = append(c.waiting, m)
	}
}

// blank reports a broker that wants to register with one that has not joined the cluster itself: two of them would wait for each other.
func (c *Controller) blank(m actors.Command) bool {
	switch m.(type) {
	case *protocol.RegisterBroker, *protocol.ReserveNodeID:
		return c.cfg.Join && c.broker.image.ClusterID == ""
	}
	return false
}

// redirect answers a command that came to a node which is not the controller, with the one that is.
func (c *Controller) redirect(m actors.Command) {
	command, ok := m.(protocol.ControllerCommand)
	n, known := c.broker.image.Node(c.broker.controller())
	if !ok || !known {
		refuse(c.ctx, m, actors.RefusedStopped)
		return
	}
	to, answer := command.FailedWith(protocol.Fault{Code: protocol.NotController, Reason: fmt.Sprintf("The controller is node %d.", n.ID)})
	if r, ok := answer.(*protocol.BrokerRegistered); ok {
		r.Controller, r.Peer = n.ID, n.Peer
	}
	c.ctx.Send(to, answer)
}

// Lead implements raft.Effects. It proposes nothing: raft is in the middle of its own turn.
func (c *Controller) Lead(leader, term uint64) {
	if c.leader != 0 {
		c.former = c.leader
	}
	c.leader = leader
	if d := c.decider; d != nil {
		d.resign()
		c.broker.release(d.held)
		c.number, c.decider = d.number, nil
	}
	c.broker.ledBy(leader)
	c.registrar.beat(c.broker)
	switch leader {
	case 0:
	case MemberID(c.cfg.Directory):
		c.decider = &decider{
			surveyor:  c.surveyor,
			diagnosis: c.diagnosis,
			election:  c.election(term),
			balancer:  balancer{machine: placement.NewBalancer()},
			voters:    int(c.settings.Int("controller.quorum.size")),
			mutations: quota.NewMutations(c.settings.QuotaWindow("controller.quota")),
			cfg:       &c.cfg, ctx: c.ctx, member: c.member, number: c.number, sessions: newSessions(c), self: c.registrar.registration,
			upkeep: upkeep{balanceEvery: time.Duration(c.settings.Int("leader.imbalance.check.interval.seconds")) * time.Second},
		}
	default:
		for _, m := range c.waiting {
			c.redirect(m)
		}
		c.waiting = nil
	}
}

// election describes how this node became the leader of a term.
func (c *Controller) election(term uint64) controller.Election {
	e := controller.Election{ID: c.ctx.Rand() | 1, RaftTerm: term}
	e.PreviousTerm, e.Unanimous, e.Observers = c.member.Elected()
	return e
}

// Commit implements raft.Effects: an entry is decided for good.
func (c *Controller) Commit(index, _ uint64, data []byte) {
	if c.failure != nil {
		return
	}
	// The entry may be of another history than the image.
	if c.decider == nil && (c.registrar.forkedSince != 0 || c.registrar.forked(c.broker)) {
		c.Fail(errForked)
		return
	}
	if len(data) < entryHead {
		c.Fail(fmt.Errorf("%w: entry %d of the metadata log has %d bytes", storage.ErrCorrupt, index, len(data)))
		return
	}
	records, err := controller.DecodeRecords(data[entryHead:])
	if err != nil {
		c.Fail(fmt.Errorf("entry %d of the metadata log: %w", index, err))
		return
	}
	var answers []answer
	if c.decider != nil {
		answers = c.decider.committed(data)
	}
	if err := c.broker.commit(index, records, answers); err != nil {
		c.Fail(err)
	}
}

// Restore implements raft.Effects.
func (c *Controller) Restore(index uint64, data []byte) {
	records, err := controller.DecodeRecords(data)
	if err != nil {
		c.Fail(fmt.Errorf("snapshot of the metadata at %d: %w", index, err))
		return
	}
	if err := c.broker.restore(index, records); err != nil {
		c.Fail(err)
	}
	c.registrar.forkedSince = 0
}

// Snapshot implements raft.Effects.
func (c *Controller) Snapshot() []byte {
	data, err := encode(c.broker.image)
	if err != nil {
		c.Fail(fmt.Errorf("encoding a metadata snapshot: %w", err))
	}
	return data
}

// encode is the state of raft's group: the records that rebuild an image.
func encode(img *image.Image) ([]byte, error) {
	return controller.AppendRecords(nil, slices.Collect(img.Records))
}

// Found begins the metadata log in files, where there is none, with an image: what the one node of a cluster finds that starts with this directory.id. Blocks.
func Found(files env.FS, directory string, img *image.Image) error {
	state, err := encode(img)
	if err != nil {
		return err
	}
	return raft.Found(files, metadataDir, MemberID(directory), uint64(img.MetadataOffset), state)
}

// Send implements raft.Effects.
func (c *Controller) Send(member uint64, message []byte) { c.cfg.Peers.Send(member, message) }

// Offload implements raft.Effects.
func (c *Controller) Offload(work func() any) { c.ctx.OffloadTo(c.threads, work) }

// refuseAll answers everything that waits, wherever it is on its way. It only sends.
func (c *Controller) refuseAll() {
	c.broker.stop()
	if c.decider != nil {
		c.decider.resign()
		c.broker.release(c.decider.held)
	}
	for _, m := range c.waiting {
		refuse(c.ctx, m, actors.RefusedStopped)
	}
	if c.leaving != nil {
		c.left(c.leaving.by)
	}
	c.succeeded()
	c.decider, c.waiting = nil, nil
}

// Fail implements raft.Effects: the node cannot go on without its metadata log.
func (c *Controller) Fail(err error) {
	if c.failure != nil {
		return
	}
	c.failure = err
	c.ctx.Logger().Error("fatal controller error", "error", err)
	if c.cfg.Failed != nil {
		c.cfg.Failed(err)
	}
	c.ctx.StopSelf()
}

// stop answers everything that waits and closes the log.
func (c *Controller) stop() {
	c.refuseAll()
	if c.member == nil {
		return
	}
	member, clean, logger := c.member, c.failure == nil, c.ctx.Logger()
	c.ctx.Offload(func() any { // System.Shutdown waits for it
		if err := member.Close(clean); err != nil {
			logger.Error("cannot close the metadata log", "error", err)
		}
		return nil
	})
}

// Failed implements actors.FailureHandler: a panic ends the node like a failed disk does.
func (c *Controller) Failed(_ *actors.Context, cause error) {
	c.refuseAll()
	if c.failure == nil && c.cfg.Failed != nil {
		c.failure = cause
		c.cfg.Failed(cause)
	}
}
