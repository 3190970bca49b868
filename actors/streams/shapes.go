package streams

import (
	"fmt"
	"strings"

	"github.com/troupe-broker/troupe/actors/streams/state"
)

// The shape of a store is what its rows mean beyond their bytes: the windows of an aggregate, or the partition count of
// the topic that it is restored from. The metadata of a task's offsets has a word for each store that has one: the
// first characters of its changelog's topic ID, "=", and the shape.
const shapeIDLength = 8

// shape describes windows. The gap of sessions can change, since a session is stored with both its ends.
func (w Windows) shape() string {
	switch w.kind {
	case timeWindows:
		return fmt.Sprintf("window/%d/%d", w.size, w.advance)
	case slidingWindows:
		return fmt.Sprint("sliding/", w.size)
	case sessionWindows:
		return "session"
	}
	return ""
}

// ChangelogInfo returns the ID and the partition count of a store's Changelog.
type ChangelogInfo func(topic string) (id [16]byte, partitions int32)

// shapeOf returns the start of a store's word, or "" if the topic has no ID, and the store's shape, or "".
func (p *Part) shapeOf(s state.Spec, info ChangelogInfo) (prefix, shape string) {
	id, partitions := info(p.Changelog(s.Name))
	if id == [16]byte{} {
		return "", ""
	}
	shape = p.options.shapes[s.Name]
	if p.SourceAsChangelog(s.Name) {
		shape = fmt.Sprint("partitions/", partitions)
	}
	return endOf(id)[:shapeIDLength] + "=", shape
}

// NoteShapes adds the shapes of the part's stores to the metadata of a task's offsets.
func (p *Part) NoteShapes(metadata string, info ChangelogInfo) string {
	for _, s := range p.Stores {
		if prefix, shape := p.shapeOf(s, info); shape != "" {
			metadata += " " + prefix + shape
		}
	}
	return strings.TrimSpace(metadata)
}

// CheckShapes returns an error if the metadata of a committed offset says that a store was written with other windows,
// or from fewer partitions, than it has now.
func (p *Part) CheckShapes(metadata string, info ChangelogInfo) error {
	for _, s := range p.Stores {
		prefix, shape := p.shapeOf(s, info)
		for word := range strings.FieldsSeq(metadata) {
			was, its := strings.CutPrefix(word, prefix)
			switch {
			case prefix == "" || !its || was == shape:
			case p.SourceAsChangelog(s.Name):
				return fmt.Errorf("topic %s, from which store %q is restored, has grown (%s, now %s), so a key may "+
					"have rows in two partitions: write its data to a new topic, or read it with "+
					"ToTable(Repartition(...)) and reset the application", p.Changelog(s.Name), s.Name, was, shape)
			default:
				return fmt.Errorf("store %q was written with other windows (%s, now %q; times in ms): reset the "+
					"application, or rename the store and set StoreConfig.AllowEmpty", s.Name, was, shape)
			}
		}
	}
	return nil
}
