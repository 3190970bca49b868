package partition

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/troupe-broker/troupe/actors"
	"github.com/troupe-broker/troupe/actors/env"
	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/actors/record"
	"github.com/troupe-broker/troupe/partition/internal/replication"
	"github.com/troupe-broker/troupe/partition/storage"
	"github.com/troupe-broker/troupe/simulations/sim"
)

// truncationRun is the leader of a mirror partition on a simulated disk.
type truncationRun struct {
	w      *sim.World
	host   *sim.Host
	lead   protocol.HostedPartition
	p      *sim.Process
	files  env.FS
	system *actors.System
	table  *Table
	pid    actors.PID

	offset    int64     // of the metadata that the host has
	placement Placement // by the published metadata
	leader    actors.PID
}

func (r *truncationRun) boot() {
	r.p, r.table = r.host.Boot(), NewTable()
	e := r.p.Env()
	r.files, _ = e.OpenFS("logs")
	r.system = actors.NewSystem(actors.Config{
		Env: e, Dispatcher: r.p.Dispatcher(), OnFailure: r.p.OnFailure, Logger: r.p.Logger(func(string) {}),
	})
	r.pid, _ = r.system.Spawn(NewHost(HostConfig{
		Node: 1, Dirs: []Dir{{Name: "logs", ID: "d", FS: r.files}}, Table: r.table, Clock: e.Clock,
		JournalSize: 64 << 10,
		Placement:   func(protocol.TopicPartition) Placement { return r.placement },
		Reach:       func(protocol.NodeID, string) actors.PID { return r.leader },
	}))
	r.decide()
	r.w.RunFor(200 * time.Millisecond) // the high watermark follows the first flush
}

func (r *truncationRun) ask(to actors.PID, m actors.Command) {
	done := false
	r.system.Ask(to, m, 0, func(any, error) { done = true })
	if !r.w.RunUntil(r.w.Now()+time.Minute, func() bool { return done || r.p.Dead() }) {
		r.w.Fail("no response to %T", m)
	}
}

func (r *truncationRun) decide() {
	r.offset++
	r.ask(r.pid, &protocol.HostPartitions{MetadataOffset: r.offset, Host: []protocol.HostedPartition{r.lead}})
	r.lead.New = false
}

func (r *truncationRun) mirror(after, offset int64) {
	b := batchOf(producing{pid: 7, sequence: int32(offset), records: 2, value: "v"})
	b.SetBaseOffset(offset)
	r.ask(r.table.Get(tp0).PID, &protocol.Produce{
		Partition: tp0, LeaderEpoch: r.lead.LeaderEpoch, Acks: -1, Batch: b, Mirrored: true, After: after,
	})
}

// expect checks the bounds of the log, and the base offsets of its batches with records.
func (r *truncationRun) expect(start, end int64, want ...int64) bool {
	v := r.table.Get(tp0).View()
	var got []int64
	if v.Err == protocol.None {
		_ = v.Log.EachBatch(start, end, nil, func(b record.Batch) error {
			if b.NumRecords() > 0 {
				got = append(got, b.BaseOffset())
			}
			return nil
		})
	}
	if v.Err != protocol.None || v.LogStartOffset != start || v.LogEndOffset != end || !slices.Equal(got, want) {
		r.w.Fail("%v in [%d, %d), want %v in [%d, %d) %s", got, v.LogStartOffset, v.LogEndOffset, want, start, end,
			v.Reason)
	}
	return len(r.w.Failures()) == 0
}

func (r *truncationRun) powerLoss() {
	r.p.PowerLoss(sim.DrawCrash(r.w.Stream(fmt.Sprint("crash", r.w.Steps()))))
	r.boot()
}

// newTruncationRun has batches at 0 and 10, which the checkpoints cover, and at 12, which is in the journal.
func newTruncationRun(seed uint64, start int64) *truncationRun {
	r := &truncationRun{w: sim.NewWorld(seed, nil), lead: leadOf(tp0, diskConfig())}
	r.host, r.lead.Replicas = r.w.NewHost("n"), []protocol.NodeID{1, 2}
	r.lead.Config.Mirrored, r.lead.Config.SegmentBytes = true, 200
	r.boot()
	r.mirror(0, 0)
	r.mirror(2, 10)
	r.ask(r.table.Get(tp0).PID, &protocol.DeleteRecords{Partition: tp0, Before: start})
	r.ask(r.pid, &CloseLogs{})
	r.powerLoss()
	r.mirror(12, 12)
	return r
}

// truncate orders the truncation under a fault, and reports whether the fault was reached.
func (r *truncationRun) truncate(start, end int64, fault *sim.Rule) (reached bool) {
	r.lead.LeaderEpoch++
	r.lead.Truncations = []protocol.Truncation{{LeaderEpoch: r.lead.LeaderEpoch, End: end}}
	r.host.Disk.Inject(fault)
	r.decide()
	reached = r.p.Dead() || r.host.Disk.Injected > 0
	r.host.Disk.Heal()
	if r.p.Dead() {
		r.powerLoss()
	} else if reached {
		r.w.RunFor(30 * time.Second)
	}
	var kept []int64
	if start = min(start, end); start < end {
		kept = []int64{0}
	}
	if !r.expect(start, end, kept...) {
		return false
	}
	copies, _ := storage.SetAsideCopies(r.files)
	watermarks, _ := storage.ReadOffsets(r.files, storage.HighWatermarksName)
	content, err := copies[0].Content(r.files)
	if err != nil || content.Last.Next != 14 || len(watermarks) > 0 && watermarks[0].Offset > end {
		r.w.Fail("set aside: %+v, %v; high watermarks: %v", content, err, watermarks)
	}
	r.mirror(end, end)
	r.powerLoss()
	r.expect(start, end+2, append(kept, end)...)
	r.ask(r.table.Get(tp0).PID, &protocol.DeleteRecords{Partition: tp0, Before: end + 2})
	r.powerLoss()
	return r.expect(end+2, end+2) && reached // no batch shows any more that the order was applied
}

func TestTruncationSurvivesAFaultAtEveryDiskOperation(t *testing.T) {
	cases := []struct{ start, end int64 }{{0, 5}, {0, 0}, {0, 2}, {11, 2}}
	if testing.Short() {
		cases = cases[:1]
	}
	for _, c := range cases {
		for op, effect := range map[sim.Op]sim.Effect{sim.OpAny: sim.CrashAfter, sim.OpCreate: sim.ENOSPC} {
			skip := 0
			for reached := true; reached; skip++ {
				r := newTruncationRun(uint64(skip), c.start)
				fault := &sim.Rule{Op: op, Pattern: "*", Skip: skip, Times: 1, Effect: effect}
				reached = r.truncate(c.start, c.end, fault)
				for _, f := range r.w.Failures() {
					t.Errorf("%+v, effect %v at operation %d: %s", c, effect, skip, f)
				}
			}
			t.Logf("%+v: %d faults", c, skip)
			if skip < 5 {
				t.Error("too few faults were reached")
			}
		}
	}
}

// laggingLeader has not heard of a truncation.
type laggingLeader struct {
	log       protocol.ReplicaLog
	lastBatch []byte
	described int
}

func (l *laggingLeader) Receive(ctx *actors.Context, msg any) {
	switch m := msg.(type) {
	case *protocol.DescribeReplicaLogs:
		l.described++
		ctx.Send(m.ReplyTo, &protocol.ReplicaLogsDescribed{
			Answer: protocol.Answer{ID: m.ID}, Logs: []protocol.ReplicaLog{l.log},
		})
	case *protocol.FetchIntact:
		ctx.Send(m.ReplyTo, &protocol.IntactFetched{
			Answer: protocol.Answer{ID: m.ID}, Available: true, Batches: l.lastBatch,
		})
	}
}

func TestSetAsideCopyIsNotComparedByOlderMetadata(t *testing.T) {
	r := newTruncationRun(1, 0)
	h := r.table.Get(tp0)
	last := readIntact(h, &protocol.FetchIntact{Partition: tp0, Offset: 13})
	leader := &laggingLeader{log: replication.DescribeLog(tp0, h.View()), lastBatch: last.Batches}
	r.leader, _ = r.system.Spawn(actors.Spec{Name: "leader", New: func() actors.Actor { return leader }})
	r.placement = Placement{Exists: true, Leader: 2, LeaderEpoch: r.lead.LeaderEpoch, MetadataOffset: r.offset}

	r.lead.LeaderEpoch++
	r.lead.Truncations = []protocol.Truncation{{LeaderEpoch: r.lead.LeaderEpoch, End: 2}}
	r.decide()
	r.w.RunFor(5 * time.Second)
	if s := r.table.SetAside(); len(s) != 1 || s[0].End != 14 || leader.described > 0 {
		t.Fatalf("before the metadata is published: %+v after %d comparisons", s, leader.described)
	}

	r.placement.LeaderEpoch, r.placement.MetadataOffset = r.lead.LeaderEpoch, r.offset
	r.w.RunFor(2 * time.Minute)
	if s := r.table.SetAside(); len(s) != 1 || s[0].End != 14 || leader.described == 0 {
		t.Fatalf("while the leader lags: %+v after %d comparisons", s, leader.described)
	}
}
