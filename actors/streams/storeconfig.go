package streams

import (
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/troupe-broker/troupe/actors/streams/state"
)

// StoreConfig configures a store. Source: Materialized.
type StoreConfig struct {
	// Changelog has topic settings for the changelog, which are added to the defaults or replace them.
	Changelog map[string]string
	// SourceAsChangelog restores the table of TableFrom from its own topic, which should be compacted. The store then
	// has no changelog topic. It is what Kafka Streams does with topology.optimization=all.
	SourceAsChangelog bool
	// Cache emits only the last update of each key in a commit interval, as the record cache of Kafka Streams does. It
	// is for the store of a table that is not versioned.
	Cache bool
	// AllowEmpty lets the store start without the state for input that the application has already consumed: because
	// the store is new, or because its changelog was deleted. Otherwise the application refuses to run.
	AllowEmpty bool
}

// ConfigureStore configures the store with a name, before or after the step that uses it is added.
func (b *Builder) ConfigureStore(name string, c StoreConfig) {
	if _, twice := b.configs[name]; twice {
		b.fail("store %q is configured twice: use one StoreConfig", name)
	}
	c.Changelog = maps.Clone(c.Changelog)
	b.configs[name] = c
}

// sourceTable is a store that has the records of a topic, unchanged.
type sourceTable struct {
	topic   string
	restore func(s *state.Store, in *Input) error
}

func newSourceTable[K, V any](s *Stream[K, V]) sourceTable {
	return sourceTable{s.topic.Name, func(store *state.Store, in *Input) error {
		var r Record[K, V]
		// An unreadable record was skipped by a handler. Without one it was readable, and the serde has changed.
		if err := parse(s.topic, in, &r, true); errors.Is(err, ErrUnavailable) {
			return err
		} else if err != nil && s.b.onDeserialization == nil {
			return fmt.Errorf("offset %d is unreadable, and there is no Builder.OnDeserializationError to skip it: %w",
				in.Offset, err)
		} else if err != nil || r.NoKey || isNull[K]()(r.Key) {
			return nil
		}
		key, err := s.key.Append(nil, r.Key)
		if err != nil {
			return err
		}
		var value []byte
		if !r.NoValue && !isNull[V]()(r.Value) {
			if value, err = s.value.Append([]byte{}, r.Value); err != nil {
				return err
			}
		}
		return store.Restore(key, value, r.Timestamp)
	}}
}

func (b *Builder) checkStoreConfigs() (errs []error) {
	restored := map[string]string{}
	for _, name := range slices.Sorted(maps.Keys(b.configs)) {
		c, owner := b.configs[name], b.tables[name]
		source, fromTopic := b.sourceTables[name]
		var problem string
		switch _, exists := b.specs[name]; {
		case !exists:
			problem = "there is no such store; the stores are: " + join(slices.Sorted(maps.Keys(b.specs)))
		case c.SourceAsChangelog && !fromTopic:
			problem = "SourceAsChangelog needs an unversioned table that is read directly from one topic"
		case c.SourceAsChangelog && len(c.Changelog) > 0:
			problem = "with SourceAsChangelog it has no changelog topic to configure"
		case c.SourceAsChangelog && restored[source.topic] != "":
			problem = "its topic is already the changelog of store " + restored[source.topic]
		case c.Cache && (owner == nil || b.specs[name].Kind == state.Versioned):
			problem = "Cache needs the store of a table that is not versioned"
		case c.Cache && owner.feedsTableJoin():
			problem = "with Cache, a join of tables would see rows before their updates: remove Cache"
		}
		if c.SourceAsChangelog {
			restored[source.topic] = name
		}
		if problem != "" {
			errs = append(errs, fmt.Errorf("cannot configure store %q: %s", name, problem))
		}
	}
	return errs
}

// feedsTableJoin reports whether the changes that a node gives reach a join of tables without becoming a stream.
func (n *node) feedsTableJoin() bool {
	return slices.ContainsFunc(n.children, func(c *node) bool {
		return c.joinsTables || !c.newOnly && c.feedsTableJoin()
	})
}

// SourceAsChangelog reports whether the Changelog of a store is one of the part's Sources. A task does not write to it,
// and restores from it up to the committed offset.
func (p *Part) SourceAsChangelog(store string) bool {
	return p.options != nil && p.options.configs[store].SourceAsChangelog
}

// StoreConfig returns the configuration of a store.
func (p *Part) StoreConfig(store string) StoreConfig { return p.options.configs[store] }

// ChangelogSettings are the topic settings of a store's changelog, with those of its StoreConfig.
func (p *Part) ChangelogSettings(s state.Spec) map[string]string {
	settings := ChangelogSettings(s)
	maps.Copy(settings, p.StoreConfig(s.Name).Changelog)
	return settings
}

// Restore puts a record of a store's Changelog into the store.
func (p *Part) Restore(s *state.Store, in *Input) error {
	if p.SourceAsChangelog(s.Name) {
		return p.options.sourceTables[s.Name].restore(s, in)
	}
	return s.Restore(in.Key, in.Value, in.Timestamp)
}
