package native

import (
	"bytes"
	"slices"
	"sort"

	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/cluster/image"
)

// changesMax bounds the changes that are remembered. Who has missed more is told everything.
const changesMax = 8192

// changes are the topics that changed last.
type changes struct {
	from int64 // of what came after this offset nothing is missing; meaningless before the first image
	log  []change
	some bool // there was an image with metadata
}

type change struct {
	at    int64 // offset of the metadata; it never falls
	topic protocol.TopicID
}

// add remembers what an image changed. Of the first nobody knows what it changed, nor of one that changed who may know of which topics.
func (c *changes) add(offset int64, d *image.Delta) {
	if !c.some || d.ACLs {
		c.from, c.log, c.some = offset, nil, offset >= 0
		return
	}
	note := func(id protocol.TopicID) {
		if n := len(c.log); n == 0 || c.log[n-1] != (change{offset, id}) {
			c.log = append(c.log, change{offset, id})
		}
	}
	for _, p := range d.Partitions {
		note(p.Topic)
	}
	for _, id := range d.TopicsCreated {
		note(id)
	}
	for _, t := range d.TopicsDeleted {
		note(t.ID)
	}
	if over := len(c.log) - changesMax; over > 0 {
		over = max(over, changesMax/2) // not one by one
		c.from = c.log[over-1].at
		c.log = slices.Delete(c.log, 0, over)
	}
}

// since lists the topics that changed after an offset, each once; false if that is not known any more.
// A client at offset -1 knows nothing, so it needs all topics.
func (c *changes) since(offset int64) (ids []protocol.TopicID, ok bool) {
	if !c.some || offset < max(c.from, 0) {
		return nil, false
	}
	first := sort.Search(len(c.log), func(i int) bool { return c.log[i].at > offset })
	for _, x := range c.log[first:] {
		ids = append(ids, x.topic)
	}
	slices.SortFunc(ids, func(a, b protocol.TopicID) int { return bytes.Compare(a[:], b[:]) })
	return slices.Compact(ids), true
}
