package cleaner

import (
	"cmp"
	"errors"
	"fmt"
	"log/slog"
	"math"
	"runtime/debug"
	"slices"
	"time"

	"github.com/troupe-broker/troupe/actors"
	"github.com/troupe-broker/troupe/actors/env"
	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/partition/internal/compaction"
	"github.com/troupe-broker/troupe/partition/internal/view"
	"github.com/troupe-broker/troupe/partition/storage"
	"github.com/troupe-broker/troupe/partition/storage/format"
)

const (
	// cleanerStep is about how many bytes one offloaded step of a compaction reads.
	cleanerStep = 1 << 20
	// cleanerRest is how many times as long as a step took the cleaner rests after it: it takes half of one processor, and less the busier
	// the machine is with producing and fetching, as its steps then take longer.
	cleanerRest = 1
	// cleanerAnswer is how long a partition may take over a flush and a snapshot before a round is given up.
	cleanerAnswer = 5 * time.Minute
	// checkIntervalMin bounds how often a short max.compaction.lag.ms has all logs looked at.
	checkIntervalMin = 200 * time.Millisecond
)

// CleanerConfig are the settings of compaction in force. The zero value means Kafka's defaults.
type CleanerConfig struct {
	Disabled bool // log.cleaner.enable=false
	// Backoff is log.cleaner.backoff.ms; 0 means 15 seconds.
	Backoff time.Duration
	// MapBytes and MapFactor are log.cleaner.dedupe.buffer.size and log.cleaner.io.buffer.load.factor; 0 means 128 MiB and 0.9.
	MapBytes  int64
	MapFactor float64
	// BytesPerSecond read and written are log.cleaner.io.max.bytes.per.second; 0 means no limit.
	BytesPerSecond float64
}

// Cleaned is one round of compaction that ended, for metrics.
type Cleaned struct {
	Partition protocol.TopicPartition
	Ratio     float64 // that was dirty
	Stats     compaction.Stats
	Took      time.Duration
	Err       error
}

// cleaner compacts the logs of a node, one at a time and the dirtiest first. It reads through Views and writes new segments beside the
// logs, in offloaded steps with rests between them; the partition's actor is asked for the bounds of a round and puts every finished
// segment in place. What is lost with a crash is at most a round's work, and the cleaner's checkpoint only ever says too little.
// Source: LogCleaner, LogCleanerManager.
type cleaner struct {
	table    *view.Table
	clock    env.Clock
	settings func() CleanerConfig
	observe  func(Cleaned) // may be nil; called in the actor's turn
	dirs     []*cleanerDir
	host     actors.PID

	job     *cleaning // nil: none
	busy    bool      // offloaded work runs, and has dirs and job to itself
	waiting bool      // for an answer of the partition
	// skipped are passed over until the next backoff, bad until they are opened again.
	skipped map[protocol.TopicPartition]bool
	bad     map[protocol.TopicPartition]*view.Handle
	// deadlines are those of the logs with max.compaction.lag.ms, which need a check after checkInterval, or 0.
	deadlines     map[*view.Handle]*compaction.Deadline
	checkInterval time.Duration
	closing       bool
	closed        bool
}

// Options are what the cleaner needs from its host.
type Options struct {
	Table    *view.Table
	Clock    env.Clock
	Settings func() CleanerConfig // nil means the defaults
	Observe  func(Cleaned)        // may be nil; called in the actor's turn
	Dirs     []Dir
	Host     actors.PID // receives CleanerClosed
}

// Dir is a log directory.
type Dir struct {
	Name string
	FS   env.FS
}

// New returns the cleaner actor of a broker.
func New(o Options) actors.Spec {
	c := &cleaner{
		table: o.Table, clock: o.Clock, settings: o.Settings, observe: o.Observe, host: o.Host,
		skipped: map[protocol.TopicPartition]bool{}, bad: map[protocol.TopicPartition]*view.Handle{},
	}
	for _, d := range o.Dirs {
		c.dirs = append(c.dirs, &cleanerDir{name: d.Name, fs: d.FS})
	}
	return actors.Spec{Name: "cleaner", New: func() actors.Actor { return c }}
}

// cleanerDir is a log directory with the offsets up to which its logs are clean; nil until they are read.
type cleanerDir struct {
	name    string
	fs      env.FS
	offsets map[protocol.TopicPartition]int64
}

// cleaning is the compaction of one log.
type cleaning struct {
	handle *view.Handle
	dir    *cleanerDir
	config CleanerConfig
	plan   compaction.Plan
	roll   bool              // the active segment is to be closed
	now    int64             // wall clock, milliseconds
	round  *compaction.Round // nil until the partition told its bounds
	done   bool
	began  time.Duration
	moved  int64 // bytes, at the last rest
}

// Messages of the cleaner to itself.
type (
	cleanTick struct{}
	cleanStep struct{}
	// picked is the log that comes next, if any.
	picked struct{ job *cleaning }
	// prepared is the round over the bounds that the partition told; nil if it is not worth while.
	prepared struct {
		round *compaction.Round
		plan  compaction.Plan
		err   error
	}
	stepped struct {
		replacement *storage.Replacement
		done        bool
		took        time.Duration
		err         error
	}
	// cleanerSaved ends a job: its checkpoint is written, or what it left is removed.
	cleanerSaved struct{ err error }
)

// Between the host and the cleaner.
type (
	CloseCleaner  struct{ control }
	CleanerClosed struct{ control }
)

func (c *cleaner) Receive(ctx *actors.Context, msg any) {
	switch m := msg.(type) {
	case cleanTick:
		c.pick(ctx)
	case *picked:
		c.picked(ctx, m)
	case *RoundBegun:
		c.roundBegun(ctx, m)
	case *prepared:
		c.prepared(ctx, m)
	case cleanStep:
		c.step(ctx)
	case *stepped:
		c.stepped(ctx, m)
	case *SegmentsReplaced:
		c.replaced(ctx, m)
	case *cleanerSaved:
		c.saved(ctx, m)
	case actors.RequestTimedOut:
		c.waiting = false
		c.giveUp(ctx, errors.New("the partition does not respond"))
	case CloseCleaner:
		c.closing = true
	case actors.Started:
		ctx.After(c.backoff(), cleanTick{})
	}
}

// EndTurn ends the cleaner of a node that stops, as soon as nothing of it touches a disk.
func (c *cleaner) EndTurn(ctx *actors.Context) {
	if !c.closing || c.closed || c.busy || c.waiting {
		return
	}
	if c.job != nil {
		c.discard(ctx, nil)
		return
	}
	c.closed = true
	ctx.Send(c.host, CleanerClosed{})
}

func (c *cleaner) config() CleanerConfig {
	config := CleanerConfig{}
	if c.settings != nil {
		config = c.settings()
	}
	if config.MapBytes <= 0 {
		config.MapBytes = 128 << 20
	}
	return config
}

func (c *cleaner) backoff() time.Duration {
	if b := c.config().Backoff; b > 0 {
		return b
	}
	return 15 * time.Second
}

// offload runs work, which has dirs and job to itself until its result is there.
func (c *cleaner) offload(ctx *actors.Context, work func() any) {
	c.busy = true
	ctx.Offload(work)
}

// pick looks for the log that needs compaction most.
func (c *cleaner) pick(ctx *actors.Context) {
	config := c.config()
	if c.closing || c.job != nil || c.busy {
		return
	}
	if config.Disabled {
		ctx.After(c.backoff(), cleanTick{})
		return
	}
	now, logger := ctx.Now().UnixMilli(), ctx.Logger()
	c.offload(ctx, func() any { return &picked{c.dirtiest(config, now, logger)} })
}

// dirtiest is the most urgent job. Source: LogCleanerManager.grabFilthiestCompactedLog.
func (c *cleaner) dirtiest(config CleanerConfig, now int64, logger *slog.Logger) (best *cleaning) {
	c.load(logger)
	deadlines := c.deadlines
	c.deadlines, c.checkInterval = map[*view.Handle]*compaction.Deadline{}, 0
	c.table.Each(func(h *view.Handle) bool {
		v := h.View()
		if v.Err != protocol.None || v.Log == nil || !v.Config.Compact || c.bad[h.Partition] == h {
			return true
		}
		deadline := cmp.Or(deadlines[h], &compaction.Deadline{})
		if every, ok := compaction.CheckInterval(v.Config); ok {
			every = max(every, checkIntervalMin)
			c.deadlines[h], c.checkInterval = deadline, min(every, cmp.Or(c.checkInterval, every))
		}
		if c.skipped[h.Partition] {
			return true
		}
		dir := c.dirOf(h)
		segments, err := v.Log.Segments(compaction.NeedsTimes(v.Config))
		if err != nil || dir == nil || dir.forgetTruncated(h, c.table) != nil {
			return true // it changes; another time
		}
		plan := compaction.PlanOf(segments, compaction.Bounds{
			Start: v.LocalStartOffset(), End: v.LogEndOffset, Checkpoint: dir.checkpoint(h.Partition),
			LastStable: v.LastStableOffset, HighWatermark: v.HighWatermark, Replaceable: math.MaxInt64,
		}, v.Config, now)
		job := cleaning{handle: h, dir: dir, config: config, plan: plan, now: now}
		job.roll, job.plan.Due = deadline.Check(segments, plan.FirstDirty, v.Config, now)
		if (job.roll || job.plan.Wanted(v.Config)) && (best == nil || job.urgency() > best.urgency()) {
			best = new(job)
		}
		return true
	})
	return best
}

// urgency puts logs with a deadline first, and then those with the largest dirty ratio.
func (j *cleaning) urgency() float64 {
	if j.roll || j.plan.Due {
		return 1 + j.plan.Ratio()
	}
	return j.plan.Ratio()
}

// load reads the checkpoints that were not read yet. One that cannot be read costs work, not records: everything counts as dirty.
func (c *cleaner) load(logger *slog.Logger) {
	for _, d := range c.dirs {
		if d.offsets != nil {
			continue
		}
		d.offsets = map[protocol.TopicPartition]int64{}
		entries, err := storage.ReadOffsets(d.fs, storage.CleanerOffsetsName)
		if err != nil {
			logger.Warn("cannot read cleaner checkpoint: compaction restarts from the beginning", slog.String("dir", d.name), slog.Any("error", err))
		}
		for _, e := range entries {
			d.offsets[e.Partition] = e.Offset
		}
	}
}

func (c *cleaner) dirOf(h *view.Handle) *cleanerDir {
	for _, d := range c.dirs {
		if d.name == h.Dir {
			return d
		}
	}
	return nil
}

// forgetTruncated durably drops the checkpoint of a log that was truncated by order. Its new records would otherwise
// count as clean, and their tombstones would expire without having removed anything.
func (d *cleanerDir) forgetTruncated(h *view.Handle, table *view.Table) error {
	if !view.OfHandle(h).CheckCleaned.Load() {
		return nil
	}
	err := storage.ResetCleaning(d.fs, storage.DirName(h.Partition), func() error {
		delete(d.offsets, h.Partition)
		return d.save(table)
	})
	view.OfHandle(h).CheckCleaned.Store(err != nil)
	return err
}

func (d *cleanerDir) checkpoint(tp protocol.TopicPartition) int64 {
	if offset, ok := d.offsets[tp]; ok {
		return offset
	}
	return -1
}

func (c *cleaner) picked(ctx *actors.Context, m *picked) {
	c.busy = false
	if c.closing {
		return
	}
	if m.job == nil {
		clear(c.skipped)
		ctx.After(min(c.backoff(), cmp.Or(c.checkInterval, c.backoff())), cleanTick{})
		return
	}
	c.job, c.waiting = m.job, true
	c.job.began = ctx.Mono()
	if c.job.roll || c.job.plan.Due { // one busy log must not keep the others waiting
		c.skipped[c.job.handle.Partition] = true
	}
	begin := &BeginRound{Partition: c.job.handle.Partition, UpTo: c.job.plan.Upper, Roll: c.job.roll}
	ctx.Request(c.job.handle.PID, begin, cleanerAnswer)
}

// RoundBegun makes the plan again, with what the partition knows.
func (c *cleaner) roundBegun(ctx *actors.Context, m *RoundBegun) {
	c.waiting = false
	if c.job == nil || c.closing {
		return
	}
	if m.Failed() {
		c.giveUp(ctx, storage.ErrStale)
		return
	}
	j := c.job
	c.offload(ctx, func() any { return prepare(j, m) })
}

func prepare(j *cleaning, m *RoundBegun) *prepared {
	out := &prepared{}
	segments, err := m.View.Segments(compaction.NeedsTimes(m.Config))
	if err != nil {
		out.err = err
		return out
	}
	bounds := m.Bounds
	bounds.Checkpoint = j.dir.checkpoint(j.handle.Partition)
	out.plan = compaction.PlanOf(segments, bounds, m.Config, j.now)
	out.plan.Due = j.plan.Due
	if !out.plan.Wanted(m.Config) {
		out.err = storage.ErrStale
		return out
	}
	out.round, out.err = compaction.NewRound(compaction.Options{
		View: m.View, Plan: out.plan, Config: m.Config, Now: j.now, Producers: m.Producers, MapBytes: j.config.MapBytes, MapFactor: j.config.MapFactor,
		ReplicaLags: m.ReplicaLags, Held: m.Held,
	})
	return out
}

func (c *cleaner) prepared(ctx *actors.Context, m *prepared) {
	c.busy = false
	if m.err != nil {
		c.giveUp(ctx, m.err)
		return
	}
	c.job.round, c.job.plan = m.round, m.plan
	c.step(ctx)
}

// step runs the next step of the round. A panic in it, as a damaged file may provoke, is the end of this round only.
func (c *cleaner) step(ctx *actors.Context) {
	if c.job == nil || c.busy || c.waiting || c.closing {
		return
	}
	round, clock := c.job.round, c.clock
	c.offload(ctx, func() (out any) {
		s, began := &stepped{}, clock.Mono()
		defer func() {
			if cause := recover(); cause != nil {
				s.err = fmt.Errorf("panic while compacting: %v\n%s", cause, debug.Stack())
			}
			s.took = clock.Mono() - began
			out = s
		}()
		s.replacement, s.done, s.err = round.Step(cleanerStep)
		return s
	})
}

func (c *cleaner) stepped(ctx *actors.Context, m *stepped) {
	c.busy = false
	j := c.job
	j.done = m.done
	switch {
	case m.err != nil:
		c.giveUp(ctx, m.err)
	case m.replacement != nil && c.closing:
		c.discard(ctx, m.replacement)
	case m.replacement != nil:
		c.waiting = true
		ctx.Request(j.handle.PID, &ReplaceSegments{Partition: j.handle.Partition, Replacement: m.replacement, End: j.round.End()}, cleanerAnswer)
	case m.done:
		c.finish(ctx)
	default:
		c.rest(ctx, m.took)
	}
}

// rest lets others at the processor and the disk before the next step.
func (c *cleaner) rest(ctx *actors.Context, took time.Duration) {
	j := c.job
	pause := cleanerRest * took
	moved := j.round.Stats().Read + j.round.Stats().Written
	if limit := j.config.BytesPerSecond; limit > 0 {
		seconds := min(float64(moved-j.moved)/limit, time.Hour.Seconds())
		pause = max(pause, time.Duration(seconds*float64(time.Second))-took)
	}
	j.moved = moved
	ctx.After(max(pause, 0), cleanStep{})
}

func (c *cleaner) replaced(ctx *actors.Context, m *SegmentsReplaced) {
	c.waiting = false
	switch {
	case c.job == nil:
	case m.Failed() && !m.Taken:
		c.discard(ctx, m.Replacement)
	case m.Failed():
		c.giveUp(ctx, storage.ErrStale)
	case c.job.done:
		c.finish(ctx)
	default:
		c.rest(ctx, 0)
	}
}

// finish writes down how far the log is clean, and goes on with the next one.
func (c *cleaner) finish(ctx *actors.Context) {
	j, table := c.job, c.table
	c.offload(ctx, func() any {
		j.dir.offsets[j.handle.Partition] = j.round.End()
		return &cleanerSaved{j.dir.save(table)}
	})
	if c.observe != nil {
		c.observe(Cleaned{Partition: j.handle.Partition, Ratio: j.plan.Ratio(), Stats: j.round.Stats(), Took: ctx.Mono() - j.began})
	}
}

// save replaces the checkpoint; partitions that are no longer here are forgotten.
func (d *cleanerDir) save(table *view.Table) error {
	entries := make([]format.PartitionOffset, 0, len(d.offsets))
	for tp, offset := range d.offsets {
		if h := table.Get(tp); h == nil || h.Dir != d.name {
			delete(d.offsets, tp)
			continue
		}
		entries = append(entries, format.PartitionOffset{Partition: tp, Offset: offset})
	}
	slices.SortFunc(entries, func(a, b format.PartitionOffset) int { return a.Partition.Compare(b.Partition) })
	return storage.WriteOffsets(d.fs, storage.CleanerOffsetsName, entries)
}

func (c *cleaner) saved(ctx *actors.Context, m *cleanerSaved) {
	c.busy, c.job = false, nil
	if m.err != nil {
		ctx.Logger().Warn("cannot write cleaner checkpoint", slog.Any("error", m.err))
	}
	c.pick(ctx)
}

// giveUp ends a round that failed. The log comes again after the backoff if it only changed meanwhile or the disk was full; one that
// cannot be read is left alone until it is opened again. Source: LogCleaner.cleanFilthiestLog, markPartitionUncleanable.
func (c *cleaner) giveUp(ctx *actors.Context, err error) {
	j := c.job
	if j == nil {
		return
	}
	if !errors.Is(err, storage.ErrStale) && !errors.Is(err, storage.ErrOutOfRange) {
		ctx.Logger().Error("log compaction aborted", slog.String("partition", j.handle.Partition.String()), slog.Any("error", err))
		if !storage.Passing(err) {
			c.bad[j.handle.Partition] = j.handle
		}
		if c.observe != nil {
			c.observe(Cleaned{Partition: j.handle.Partition, Ratio: j.plan.Ratio(), Took: ctx.Mono() - j.began, Err: err})
		}
	}
	c.discard(ctx, nil)
}

// discard removes what a round left behind, and ends its job.
func (c *cleaner) discard(ctx *actors.Context, r *storage.Replacement) {
	j := c.job
	c.skipped[j.handle.Partition] = true
	c.offload(ctx, func() any {
		if r != nil {
			r.Discard()
		}
		if j.round != nil {
			j.round.Discard()
		}
		return &cleanerSaved{}
	})
}
