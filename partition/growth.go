package partition

import (
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"syscall"

	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/actors/record"
	"github.com/troupe-broker/troupe/partition/internal/replica"
	"github.com/troupe-broker/troupe/partition/space"
	"github.com/troupe-broker/troupe/partition/storage"
)

var errNearlyFull = storage.Refusal(fmt.Errorf(
	"the disk is nearly full, and refuses the topics that grow fastest first: %w", syscall.ENOSPC))

// growth is how much each topic has grown in a log directory since its disk is space.Disk.Watched. It is safe on any
// thread.
type growth struct {
	watch atomic.Pointer[watch] // nil while there is enough space
}

type watch struct {
	mu      sync.Mutex
	byTopic map[protocol.TopicID]int64 // bytes
}

// counted is the size of a log that a watch has last seen.
type counted struct {
	by   *watch
	size int64
}

// of updates and returns the growth of a log's topic.
func (g *growth) of(topic protocol.TopicID, size int64, last *counted) int64 {
	g.watch.CompareAndSwap(nil, &watch{byTopic: map[protocol.TopicID]int64{}})
	w := g.watch.Load()
	if w == nil {
		return 0
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	if last.by == w {
		w.byTopic[topic] += size - last.size
	}
	*last = counted{w, size}
	return w.byTopic[topic]
}

// checkSpace refuses batches that would take the space which other topics, and the broker itself, still need.
func (k *keeper) checkSpace(out *replica.Out, follower bool) error {
	var disk space.Disk
	disk.Free, disk.Capacity = k.intake.tails.Space()
	g := &k.intake.growth
	if !disk.Watched() {
		if g.watch.Load() != nil {
			g.watch.Store(nil)
		}
		return nil
	}
	isData := func(b record.Batch) bool { return !b.IsControl() }
	if protocol.IsInternal(k.handle.TopicName) || !slices.ContainsFunc(out.Batches, isData) {
		return nil
	}
	grown := g.of(k.handle.Partition.Topic, k.log.Size(), &k.counted)
	if slices.ContainsFunc(out.Batches, record.Batch.IsControl) { // a transaction must be able to end
		grown, follower = 0, true
	}
	if !disk.Admits(int64(out.Bytes), grown, follower) {
		return errNearlyFull
	}
	return nil
}
