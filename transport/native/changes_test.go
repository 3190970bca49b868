package native

import (
	"slices"
	"testing"

	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/cluster/image"
)

func TestTheFirstMetadataMayComeFromASnapshot(t *testing.T) {
	var c changes
	c.add(-1, &image.Delta{})
	c.add(39, &image.Delta{})
	if ids, ok := c.since(25); ok {
		t.Errorf("only %v are said to have changed since offset 25", ids)
	}
}

// TestNoChangeIsMissed: what changed after an offset is told, or that this is not known; of every hundredth offset.
func TestNoChangeIsMissed(t *testing.T) {
	const topics = 5
	id := func(offset int) protocol.TopicID { return protocol.TopicID{byte(offset % topics)} }
	var c changes
	if _, ok := c.since(-1); ok {
		t.Error("something is known before the first image")
	}
	first, last := 7, 7+3*changesMax
	for at := first; at <= last; at++ {
		c.add(int64(at), &image.Delta{Partitions: []protocol.TopicPartition{{Topic: id(at)}, {Topic: id(at), Partition: 1}}})
	}
	if len(c.log) > changesMax || len(c.log) < changesMax/2-1 {
		t.Errorf("%d changes are kept", len(c.log))
	}
	told := 0
	for known := first - 1; known <= last+1; known += 101 {
		ids, ok := c.since(int64(known))
		if !ok {
			continue
		}
		told++
		for at := known + 1; at <= min(last, known+topics); at++ {
			if !slices.Contains(ids, id(at)) {
				t.Fatalf("who knows %d is not told of %d", known, at)
			}
		}
		if len(ids) != min(topics, max(0, last-known)) {
			t.Fatalf("who knows %d is told of %d topics", known, len(ids))
		}
	}
	if told < changesMax/2/101 {
		t.Errorf("only %d are told what changed", told)
	}
}

func TestANewClientGetsAllTopicsIfTheFirstImageWasEmpty(t *testing.T) {
	var c changes
	c.add(-1, &image.Delta{})
	c.add(0, &image.Delta{TopicsCreated: []protocol.TopicID{{1}}})
	if _, ok := c.since(-1); ok {
		t.Error("it gets only the changes")
	}
}
