package hold

import (
	"encoding/json"
	"fmt"
	"slices"

	"github.com/troupe-broker/troupe/actors/protocol"
)

// saved is the queue of a partition in a file.
type saved struct {
	Topic     [16]byte
	Partition int32
	Marks     []Mark
}

// Save returns the beginnings of the waits that are older than a time, for Restore. It is nil if there are none.
func (h *Holds) Save(before int64) []byte {
	h.mu.Lock()
	defer h.mu.Unlock()
	var all []saved
	for tp, q := range h.queues {
		old := slices.DeleteFunc(slices.Clone(q), func(m Mark) bool { return m.Since > before })
		if len(old) > 0 {
			all = append(all, saved{tp.Topic, tp.Partition, old})
		}
	}
	if all == nil {
		return nil
	}
	slices.SortFunc(all, func(a, b saved) int { return a.partition().Compare(b.partition()) })
	content, _ := json.Marshal(all) // it cannot fail
	return content
}

func (s saved) partition() protocol.TopicPartition {
	return protocol.TopicPartition{Topic: s.Topic, Partition: s.Partition}
}

// Restore continues the waits of an earlier process. It precedes Allow, and changes nothing if it fails.
func (h *Holds) Restore(content []byte) error {
	var all []saved
	if len(content) == 0 {
		return nil
	} else if err := json.Unmarshal(content, &all); err != nil {
		return err
	}
	for _, s := range all {
		var last Mark
		for _, m := range s.Marks {
			if m.Before <= last.Before || m.Since <= 0 {
				return fmt.Errorf("invalid wait for the offset %d of %v", m.Before, s.partition())
			}
			last = m
		}
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	for _, s := range all {
		h.queues[s.partition()] = s.Marks
	}
	return nil
}
