package partition

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"time"

	"github.com/tidwall/btree"

	"github.com/troupe-broker/troupe/actors"
	"github.com/troupe-broker/troupe/actors/env"
	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/partition/internal/cleaner"
	"github.com/troupe-broker/troupe/partition/internal/replication"
	"github.com/troupe-broker/troupe/partition/internal/tail"
	"github.com/troupe-broker/troupe/partition/internal/verification"
	"github.com/troupe-broker/troupe/partition/internal/view"
	"github.com/troupe-broker/troupe/partition/storage"
	"github.com/troupe-broker/troupe/partition/storage/format"
)

// HostConfig is what a partition host is made of.
type HostConfig struct {
	Node protocol.NodeID
	// Dirs are the log directories: opened, locked and known to be ours.
	Dirs  []Dir
	Table *Table
	Clock env.Clock

	// RecoveryThreads per log directory open and delete logs beside each other (num.recovery.threads.per.data.dir) as of now; nil means 2.
	RecoveryThreads func() int
	// RetentionCheck is log.retention.check.interval.ms; 0 means 5 minutes.
	RetentionCheck time.Duration
	// JournalSize is the initial size in bytes of each of the two journal files of a log directory; 0 means
	// storage.DefaultJournalSize.
	JournalSize int64
	// JournalInterval is log.journal.interval.ms; a negative one adapts to the load.
	JournalInterval time.Duration
	// IOMode is log.io.mode; empty means IOAuto.
	IOMode IOMode
	// TailBytes is log.tail.memory.bytes, the memory of all logs' tails; 0 means DefaultTailBytes.
	TailBytes int64
	// SizeScale divides the size thresholds of the write path, so that the simulator's small loads reach them. It is 0
	// in a broker.
	SizeScale int64
	// CheckpointEvery is the time between checkpoints of what changed; 0 means one minute. A start scans what came after the last.
	CheckpointEvery time.Duration
	// OpenFiles bounds the open segment files of one log directory; 0 means storage.DefaultOpenFiles.
	OpenFiles int
	// ProducerExpiry is producer.id.expiration.ms as of now, asked on any goroutine; nil means a day.
	ProducerExpiry func() time.Duration

	// Coordinator finds the shard that coordinates a transactional id, on any goroutine and without blocking, or says why there is none
	// now. Nil: the first batch of a transaction is taken without asking.
	Coordinator func(transactionalID string) (actors.PID, protocol.Code)
	// VerifyTransactions is transaction.partition.verification.enable as of now, asked on any goroutine; nil means true. Partitions of
	// transactions of version 2 are added by their leaders whatever it says.
	VerifyTransactions func() bool
	// AddPartitionsBackoff is add.partitions.to.txn.retry.backoff.ms, AddPartitionsBackoffMax add.partitions.to.txn.retry.backoff.max.ms:
	// how often, and for how long, a partition asks again while the transaction before is still ending. Backoff 0 means 20 ms.
	AddPartitionsBackoff, AddPartitionsBackoffMax time.Duration

	// InTouch reports whether this node would know if another one led what it leads, asked on any goroutine; nil means true.
	InTouch func() bool
	// LeaseEnd returns the monotonic time after which acks=1 waits for the whole ISR, because this node may have been
	// replaced. Any goroutine calls it; nil means never.
	LeaseEnd func() time.Duration
	// OnAcknowledgedLost gets the number of offsets that a former leader truncates below its last acks=1 response.
	OnAcknowledgedLost func(offsets int64)

	// Replication connects replicas here to those elsewhere.
	Replication Replication

	// Cleaner tells the settings of compaction in force, whenever the cleaner looks for work; nil means the defaults. Any goroutine.
	Cleaner func() CleanerConfig

	// FutureRate is replica.alter.log.dirs.io.max.bytes.per.second as of now, asked on any goroutine; nil means no bound.
	FutureRate func() int64

	// DiskPercent is auto.balance.disk.percent as of now, asked on any goroutine: see space.Limit. It may be nil.
	DiskPercent func() int
	// DiskInterval is the time between measurements of the log directories, if there are several; 0 means never.
	DiskInterval time.Duration
	// RelieveDisks reports whether replicas leave a full log directory for another; nil means false.
	RelieveDisks func() bool

	// AdjustLog changes the configuration of every log; nil in a broker. The simulator makes segments smaller than a topic may.
	AdjustLog func(*protocol.LogConfig)

	// OnDamage hears of a batch that a replica cannot read, and of a log that is whole again after that; as those below.
	OnDamage func(repaired bool)
	// OnInSync hears that the in-sync set of a partition that is led here has more members than before, or fewer.
	OnInSync func(more bool)
	// OnFlush, OnTails, OnOffline, OnRecovered and OnCleaned observe; each may be nil, is called in an actor's turn and must not block.
	OnFlush     func(Flush)
	OnTails     func(TailReport)
	OnOffline   func(protocol.TopicPartition, protocol.Fault)
	OnRecovered func(protocol.TopicPartition, storage.Recovered)
	OnCleaned   func(Cleaned)

	// Incarnation identifies this process in the proof of a clean shutdown.
	Incarnation [16]byte
	// Reach returns a router of another node, or zero without a link; nil: there are no other nodes.
	Reach func(node protocol.NodeID, router string) actors.PID
	// Placement describes a partition by the current metadata, on any goroutine. Without it, set-aside copies are
	// not compared.
	Placement func(protocol.TopicPartition) Placement
	// ScrubRate is log.scrub.rate, SetAsideBytes log.set.aside.bytes.
	ScrubRate, SetAsideBytes int64
	// ScrubEvery is log.scrub.interval.ms, RecoveryTimeout leader.recovery.timeout.ms.
	ScrubEvery, RecoveryTimeout time.Duration
	// FileCheckEvery is the time between checks for deleted active segments; 0 means never.
	FileCheckEvery time.Duration
	// Remote is the node's tiered storage; nil: there is no object store.
	Remote *RemoteStorage
}

// DefaultTailBytes is the default of log.tail.memory.bytes.
const DefaultTailBytes = 256 << 20

// Dir is one log directory. Name is for people, ID its directory.id.
type Dir struct {
	Name, ID string
	FS       env.FS
	// Meter shows the directory's progress. It may be nil.
	Meter *DiskMeter
}

const (
	// openChunk is how many logs one offloaded job opens, createChunk how many it creates, with one sync for all of them.
	openChunk   = 128
	createChunk = 2048
	// directoryThreads bounds place.threads.
	directoryThreads = 64
)

// hostState is where a partition stands.
type hostState uint8

const (
	opens    hostState = iota // its log is being opened, or waits for that
	serves                    // its actor runs
	offline                   // no actor, until the node restarts
	dropping                  // deleted; its actor or its files still exist
	leaves                    // clean stop: its actor is closing
	gone                      // clean stop: it has closed
)

// hosted is one partition of this node.
type hosted struct {
	tp     protocol.TopicPartition
	dir    *logDir
	lead   *protocol.HostedPartition // as last decided; nil for a directory that is only to be deleted
	config *protocol.LogConfig       // shared
	handle *Handle                   // nil until the log was opened for the first time
	log    *storage.Log              // the actor's while it runs; ours afterwards, for Delete

	state   hostState
	create  bool                  // it has no directory yet
	touched bool                  // a housekeep is due
	unclean bool                  // at a clean stop its log was not closed clean
	waiting []*request            // to be answered when the actor has seen all of lead, or is gone
	leads   int                   // sent to the actor and not acknowledged
	known   *format.Position      // for the checkpoint; nil while unknown
	start   int64                 // for the checkpoint
	hw      int64                 // likewise: what is known to be committed
	journal []format.JournalEntry // that the log has not taken yet
	lowered uint32                // for a log that is made; see storage.Options

	moved bool         // dropping: on other nodes now
	hold  storage.Hold // dropping: how its log is set aside
	again *hosted      // dropping: takes its place, as this node has a replica again

	wanted      *logDir // where it shall move; nil: nobody said
	queued      bool    // in Host.wanting
	closedClean bool    // since it was opened last, to move

	incarnation int
	restarts    int
	failedAt    time.Duration // monotonic
	repairing
	truncating
	// previous is the last view of a log that was closed for a repair, until it opens.
	previous *storage.View
	lastHole *storage.Hole // patched last
}

// request is a HostPartitions that is not answered yet.
type request struct {
	replyTo actors.PID
	id      uint64
	left    int // partitions that are not ready
	failed  []protocol.PartitionFault
}

// Host owns the partitions of a node: it opens their logs, spawns and buries their actors, keeps the Table and the checkpoint files
// of the log directories. It never blocks: whatever touches a disk is offloaded, with a bound on what runs beside each other.
type Host struct {
	config     HostConfig
	dirs       []*logDir
	partitions *btree.BTreeG[*hosted]
	former     map[protocol.TopicPartition]uint32         // what new logs of partitions that have moved away begin with, if they come back: storage.Options.Lowered
	configs    map[protocol.LogConfig]*protocol.LogConfig // one copy of each
	offset     int64                                      // metadata offset seen
	queued     []*protocol.HostPartitions                 // until the directories are scanned
	begun      bool                                       // the scan has begun: before there is metadata nothing in the directories is touched
	scanning   int                                        // directories
	drops      int                                        // actors of deleted topics that have not ended
	strays     bool                                       // were reported
	fresh      []*Handle                                  // to be put into the Table when the turn ends
	lost       []*Handle                                  // went offline in this turn, to be reported when it ends

	touchedFrom, retainedFrom protocol.TopicPartition // where the two walks go on
	leaving                   *leaving                // a clean stop is going on
	cleaner                   actors.PID              // zero when it has ended

	move    *move                // to another log directory; nil: none is under way
	wanting []*hosted            // come next; each is there once
	pace    replication.Throttle // of all moves

	forwarders int // spawned so far

	reliefPause int // measurements until full directories are relieved again

	patchRequests map[uint64]*patching // by request id
	patchJobs     actors.Offloads
	scrub         scrubbing
	prune         pruning

	reviewer  actors.PID
	reviewDue bool
	retiring  map[protocol.TopicPartition]string // the log directories of logs on their way to HoldUnassigned
}

// NewHost is the Spec of the partition host. It has one child for every partition it hosts and one flusher for every log directory.
func NewHost(config HostConfig) actors.Spec {
	orDefault(&config.RetentionCheck, 5*time.Minute)
	orDefault(&config.ScrubEvery, 24*time.Hour)
	orDefault(&config.CheckpointEvery, time.Minute)
	orDefault(&config.AddPartitionsBackoff, 20*time.Millisecond)
	if config.RecoveryThreads == nil {
		config.RecoveryThreads = func() int { return 2 }
	}
	if config.ProducerExpiry == nil {
		config.ProducerExpiry = func() time.Duration { return 24 * time.Hour }
	}
	return actors.Spec{Name: "partitions", New: func() actors.Actor { return newHost(config) }}
}

func orDefault(v *time.Duration, value time.Duration) {
	if *v <= 0 {
		*v = value
	}
}

func newHost(config HostConfig) *Host {
	h := &Host{
		config: config, configs: map[protocol.LogConfig]*protocol.LogConfig{}, offset: -1, former: map[protocol.TopicPartition]uint32{},
		patchRequests: map[uint64]*patching{}, retiring: map[protocol.TopicPartition]string{},
		pace: replication.Throttle{Rate: config.FutureRate},
		partitions: btree.NewBTreeGOptions(func(a, b *hosted) bool { return a.tp.Less(b.tp) },
			btree.Options{NoLocks: true}),
	}
	for _, d := range config.Dirs {
		h.dirs = append(h.dirs, &logDir{
			name: d.Name, id: d.ID, fs: d.FS, meter: cmp.Or(d.Meter, &DiskMeter{}),
			left: map[protocol.TopicPartition]bool{},
		})
	}
	return h
}

// Receive handles one message.
func (h *Host) Receive(ctx *actors.Context, msg any) {
	switch m := msg.(type) {
	case *protocol.HostPartitions:
		h.hostPartitions(ctx, m)
	case *forwarder:
		h.spawnForwarder(ctx, m)
	case protocol.QuorumLost:
		h.broadcastQuorumLost(ctx, m)
	case rescan:
		h.scan(ctx, m.dir)
	case *scanned:
		h.scanned(ctx, m)
	case *openedLogs:
		h.opened(ctx, m)
	case *led:
		h.led(ctx, m)
	case *touched:
		if p := h.find(m.tp, m.from); p != nil {
			p.touched = true
		}
	case *positioned:
		h.positioned(ctx, m)
	case *saveStart:
		h.saveStart(m)
	case *damaged, withdraw, *replication.ISRAltered, patchStep, *protocol.IntactFetched, actors.RequestTimedOut:
		h.repairing(ctx, m)
	case scrubPass, scrubStep, scrubbed:
		h.scrubbing(ctx, m)
	case checkFiles, filesChecked:
		h.checkingFiles(ctx, m)
	case pruned, setAsideChanged, retireAgain, *SetAsideRequest:
		h.settingAside(ctx, m)
	case *checkpointed:
		h.checkpointed(ctx, m)
	case *logClosed:
		h.logClosed(ctx, m)
	case *condemnedLogs:
		h.condemned(m)
	case examined:
		h.showStrays(m)
	case *deletedLogs:
		h.deleted(ctx, m)
	case *reopen:
		h.reopen(ctx, m)
	case *quiesced:
		h.quiesced(ctx, m)
	case *flusherLost:
		h.flusherLost(ctx, m)
	case *AlterLogDirs, futureExtended, futureWorked, futureDue, futuresSettled, settleAgain:
		h.moving(ctx, m)
	case measureDisks:
		h.measureDisks(ctx)
	case disksMeasured:
		h.disksMeasured(ctx, m)
	case walkStep:
		h.walk(ctx, m)
	case checkpointTick:
		h.checkpointAll()
	case *CloseLogs:
		h.closeLogs(ctx, m)
	case *dirClosed:
		h.dirClosed(ctx, m)
	case cleaner.CleanerClosed:
		h.cleaner = actors.PID{}
	case actors.Terminated:
		h.terminated(ctx, m)
	case actors.Started:
		h.start(ctx)
	case actors.Stopping:
		h.stop(ctx)
	}
}

// EndTurn publishes what became ready and starts the work the turn collected.
func (h *Host) EndTurn(ctx *actors.Context) {
	h.publishFresh()
	h.reportOffline(ctx)
	h.moveOn(ctx)
	for _, d := range h.dirs {
		h.abandonTruncations(ctx, d)
		h.startOpening(ctx, d)
		h.startDeleting(ctx, d)
		h.startCheckpoint(ctx, d)
		h.startJournal(ctx, d)
	}
	h.startPruning(ctx)
	h.notifyReviewer(ctx)
	h.leave(ctx)
}

func (h *Host) publishFresh() {
	if len(h.fresh) > 0 {
		h.config.Table.Put(h.fresh...)
		clear(h.fresh)
		h.fresh = h.fresh[:0]
	}
}

func (h *Host) start(ctx *actors.Context) {
	memory := tail.NewPool(cmp.Or(h.config.TailBytes, DefaultTailBytes)/max(h.config.SizeScale, 1), h.hugePages())
	for i, d := range h.dirs {
		threads := ctx.NewThreadsFor(d.fs, flusherThreads)
		config := newFlusher(ctx.Self(), threads, &h.config, d, memory.Account(len(h.dirs)))
		tails := config.writer.tails
		pid := ctx.Spawn(actors.Spec{Name: "flusher-" + strconv.Itoa(i), New: func() actors.Actor { return config }})
		d.place = &place{
			dir: d.name, fs: d.fs, files: storage.NewFiles(d.fs, h.config.OpenFiles), host: ctx.Self(), flusher: pid, node: h.config.Node,
			producerExpiry: h.config.ProducerExpiry, inTouch: h.config.InTouch, replication: h.config.Replication, system: ctx.System(), onDamage: h.config.OnDamage,
			leaseEnd: h.config.LeaseEnd, onAcknowledgedLost: h.config.OnAcknowledgedLost,
			remoteStorage: h.config.Remote, tableHolds: view.OfTable(h.config.Table).Holds,
			intake: &intake{tails: tails, percent: h.config.DiskPercent},
			tails:  tails, threads: ctx.NewThreadsFor(d.fs, directoryThreads), meter: d.meter,
			coordinators: verification.Coordinators{
				Find: h.config.Coordinator, Verify: h.config.VerifyTransactions,
				Backoff: h.config.AddPartitionsBackoff, BackoffMax: h.config.AddPartitionsBackoffMax,
			},
		}
	}
	h.measureDisks(ctx)
	h.startWalks(ctx)
	h.startCleaner(ctx)
	h.reviewer = ctx.Spawn(actors.Spec{Name: "reviewer", New: func() actors.Actor {
		return &reviewer{config: &h.config, unreachable: map[protocol.NodeID]time.Duration{}}
	}})
	h.planScrub(ctx, min(scrubDelay, h.config.ScrubEvery))
	h.planFileCheck(ctx, checkFiles{})
}

// scanAll reads the directories, once there is metadata to hold them against: a node whose metadata cannot be read leaves its directories as
// they are.
func (h *Host) scanAll(ctx *actors.Context) {
	h.begun = true
	for _, d := range h.dirs {
		h.scanning++
		h.scan(ctx, d)
	}
}

func (h *Host) scan(ctx *actors.Context, d *logDir) {
	logger := ctx.Logger()
	ctx.OffloadTo(d.place.threads, func() any {
		s := scan(d, logger)
		if s.err == nil && h.config.Reach != nil {
			_ = storage.PrepareSetAside(d.fs) // tried again when the folder is needed
		}
		return s
	})
}

// startCleaner spawns the actor that compacts logs.
func (h *Host) startCleaner(ctx *actors.Context) {
	o := cleaner.Options{
		Table: h.config.Table, Clock: h.config.Clock, Settings: h.config.Cleaner, Observe: h.config.OnCleaned,
		Host: ctx.Self(),
	}
	for _, d := range h.dirs {
		o.Dirs = append(o.Dirs, cleaner.Dir{Name: d.name, FS: d.fs})
	}
	h.cleaner = ctx.Spawn(cleaner.New(o))
}

// stop answers whoever still waits.
func (h *Host) stop(ctx *actors.Context) {
	h.partitions.Scan(func(p *hosted) bool {
		h.allReady(ctx, p, stopping)
		if p.again != nil {
			h.allReady(ctx, p.again, stopping)
		}
		return true
	})
	if l := h.leaving; l != nil && !l.answered {
		ctx.Send(l.by.ReplyTo, &LogsClosed{Answer: protocol.Answer{ID: l.by.ID}, Err: errors.New("stopped before the logs were closed")})
	}
}

var stopping = protocol.Fault{Code: protocol.NotLeaderOrFollower, Reason: "the node is stopping"}

// hostPartitions takes a change of metadata. A change that is older than one already taken says nothing new.
func (h *Host) hostPartitions(ctx *actors.Context, m *protocol.HostPartitions) {
	if !h.begun && h.leaving == nil {
		h.scanAll(ctx)
	}
	if h.scanning > 0 {
		h.queued = append(h.queued, m)
		return
	}
	r := &request{replyTo: m.ReplyTo, id: m.ID, left: 1}
	if m.MetadataOffset >= h.offset && h.leaving == nil {
		h.offset = m.MetadataOffset
		view.OfTable(h.config.Table).MetadataOffset.Store(h.offset)
		for i := range m.Host {
			h.lead(ctx, &m.Host[i], r)
		}
		for _, tp := range m.Drop {
			h.prune.topicDeleted(tp.Topic)
			h.drop(ctx, tp, topicDeleted, r)
		}
		for _, tp := range m.Moved {
			h.drop(ctx, tp, movedAway, r)
		}
		h.dropRemains(ctx, m.Gone, r)
		h.retireUnknown(ctx, m, r)
		h.reviewDue = h.reviewDue || !h.strays
		h.reportStrays(ctx)
	}
	h.ready(ctx, r)
}

// ready counts one partition of a request as done, and answers the request with the last one.
func (h *Host) ready(ctx *actors.Context, r *request) {
	if r.left--; r.left == 0 {
		// Before the answer leaves, what it promises must be in the Table.
		h.publishFresh()
		ctx.Send(r.replyTo, &protocol.PartitionsHosted{Answer: protocol.Answer{ID: r.id}, Failed: r.failed})
	}
}

// allReady ends the waiting for one partition; a fault is reported to everybody who waited.
func (h *Host) allReady(ctx *actors.Context, p *hosted, fault protocol.Fault) {
	waiting := p.waiting
	p.waiting = nil
	for _, r := range waiting {
		if fault.Failed() {
			r.failed = append(r.failed, protocol.PartitionFault{Partition: p.tp, Fault: fault})
		}
		h.ready(ctx, r)
	}
}

func (p *hosted) wait(r *request) {
	r.left++
	p.waiting = append(p.waiting, r)
}

// lead gives this node a replica of a partition, or passes a change on to the actor that is one.
func (h *Host) lead(ctx *actors.Context, l *protocol.HostedPartition, r *request) {
	if l.Leader == h.config.Node && !slices.Contains(l.ISR, h.config.Node) {
		fault := protocol.Fault{Code: protocol.NotLeaderOrFollower, Reason: fmt.Sprintf("node %d is not in the ISR %v", h.config.Node, l.ISR)}
		r.failed = append(r.failed, protocol.PartitionFault{Partition: l.Partition, Fault: fault})
		return
	}
	p, ok := h.partitions.Get(&hosted{tp: l.Partition})
	if !ok {
		p = &hosted{tp: l.Partition, lead: l, config: h.shared(l.Config)}
		p.wait(r)
		h.begin(ctx, p)
		return
	}
	if p.state == dropping {
		if p.again == nil {
			p.again = &hosted{tp: l.Partition}
		}
		p = p.again
	}
	if before := p.lead; before != nil && h.config.OnInSync != nil && l.Leader == h.config.Node && len(l.ISR) != len(before.ISR) {
		h.config.OnInSync(len(l.ISR) > len(before.ISR))
	}
	p.lead, p.config = l, h.shared(l.Config)
	switch p.state {
	case opens:
		p.wait(r)
	case serves:
		if !h.repairs(ctx, p) { // else nobody waits for it: the controller's answer might, which the repair waits for
			p.wait(r)
			h.sendLead(ctx, p)
			h.withdraw(ctx, p)
		}
	case offline:
		if h.repairs(ctx, p) {
			return
		}
		h.withdraw(ctx, p)
		v := p.handle.View()
		r.failed = append(r.failed, protocol.PartitionFault{Partition: p.tp, Fault: protocol.Fault{Code: v.Err, Reason: v.Reason}})
	}
}

// begin hosts a partition that is not hosted yet.
func (h *Host) begin(ctx *actors.Context, p *hosted) {
	h.partitions.Set(p)
	p.lowered = h.former[p.tp]
	h.place(ctx, p)
}

// shared returns the one copy of a configuration that all partitions with it hold. Bounded by the configurations topics have had.
func (h *Host) shared(c protocol.LogConfig) *protocol.LogConfig {
	if h.config.AdjustLog != nil {
		h.config.AdjustLog(&c)
	}
	one := h.configs[c]
	if one == nil {
		one = &c
		h.configs[c] = one
	}
	return one
}

func (h *Host) sendLead(ctx *actors.Context, p *hosted) {
	if p.closeToTruncate(ctx) {
		return
	}
	p.leads++
	ctx.Send(p.handle.PID, &lead{HostedPartition: *p.lead, config: p.config})
}

// place finds the log directory of a partition that is hosted for the first time, and queues it for opening.
func (h *Host) place(ctx *actors.Context, p *hosted) {
	for _, d := range h.dirs {
		if f := d.found[p.tp]; f != nil && f.dir {
			d.adopt(p, f)
			return
		}
	}
	for _, d := range h.dirs { // it may have moved there from where a checkpoint has it
		if d.err != nil && !p.lead.New {
			d.take(p)
			h.giveUp(ctx, p, fmt.Errorf("log directory %q: %w", d.name, d.err))
			return
		}
	}
	for _, d := range h.dirs {
		if d.found[p.tp] != nil {
			d.take(p)
			h.giveUp(ctx, p, fmt.Errorf("%w: its directory is missing from %q, where the checkpoint says it was", storage.ErrCorrupt, d.name))
			return
		}
	}
	best := h.chooseDir(p)
	if best.err != nil {
		best.take(p)
		h.giveUp(ctx, p, fmt.Errorf("log directory %q: %w", best.name, best.err))
		return
	}
	p.create = true
	best.adopt(p, nil)
}

// opened takes logs that are ready. The partition may have been deleted meanwhile, or have got a newer decision.
func (h *Host) opened(ctx *actors.Context, m *openedLogs) {
	m.dir.opening--
	for i := range m.logs {
		o := &m.logs[i]
		p, ok := h.partitions.Get(&hosted{tp: o.tp})
		if !ok {
			continue
		}
		if o.actor != nil {
			p.log, p.create = o.actor.log, false
			m.dir.tookJournal(p)
		}
		if o.truncated != nil {
			p.takeTruncated(o.truncated)
		}
		switch {
		case p.state == dropping:
			h.doom(ctx, p)
		case o.err != nil:
			if !storage.Passing(o.err) {
				h.giveUp(ctx, p, o.err)
				continue
			}
			h.takeOffline(ctx, p, o.err)
			h.leaveISRWhileClosed(ctx, p)
			p.state = opens
			ctx.After(openRetry, &reopen{p})
		case o.truncated != nil:
			h.checkpointTruncation(p)
		default:
			h.spawn(ctx, p, o)
		}
	}
}

func (h *Host) spawn(ctx *actors.Context, p *hosted, o *opened) {
	a := o.actor
	name := p.tp.String()
	if p.incarnation++; p.incarnation > 1 {
		name += "." + strconv.Itoa(p.incarnation)
	}
	p.handle, p.state, p.leads = a.handle, serves, 0
	p.closedClean = false
	p.showFuture(nil)
	patched := h.repaired(ctx, p, a)
	p.start = min(p.start, a.log.StartOffset()) // if the checkpoint was wrong
	p.moveTo(&positioned{position: a.log.Position(), start: a.log.StartOffset(), hw: p.hw})
	h.change(ctx, p.dir)
	if h.config.OnRecovered != nil {
		h.config.OnRecovered(p.tp, o.recovered)
	}
	label := &actors.Label{Kind: actors.KindPartition, Name: a.handle.TopicName, Partition: p.tp.Partition}
	// The PID is in the handle before anybody but the actor, which does not look at it, can see the handle.
	a.handle.PID = ctx.Spawn(actors.Spec{Name: name, Label: label, New: func() actors.Actor { return a }})
	h.fresh = append(h.fresh, p.handle)
	if patched {
		h.publishFresh() // the log is readable when the repair is reported
		a.reportRepaired(ctx)
	}
	if o.lead != p.lead { // it was decided anew meanwhile
		h.sendLead(ctx, p)
		return
	}
	h.allReady(ctx, p, protocol.Fault{})
}

// led is a partition's receipt for lead.
func (h *Host) led(ctx *actors.Context, m *led) {
	if p := h.find(m.tp, m.from); p != nil {
		if p.leads--; p.leads == 0 {
			h.allReady(ctx, p, protocol.Fault{})
		}
	}
}

// find is the partition whose present actor is from, or nil.
func (h *Host) find(tp protocol.TopicPartition, from actors.PID) *hosted {
	p, ok := h.partitions.Get(&hosted{tp: tp})
	if !ok || p.handle == nil || !p.handle.PID.Equal(from) {
		return nil
	}
	return p
}
