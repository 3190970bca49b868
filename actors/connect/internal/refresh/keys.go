package refresh

import (
	"maps"
	"slices"

	"github.com/troupe-broker/troupe/actors/connect"
	"github.com/troupe-broker/troupe/actors/connect/convert"
)

// A table that is dropped while the task is stopped leaves nothing from which to make a void record. So the offset has
// a key of zeros for each table with a copy, as JSON with its schema. Most tables share theirs.

// keysMax bounds the tables whose key is stored.
const keysMax = 200

func keyConverter() connect.Converter {
	plugin, _ := connect.Plugins{Converters: convert.All}.Converter("JsonConverter") // it exists
	converter, _ := plugin.New(plugin.Settings.Filled(nil), true)
	return converter
}

// noteKey follows a change of a table's shape or copy.
func (t *Tracker) noteKey(tb *table) {
	if tb.copy == nil || tb.shape == nil || tb.shape == tb.keyFrom {
		return
	}
	tb.keyFrom = tb.shape
	events := t.run.DeleteOfNothing(tb.shape)
	if len(events) == 0 || events[0].Key.Schema == nil {
		return
	}
	key := events[0].Key
	values := key.Value.(*connect.Struct).Values
	key.Schema = key.Schema.Clone()
	key.Schema.Name, key.Value = "", &connect.Struct{Schema: key.Schema, Values: values}
	text, err := keyConverter().Write("", key)
	if err == nil && string(text) != tb.key {
		tb.key, t.dirty = string(text), true
	}
}

// storedKeys returns state.Keys.
func (t *Tracker) storedKeys() map[string][]Name {
	keys, count := map[string][]Name{}, 0
	for _, topic := range slices.Sorted(maps.Keys(t.tables)) {
		if tb := t.tables[topic]; tb.key != "" && count < keysMax && (tb.captured || tb.announce) {
			keys[tb.key] = append(keys[tb.key], tb.name)
			count++
		}
	}
	return keys
}

// loadKeys makes the tables of state.Keys known. Capture then finds those that are gone.
func (t *Tracker) loadKeys() {
	for key, names := range t.Keys {
		for _, name := range names {
			t.tables[t.topicOf(name)] = &table{name: name, captured: true, key: key, copy: &connect.Copy{Exists: true}}
		}
	}
}

// deleteOfNothing returns that of a table's last shape, or else of its stored key.
func (t *Tracker) deleteOfNothing(tb *table) []connect.Record {
	if tb.shape != nil {
		return t.run.DeleteOfNothing(tb.shape)
	}
	stored, err := keyConverter().Read("", []byte(tb.key))
	key, ok := stored.Value.(*connect.Struct)
	if err != nil || !ok {
		return nil
	}
	return t.run.DeleteOfKey(tb.name.Schema, tb.name.Table, key)
}
