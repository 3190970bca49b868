package scenarios

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"io"
	"strconv"
	"strings"
	"time"

	"github.com/troupe-broker/troupe/actors/protocol"
	broker "github.com/troupe-broker/troupe/cmd/node"
	"github.com/troupe-broker/troupe/partition"
	"github.com/troupe-broker/troupe/simulations/internal/check"
	"github.com/troupe-broker/troupe/simulations/sim"
)

// Tiering is the part of a plan that concerns the object store.
type Tiering struct {
	Limits partition.RemoteLimits
	Faults sim.BucketFaults
	// The means of the times between outages for all nodes, for one node, and periods of 403. Zero means never.
	Outages, Unreachable, Denials time.Duration
	// Moves adds a second store, and an operator who moves between the two.
	Moves bool
}

// Tiered is any of the swarms with tiered topics, short local retention and a faulty object store.
func Tiered(seed uint64, trace io.Writer) *Result {
	r := RunPlan(seed, drawTieredPlan(seed), trace)
	r.Scenario = "tiered"
	return r
}

func drawTieredPlan(seed uint64) Plan {
	plan, s := DrawPlan(seed), sim.NewStream(seed, "tiered")
	switch seed % 8 {
	case 0:
	case 1:
		drawTransactions(&plan, s)
	case 2:
		drawCompaction(&plan, s)
	case 3:
		drawGroups(&plan, s)
	case 4:
		if s.Chance(0.7) {
			drawCluster(&plan, s)
		}
		drawShares(&plan, s)
	case 5:
		drawCompactedCluster(&plan, s)
	default:
		drawCluster(&plan, s)
		drawLate(&plan, s)
	}
	plan.Clients.Tiered, plan.Tiering = []float64{0.7, 1, 1}[s.IntN(3)], drawTiering(s)
	plan.Span = min(plan.Span, 12*time.Second)
	return plan
}

// drawCompactedCluster makes a plan one of compacted topics with replicas.
func drawCompactedCluster(p *Plan, s *sim.Stream) {
	together(p, s, 3)
	drawCompaction(p, s)
	p.Clients.NearWrap, p.Clients.OldVersions, p.Settle = false, 0, 0 // see drawCluster
	p.Clients.FetchBytes = max(p.Clients.FetchBytes, 1000)
	if wires := s.Duration(300*time.Millisecond, 4*time.Second); s.Chance(0.7) {
		p.Wires = wires
	}
}

func drawTiering(s *sim.Stream) *Tiering {
	chance := func(p, most float64) float64 {
		if drawn := s.Float64() * most; s.Chance(p) {
			return drawn
		}
		return 0
	}
	mean := func(p float64) time.Duration {
		if drawn := s.Duration(time.Second, 6*time.Second); s.Chance(p) {
			return drawn
		}
		return 0
	}
	return &Tiering{
		Limits: partition.RemoteLimits{
			ObjectBytes: s.Between(1024, 16<<10), UploadInterval: s.Duration(50*time.Millisecond, time.Second),
			PageExtents: 2 + s.IntN(3), SharedExtents: 3, SnapshotEvery: 8,
		},
		Faults: sim.BucketFaults{
			Latency: s.Duration(time.Millisecond, 20*time.Millisecond),
			Slow:    chance(0.5, 0.03), SlowMean: s.Duration(100*time.Millisecond, 3*time.Second),
			Fail: chance(0.5, 0.1), LostResponse: chance(0.5, 0.1),
			Late: chance(0.5, 0.1), LateMean: s.Duration(10*time.Millisecond, 3*time.Second),
		},
		Outages: mean(0.3), Unreachable: mean(0.3), Denials: mean(0.2),
	}
}

func (t *Tiering) settings() []protocol.ConfigEntry {
	interval := strconv.FormatInt(t.Limits.UploadInterval.Milliseconds(), 10)
	return []protocol.ConfigEntry{
		{Key: "remote.storage.url", Value: firstStore},
		{Key: "remote.log.manager.task.interval.ms", Value: "200"},
		{Key: "remote.storage.upload.interval.ms", Value: interval},
	}
}

// newBucket creates the object store of a run. Only the entries of the catalog have more than one writer.
func newBucket(w *sim.World) *sim.Bucket {
	b := w.NewBucket()
	b.Contested = func(key string) bool { return strings.HasPrefix(key, "catalog/") }
	return b
}

// connectBucket gives a process its client of the object store, if the run has one.
func (r *run) connectBucket(n *node, p *sim.Process, c *broker.Config) {
	if r.bucket != nil {
		c.ObjectStore = r.bucket.Client(p)
		c.AdjustRemote = func(l *partition.RemoteLimits) { *l = r.plan.Tiering.Limits }
	}
	if r.storeMover != nil {
		r.storeMover.connect(n, p, c)
	}
}

// breakBucket starts the faults of the object store.
func (m *nemesis) breakBucket() {
	b, t := m.bucket, m.plan.Tiering
	b.Faults = t.Faults
	if t.Moves {
		m.every("bucket/move", moveStep, m.storeMover.step)
	}
	m.every("bucket/outage", t.Outages, func(s *sim.Stream) {
		b.Down = true
		m.world.After(s.Exp(time.Second), func() { b.Down = false })
	})
	m.every("bucket/denial", t.Denials, func(s *sim.Stream) {
		b.Denied = true
		m.world.After(s.Exp(time.Second), func() { b.Denied = false })
	})
	m.strike("bucket/unreachable", t.Unreachable, func(n *node, s *sim.Stream) {
		b.Unreachable = n.host
		m.world.After(s.Exp(2*time.Second), func() { b.Unreachable = nil })
	})
}

// inBucket reports whether an object has the batch of an acknowledged send.
func (r *run) inBucket(op *check.Op) bool {
	base := binary.BigEndian.AppendUint64(nil, uint64(op.Offset))
	for key, b := range r.storedObjects {
		if !strings.HasPrefix(key, "shared/") && !strings.Contains(key, op.Key.Topic.String()) {
			continue
		}
		for i := bytes.Index(b, base); i >= 0; i = bytes.Index(b, base) {
			if holds(b[i:], op.Offset, len(op.Values)) {
				return true
			}
			b = b[i+1:]
		}
	}
	return false
}

// awaitUploads requires, with all faults healed, that uploads catch up and that no node reports a problem.
func (r *run) awaitUploads() bool {
	if r.bucket == nil {
		return true
	}
	for end := r.world.Now() + livenessMax; len(r.world.Failures()) == 0; r.world.RunFor(100 * time.Millisecond) {
		err := r.tieringPending(r.explains)
		if err == nil {
			return true
		}
		if r.world.Now() > end || r.loops() {
			r.world.Fail("tiering: after %v without faults %v", livenessMax, err)
		}
	}
	return false
}

// tieringPending returns the first reason why tiered storage is not at rest. expected problems are none.
func (r *run) tieringPending(expected func(partition.RemoteProblem) bool) (err error) {
	for _, n := range r.nodes {
		if !n.ready() {
			return fmt.Errorf("node %d is not ready", n.id)
		}
		table := n.life.broker.Table()
		status := n.life.broker.RemoteStorage().Status(table)
		for _, p := range status.Problems {
			if !expected(p) {
				return fmt.Errorf("node %d reports %s of %s %v: %s", n.id, p.Kind, p.Task, p.Partition, p.Reason)
			}
		}
		if status.PendingBytes > 0 && !r.strandsRecords() {
			return fmt.Errorf("node %d has %d bytes to upload", n.id, status.PendingBytes)
		}
		table.Each(func(h *partition.Handle) bool {
			v := h.View()
			if v.Err != protocol.None || !v.Leader || r.strandsRecords() && r.damage.of(h.Partition) {
				return true
			}
			if remote := v.RemoteLog(); remote.Tiered && (!remote.Known || remote.End < v.LastStableOffset) {
				err = fmt.Errorf("node %d has uploaded %+v of %v, which is stable up to %d",
					n.id, remote, h.Partition, v.LastStableOffset)
			}
			return err == nil
		})
		if err != nil {
			return err
		}
	}
	if r.storeMover != nil {
		return r.storeMover.deleteIfMoved()
	}
	return nil
}

// strandsRecords reports whether the nemesis has destroyed the only copy of records, which are then never uploaded.
func (r *run) strandsRecords() bool { return r.plan.Rot+int(r.plan.NewDisk) > 0 && r.damage.any() }

// outOfRange holds that a leader never denies having a committed record of a tiered topic that nobody has deleted.
func (r *run) outOfRange(n protocol.NodeID, key protocol.TopicPartition, offset int64, began check.Instant) {
	t, c := r.topic(key), r.committed[key]
	if t != nil && t.Tiered && !t.Retains && !r.stage.Excused(t) && c.by == n && c.since < began &&
		offset >= r.stage.Trimmed(key) && offset < c.end {
		r.world.Fail("tiering: leader %d responds OFFSET_OUT_OF_RANGE for offset %d of %v", n, offset, key)
	}
}

// noteUploaded remembers how far a node has seen a partition uploaded.
func (r *run) noteUploaded(h *partition.Handle) {
	if v := h.View(); r.bucket != nil && v.Err == protocol.None {
		if remote := v.RemoteLog(); remote.End > remote.Start {
			r.uploaded[h.Partition] = max(r.uploaded[h.Partition], remote.End)
		}
	}
}

// explains reports whether a lasting problem is the correct report of a fault that has destroyed records.
func (r *run) explains(p partition.RemoteProblem) bool {
	if p.Partition == (protocol.TopicPartition{}) {
		return false
	}
	t := r.topic(p.Partition)
	return r.damage.of(p.Partition) || p.Kind == "set_aside" && t != nil && r.mayLose(t)
}

// countBucket adds what the object store has seen to the counts of the run.
func (r *run) countBucket() {
	if r.bucket == nil {
		return
	}
	for what, n := range r.bucket.Seen {
		r.seen["bucket: "+what] += n
	}
}

// countRemoteRead notes a final read that began below a leader's own files, so that it came from the object store.
func (r *run) countRemoteRead() {
	for _, key := range r.final.Order {
		if p := r.decided(key); p != nil && p.Leader != protocol.NoNode {
			if v := r.nodes[p.Leader-1].view(key); v != nil && v.LocalStartOffset() > v.LogStartOffset {
				r.count(readFromBucket)
			}
		}
	}
}

const readFromBucket = "partitions read from the bucket"

var sometimesTiered = []string{
	readFromBucket, "leaders replaced", "DeleteRecords NONE", "bucket: read range", "bucket: delete", "bucket: slow",
	"bucket: down", "bucket: denied", "bucket: failed", "bucket: retried", "bucket: response lost", "bucket: late",
	"bucket: written after a crash",
}
