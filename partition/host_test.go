package partition

import (
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/troupe-broker/troupe/actors"
	"github.com/troupe-broker/troupe/actors/actortest"
	"github.com/troupe-broker/troupe/actors/env"
	"github.com/troupe-broker/troupe/actors/env/osenv"
	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/actors/testkit"
	"github.com/troupe-broker/troupe/partition/internal/cleaner"
	"github.com/troupe-broker/troupe/partition/internal/replication"
	"github.com/troupe-broker/troupe/partition/storage"
	"github.com/troupe-broker/troupe/partition/storage/format"
)

// house is a host without a system: its children are only recorded.
type house struct {
	*actortest.Harness
	t      *testing.T
	host   *Host
	table  *Table
	faults *faults
}

func newHouse(t *testing.T) *house {
	fsys, err := osenv.New().OpenFS(t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	return newHouseOver(t, fsys)
}

func newHouseOver(t *testing.T, fsys env.FS) *house {
	h := &house{t: t, table: NewTable(), faults: &faults{}}
	h.host = NewHost(HostConfig{
		Node: 1, Table: h.table, Clock: osenv.New().Clock, Dirs: []Dir{{Name: "data", FS: faultFS{fsys, h.faults}}},
	}).New().(*Host)
	h.Harness = actortest.New(t, h.host)
	h.turn(actors.Started{})
	h.run()
	return h
}

func (h *house) turn(msgs ...any) (effects []actortest.Effect) {
	for _, m := range msgs {
		effects = append(effects, h.Deliver(m)...)
	}
	return append(effects, h.EndTurn()...)
}

// run carries out all offloaded work.
func (h *house) run() (effects []actortest.Effect) {
	for h.Offloads() > 0 {
		effects = append(effects, h.RunOffload()...)
		effects = append(effects, h.EndTurn()...)
	}
	return effects
}

func (h *house) lead(id uint64, leads ...protocol.HostedPartition) []actortest.Effect {
	m := &protocol.HostPartitions{Head: protocol.Head{ReplyTo: clientPID, ID: id}, MetadataOffset: int64(id), Host: leads}
	return append(h.turn(m), h.run()...)
}

func TestFullDiskAtCreationIsTriedAgain(t *testing.T) {
	h := newHouse(t)
	h.faults.fail(&h.faults.mkdir, errDiskFull)
	answer := actortest.Take[*protocol.PartitionsHosted](t, h.lead(1, leadOf(tp0, diskConfig())))
	if len(answer.Failed) != 1 || answer.Failed[0].Fault.Code != protocol.KafkaStorageError {
		t.Fatalf("answered %+v", answer)
	}
	if v := h.table.Get(tp0).View(); v.Err != protocol.KafkaStorageError {
		t.Errorf("view %+v", v)
	}
	h.faults.fail(&h.faults.mkdir, nil)
	q := actortest.Take[*quiesce](t, h.Advance(openRetry))
	h.turn(&quiesced{p: q.p})
	h.run()
	if v := h.table.Get(tp0).View(); v.Err != protocol.None || !v.Leader {
		t.Errorf("when there is space again: %+v", v)
	}
}

// Readers must not see less, in one leader epoch, because the log could not be opened at once. Cluster seed 40744.
func TestRefusedReopeningForgetsNoWatermark(t *testing.T) {
	h := newHouse(t)
	h.lead(1, leadOf(tp0, diskConfig()))
	last := h.table.Get(tp0)
	last.Publish(&View{Err: protocol.KafkaStorageError, Passing: true, HighWatermark: 5})
	h.turn(actors.Terminated{Who: last.PID})
	h.faults.fail(&h.faults.readDir, syscall.EMFILE)
	q := actortest.Take[*quiesce](t, h.Advance(openRetry))
	h.turn(&quiesced{p: q.p})
	h.run()
	if v := h.table.Get(tp0).View(); v.Err != protocol.KafkaStorageError {
		t.Fatalf("view %+v", v)
	}
	if p, _ := h.host.partitions.Get(&hosted{tp: tp0}); p.committed() != 5 {
		t.Errorf("the next actor begins with the high watermark %d", p.committed())
	}
}

func TestHostAnswersWhenEveryDecisionHasArrived(t *testing.T) {
	h := newHouse(t)
	actortest.Take[*protocol.PartitionsHosted](t, h.lead(1, leadOf(tp0, diskConfig())))
	pid := h.table.Get(tp0).PID
	again := leadOf(tp0, osConfig())
	for id := uint64(2); id <= 3; id++ {
		effects := h.lead(id, again)
		if m := actortest.Take[*lead](t, effects); m.config.Durability != protocol.DurabilityOS {
			t.Errorf("passed on %+v", m)
		}
	}
	receipt := &led{tp: tp0, from: pid}
	if effects := h.turn(receipt); len(effects) != 0 {
		t.Errorf("answered before the second decision arrived: %#v", effects)
	}
	got := actortest.Messages(h.turn(receipt))
	if len(got) != 2 || got[0].(*protocol.PartitionsHosted).ID != 2 || got[1].(*protocol.PartitionsHosted).ID != 3 {
		t.Errorf("answered %#v", got)
	}
	// Hosting never goes back.
	old := leadOf(protocol.TopicPartition{Topic: tp0.Topic, Partition: 5}, diskConfig())
	actortest.Take[*protocol.PartitionsHosted](t, h.turn(&protocol.HostPartitions{MetadataOffset: 1, Host: []protocol.HostedPartition{old}}))
	if h.table.Len() != 1 {
		t.Error("an old change was carried out")
	}
}

func TestReopeningIsBounded(t *testing.T) {
	h := newHouse(t)
	h.lead(1, leadOf(tp0, diskConfig()))
	seen := map[string]bool{}
	wait := reopenWait
	for range reopensMax {
		handle := h.table.Get(tp0)
		if seen[handle.PID.String()] {
			t.Fatal("an incarnation has the name of an earlier one")
		}
		seen[handle.PID.String()] = true
		h.turn(actors.Terminated{Who: handle.PID, Cause: errAny})
		if sent := actortest.Messages(h.Advance(wait - time.Millisecond)); len(sent) > 0 {
			t.Fatalf("too early: %#v", sent)
		}
		q := actortest.Take[*quiesce](t, h.Advance(time.Millisecond))
		h.turn(&quiesced{p: q.p})
		h.run()
		wait *= 5
	}
	h.turn(actors.Terminated{Who: h.table.Get(tp0).PID, Cause: errAny})
	if v := h.table.Get(tp0).View(); v.Err != protocol.KafkaStorageError || !strings.Contains(v.Reason, "failed 5 times") {
		t.Errorf("after too many failures: %+v", v)
	}
}

// What is brought to a follower that is no more is never settled, and would be all that the others get from its leader's node.
func TestFollowerThatFailedIsBroughtNothing(t *testing.T) {
	h := newHouse(t)
	h.host.config.Replication.Puller = clientPID
	l := leadOf(tp0, diskConfig())
	l.Leader, l.Replicas, l.ISR = 2, []protocol.NodeID{1, 2}, []protocol.NodeID{1, 2}
	h.lead(1, l)
	m := actortest.Take[*replication.Follow](t, h.turn(actors.Terminated{Who: h.table.Get(tp0).PID, Cause: errAny}))
	if m.At.Partition != tp0 || m.Leader != protocol.NoNode {
		t.Errorf("the puller hears %+v", m)
	}
}

// An incarnation that is gone must not speak for the present one.
func TestMessagesOfAFormerActorAreIgnored(t *testing.T) {
	h := newHouse(t)
	h.lead(1, leadOf(tp0, diskConfig()))
	stranger := actors.NewPID("test", "self/"+tp0.String()+".7")
	h.turn(&positioned{tp: tp0, from: stranger, position: format.Position{Offset: 99}}, &saveStart{tp: tp0, from: stranger, start: 99},
		&logClosed{positioned: positioned{tp: tp0, from: stranger}}, actors.Terminated{Who: stranger, Cause: errAny})
	p, _ := h.host.partitions.Get(&hosted{tp: tp0})
	if p.known.Offset != 0 || p.start != 0 || p.state != serves {
		t.Errorf("partition %+v", p)
	}
}

func TestFailedFlusherTakesItsDirectoryOffline(t *testing.T) {
	h := newHouse(t)
	h.lead(1, leadOf(tp0, diskConfig()))
	effects := h.turn(actors.Terminated{Who: h.host.dirs[0].place.flusher, Cause: errAny})
	actortest.Take[failLog](t, effects)
	other := leadOf(protocol.TopicPartition{Topic: tp0.Topic, Partition: 1}, diskConfig())
	if answer := actortest.Take[*protocol.PartitionsHosted](t, h.lead(2, other)); len(answer.Failed) != 1 {
		t.Errorf("a partition is created on it: %+v", answer)
	}
}

// While a log is opened its leader's in-sync set changes: a leader that did not hear of it would be refused every other one.
func TestDecisionDuringOpeningReachesTheActor(t *testing.T) {
	h := newHouse(t)
	first, next := leadOf(tp0, diskConfig()), leadOf(tp0, diskConfig())
	next.PartitionEpoch++
	h.turn(&protocol.HostPartitions{MetadataOffset: 1, Host: []protocol.HostedPartition{first}})
	h.RunOffload() // the directory is read
	h.EndTurn()
	if m := actortest.Take[*lead](t, h.lead(2, next)); m.PartitionEpoch != next.PartitionEpoch {
		t.Errorf("the actor hears of %+v", m)
	}
}

// The controller agrees to a repair when the topic is deleted already.
func TestDeletedPartitionIsNotRepaired(t *testing.T) {
	h := newHouse(t)
	h.host.config.Replication.Feeder = clientPID
	l := leadOf(tp0, diskConfig())
	l.Replicas, l.ISR = []protocol.NodeID{1, 2}, []protocol.NodeID{1, 2}
	h.lead(1, l)
	asked := actortest.Take[*replication.AlterISR](t, h.turn(&damaged{&storage.Corruption{Offset: 3}, tp0, 1}))
	l.LeaderEpoch, l.Leader, l.ISR = l.LeaderEpoch+1, 2, l.ISR[1:]
	h.lead(2, l)
	actortest.Take[dropLog](t, h.turn(&protocol.HostPartitions{MetadataOffset: 3, Drop: []protocol.TopicPartition{tp0}}))
	if effects := h.turn(&replication.ISRAltered{TP: tp0, Epoch: asked.Change.LeaderEpoch}); len(effects) > 0 {
		t.Errorf("a deleted partition is opened again: %#v", effects)
	}
}

func TestLeaderMustBeInSync(t *testing.T) {
	h := newHouse(t)
	l := leadOf(tp0, diskConfig())
	l.ISR = []protocol.NodeID{2}
	if answer := actortest.Take[*protocol.PartitionsHosted](t, h.lead(1, l)); len(answer.Failed) != 1 {
		t.Errorf("answered %+v", answer)
	}
}

func TestChangesOfTheInSyncSetAreCountedByTheLeader(t *testing.T) {
	h := newHouse(t)
	var heard []bool
	h.host.config.OnInSync = func(more bool) { heard = append(heard, more) }
	for i, isr := range [][]protocol.NodeID{{1, 2}, {1, 2}, {1}, {1, 2, 3}, {2, 3}} {
		l := leadOf(tp0, diskConfig())
		if l.ISR = isr; isr[0] != 1 {
			l.Leader = isr[0]
		}
		h.lead(uint64(i+1), l)
	}
	if want := []bool{false, true}; !slices.Equal(heard, want) {
		t.Errorf("%v, want %v", heard, want)
	}
}

// A start reads what came after the last checkpoint and no more.
func TestCheckpointBoundsTheScan(t *testing.T) {
	w := newWorld(t)
	w.crash()
	var scanned atomic.Int64
	w.config = HostConfig{CheckpointEvery: 10 * time.Millisecond, OnRecovered: func(_ protocol.TopicPartition, r storage.Recovered) { scanned.Store(int64(r.Batches)) }}
	w.start()
	h := w.led(tp0, osConfig())
	for i := range 50 {
		w.appended(h, producing{pid: 3, sequence: int32(i)}, int64(i))
	}
	fsys, err := w.env.OpenFS(w.path)
	if err != nil {
		t.Fatal(err)
	}
	defer fsys.Close()
	testkit.Until(t, "the checkpoint", func() bool {
		positions, err := storage.ReadPositions(fsys)
		return err == nil && len(positions) == 1 && positions[0].Position.Offset == 50
	})
	w.crash()
	w.start()
	h = w.led(tp0, osConfig())
	if n := scanned.Load(); n != 0 {
		t.Errorf("%d batches scanned behind a checkpoint of everything", n)
	}
	w.appended(h, producing{pid: 3, sequence: 50}, 50)
	if _, err := os.Stat(w.path + "/" + tp0.String() + "/partition.metadata"); err != nil {
		t.Error(err)
	}
}

func TestRetentionMovesTheLogStart(t *testing.T) {
	w := newWorld(t)
	w.crash()
	w.config = HostConfig{RetentionCheck: 10 * time.Millisecond}
	w.start()
	config := diskConfig()
	config.SegmentBytes, config.RetentionBytes = 1000, 2000
	h := w.led(tp0, config)
	for i := range 100 {
		w.appended(h, producing{value: "some bytes"}, int64(i))
	}
	testkit.Until(t, "the log to shrink", func() bool { return h.View().Size() <= 3000 })
	v := h.View()
	if v.LogStartOffset == 0 || v.HighWatermark != 100 {
		t.Errorf("view %+v", v)
	}
	if _, code := v.Fetch(0, 100, false); code != protocol.OffsetOutOfRange {
		t.Errorf("fetch of what retention took: %s", code.Name())
	}
	if got := read(t, v, v.LogStartOffset, false); int64(len(got)) != 100-v.LogStartOffset {
		t.Errorf("%d records from %d on", len(got), v.LogStartOffset)
	}
}

// What the checkpoints of a directory hold is not known if they cannot be read, so they are not replaced: deleted records would be
// readable again. Found by the simulator (swarm seed 2731).
func TestUnreadableDirectoryKeepsItsCheckpoints(t *testing.T) {
	path := t.TempDir()
	fsys, err := osenv.New().OpenFS(path)
	if err != nil {
		t.Fatal(err)
	}
	starts := []format.PartitionOffset{{Partition: tp0, Offset: 7}}
	if err := storage.WriteOffsets(fsys, storage.LogStartsName, starts); err != nil {
		t.Fatal(err)
	}
	if err := os.Mkdir(filepath.Join(path, storage.PositionsName), 0o755); err != nil { // reading it fails
		t.Fatal(err)
	}
	h := newHouseOver(t, fsys)
	answer := actortest.Take[*protocol.PartitionsHosted](t, h.lead(1, leadOf(tp0, diskConfig())))
	if len(answer.Failed) != 1 {
		t.Fatalf("answered %+v", answer)
	}
	h.host.dirs[0].changed = true
	h.turn(checkpointTick{})
	h.run()
	h.turn(&CloseLogs{Head: protocol.Head{ReplyTo: clientPID, ID: 2}})
	h.turn(cleaner.CleanerClosed{})
	if closed := actortest.Take[*LogsClosed](t, h.run()); closed.Err == nil {
		t.Error("a clean stop of a directory that could not be read")
	}
	if got, err := storage.ReadOffsets(fsys, storage.LogStartsName); err != nil || len(got) != 1 || got[0] != starts[0] {
		t.Errorf("log starts %v, %v", got, err)
	}
}

// What a journal holds was acknowledged: without it none of the logs is opened.
func TestUnreadableJournalIsTheFailureOfItsDirectory(t *testing.T) {
	fsys, err := osenv.New().OpenFS(t.TempDir())
	if err == nil {
		err = fsys.Mkdir(storage.DirName(tp0))
	}
	if err == nil {
		err = fsys.Mkdir("flush-journal-0")
	}
	if err != nil {
		t.Fatal(err)
	}
	if s := scan(&logDir{name: "data", fs: fsys}, slog.New(slog.DiscardHandler)); s.err == nil || len(s.found) > 0 {
		t.Errorf("error %v, %d logs are to be opened", s.err, len(s.found))
	}
}

// After a crash the journal may hold records that no log has taken yet. A marker would have the next start pass them over.
func TestAStopDuringTheScanAfterACrashIsNotClean(t *testing.T) {
	w := newWorld(t)
	w.appended(w.led(tp0, diskConfig()), producing{}, 0)
	w.crash()
	if err := os.Mkdir(filepath.Join(w.path, "x-delete"), 0o700); err != nil {
		t.Fatal(err)
	}
	held := make(chan struct{})
	w.faults.holdRemoval.Store(&held)
	w.start()
	answers := w.edge("answers")
	for _, m := range []actors.Command{&protocol.HostPartitions{MetadataOffset: 1, Host: []protocol.HostedPartition{leadOf(tp0, diskConfig())}}, &CloseLogs{}} {
		m.SetHead(answers.pid, 1)
		w.system.Send(w.host, m)
	}
	if ask[*LogsClosed](w, w.host, &CloseLogs{}).Err == nil {
		t.Fatal("the first stop is not going on")
	}
	close(held)
	testkit.Until(t, "the end of the stop", func() bool { return answers.len() == 2 })
	fsys, err := w.env.OpenFS(w.path)
	if err != nil {
		t.Fatal(err)
	}
	defer fsys.Close()
	if _, clean, err := storage.TakeCleanShutdown(fsys); clean || err != nil {
		t.Errorf("clean %v, %v", clean, err)
	}
}
