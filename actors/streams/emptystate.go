package streams

import (
	"errors"
	"fmt"
	"slices"
	"strings"
)

// ErrStateMissing is in the error of an application that has consumed input for which a store has no state.
var ErrStateMissing = errors.New("state is missing")

// ResetMetadata is the metadata of offsets that a reset has committed. The application then starts with empty stores.
const ResetMetadata = "reset"

// Committed is the committed offset of a partition.
type Committed struct {
	Topic    string
	Offset   int64 // -1 if there is none
	LogStart int64
	Metadata string
}

// consumed reports whether an offset stands for processed records. A tool that rewinds to the start of the log commits
// that offset without metadata.
func (c Committed) consumed() bool {
	return c.Offset > 0 && c.Metadata != ResetMetadata && (c.Offset > c.LogStart || c.Metadata != "")
}

// CheckEmptyChangelog is for a store whose changelog has never had a record. It returns an error with ErrStateMissing
// if the offsets say that the store should have state. changelog is the ID of the topic, and exists is false if there
// is no such topic. offsets are those of the group, or of one task.
//
// A changelog can be empty rightly, if no record has reached the store. Offsets that this package has committed name
// the changelogs that they belong to (see NoteEnd). With other offsets, only a missing topic or the empty changelog of
// a topic's own table shows that state is missing.
func (p *Part) CheckEmptyChangelog(store string, changelog [16]byte, exists bool, offsets []Committed) error {
	if c := p.StoreConfig(store); c.AllowEmpty || c.SourceAsChangelog {
		return nil
	}
	source, fromTopic := p.options.sourceTables[store]
	upstream := p.of.Upstream(store)
	var evidence *Committed
	for i, c := range offsets {
		one := map[string]int32{c.Topic: 1}
		own := slices.Contains(p.Inputs(one), c.Topic)
		switch {
		case exists && (changelog == [16]byte{} || strings.Contains(c.Metadata, endOf(changelog))):
			return nil
		case !c.consumed() || evidence != nil || !slices.Contains(p.of.Expand(upstream, one), c.Topic):
		case !exists, own && strings.Contains(c.Metadata, ":"), fromTopic && c.Topic == source.topic:
			evidence = &offsets[i]
		}
	}
	if evidence == nil {
		return nil
	}
	fix := ""
	if fromTopic {
		fix = "set StoreConfig.SourceAsChangelog to restore it from " + source.topic +
			", as Kafka Streams does with topology.optimization; or "
	}
	return fmt.Errorf("%w: the application has consumed %s up to offset %d, but %s, the changelog of store %q, is "+
		"missing or empty: %sreset the application; or set StoreConfig.AllowEmpty (Builder.ConfigureStore) to "+
		"continue with an empty store",
		ErrStateMissing, evidence.Topic, evidence.Offset, p.Changelog(store), store, fix)
}
