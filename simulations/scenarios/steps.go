package scenarios

import (
	"slices"

	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/cluster/image"
	"github.com/troupe-broker/troupe/partition"
	"github.com/troupe-broker/troupe/simulations/internal/check"
)

// leadership is one epoch of one partition: it has one leader (I-LEADER1).
type leadership struct {
	key   protocol.TopicPartition
	epoch protocol.LeaderEpoch
}

// checkStep runs after everything that the process does, and looks at the partitions that showed something new meanwhile.
func (l *life) checkStep() {
	if l.broker == nil {
		return
	}
	if img := l.broker.Images().Load(); img != l.image {
		l.traceImage(l.image, img)
		l.image = img
		l.node.run.heard(img)
	}
	for _, h := range l.changed {
		if l.broker.Table().Get(h.Partition) == h { // it may have gone
			l.traceView(h.Partition, h.View())
			l.checkView(h.Partition, h.View())
		}
	}
	clear(l.changed)
	l.changed = l.changed[:0]
}

// traceStep is checkStep without the checks.
func (l *life) traceStep() {
	if l.broker == nil {
		return
	}
	if img := l.broker.Images().Load(); img != l.image {
		l.traceImage(l.image, img)
		l.image = img
	}
	for _, h := range l.changed {
		l.traceView(h.Partition, h.View())
	}
	l.changed = l.changed[:0]
}

// noteChanged hears of every view.
func (l *life) noteChanged(h *partition.Handle) {
	l.node.run.noteUploaded(h)
	if last := len(l.changed) - 1; last < 0 || l.changed[last] != h {
		l.changed = append(l.changed, h)
	}
}

// traceView tells of what a node shows of a partition.
func (l *life) traceView(key protocol.TopicPartition, v *partition.View) {
	t := l.node.run.world.Trace
	if !t.On() {
		return
	}
	was := l.traced[key]
	l.traced[key] = v
	if was != nil && was.Err == v.Err && was.Leader == v.Leader && was.LeaderEpoch == v.LeaderEpoch &&
		was.HighWatermark == v.HighWatermark && was.LogEndOffset == v.LogEndOffset && was.LogStartOffset == v.LogStartOffset {
		return
	}
	t.Printf("%s: %v shows %d..%d, high watermark %d, leads %v in epoch %d, %s", l.node.host.Name, key, v.LogStartOffset, v.LogEndOffset, v.HighWatermark, v.Leader,
		v.LeaderEpoch, v.Err.Name())
}

// traceImage tells of what a node learns about who has which partition.
func (l *life) traceImage(was, img *image.Image) {
	if !l.node.run.world.Trace.On() {
		return
	}
	for t := range img.EachTopic {
		for i, p := range t.EachPartition {
			var before *image.Partition
			if was != nil {
				if old, ok := was.TopicByID(t.ID); ok {
					before, _ = old.Partition(i)
				}
			}
			if p != before {
				l.node.run.world.Trace.Printf("%s: %v-%d is led by %d in epoch %d, in sync are %v, eligible %v, partition epoch %d", l.node.host.Name, t.ID, i, p.Leader,
					p.LeaderEpoch, p.ISR, p.ELR(), p.PartitionEpoch)
			}
		}
	}
}

// checkView holds a view to itself, to those before it in this life, and to what other nodes lead.
func (l *life) checkView(key protocol.TopicPartition, v *partition.View) {
	if v.Err == protocol.KafkaStorageError && l.node.host.Disk.Injected > l.injected && !slices.Contains(l.offline, key) {
		l.offline = append(l.offline, key)
		l.node.fault(check.Fault{Kind: check.LogFailed, Key: key})
	}
	if v.Err != protocol.None {
		return // what it says of offsets is from before the error
	}
	r, n := l.node.run, l.node.id
	if v.LogStartOffset > v.LastStableOffset || v.LastStableOffset > v.HighWatermark || v.HighWatermark > v.LogEndOffset {
		r.world.Fail("step: %v on node %d: log start %d, last stable offset %d, high watermark %d, log end %d", key, n,
			v.LogStartOffset, v.LastStableOffset, v.HighWatermark, v.LogEndOffset)
	}
	if r.checkMatch(key, n, v); !v.Leader {
		return // what a follower knows of the high watermark is hearsay
	}
	// A log that is opened again in the middle of a life has to find its high watermark first, and says so (View.EpochStartOffset).
	if was := l.highest[key]; v.HighWatermark < was && v.HighWatermark >= v.EpochStartOffset {
		r.world.Fail("step: %v on node %d: the high watermark goes back from %d to %d", key, n, was, v.HighWatermark)
	}
	l.highest[key] = max(l.highest[key], v.HighWatermark)
	at := leadership{key, v.LeaderEpoch}
	other, led := r.leaders[at]
	if led && other != n {
		r.world.Fail("step: %v is led by nodes %d and %d in epoch %d", key, other, n, v.LeaderEpoch)
	}
	if r.leaders[at] = n; !led {
		r.elected(key, n, v)
	}
	if c := r.committed[key]; v.HighWatermark > c.end {
		c.end, c.under = v.HighWatermark, max(c.under, v.PartitionEpoch)
		r.committed[key] = c
		r.checkCandidates(key)
	}
}

// committed is what the leaders of a partition have shown to be committed: how much, and who did last.
type committed struct {
	end   int64                   // exclusive
	under protocol.PartitionEpoch // the latest decision that any of it was committed under
	by    protocol.NodeID
	epoch protocol.LeaderEpoch
	since check.Instant // when by was elected
}

// elected holds a new leader to those before it: what was committed is in its log (I-COMPLETE).
func (r *run) elected(key protocol.TopicPartition, n protocol.NodeID, v *partition.View) {
	c := r.committed[key]
	if v.LeaderEpoch < c.epoch {
		return // it was elected before them, and starts or hears of it only now
	}
	if v.LogEndOffset < c.end && r.kept(key, v) {
		r.world.Fail("step: node %d leads %v in epoch %d with a log that ends at %d; node %d had committed up to %d in epoch %d", n, key, v.LeaderEpoch,
			v.LogEndOffset, c.by, c.end, c.epoch)
	}
	if c.by != 0 && c.by != n {
		r.count("leaders replaced")
	}
	if c.by, c.epoch = n, v.LeaderEpoch; r.bucket != nil {
		c.since = r.stage.Rec.Now()
	}
	r.committed[key] = c
}
