package config

import (
	"cmp"
	"slices"

	"github.com/troupe-broker/troupe/actors/protocol"
)

// Source says where a value comes from, numbered as in DescribeConfigs (DescribeConfigsResponse.ConfigSource).
type Source int8

const (
	TopicSource          Source = 1
	DynamicBrokerSource  Source = 2
	DynamicDefaultSource Source = 3
	StaticBrokerSource   Source = 4
	DefaultSource        Source = 5
	LoggerSource         Source = 6 // of the levels of loggers
	ClientMetricsSource  Source = 7
	GroupSource          Source = 8
)

// Values are a broker's settings by source, each sorted by key without duplicates (Sort). The zero value is a broker on defaults.
type Values struct {
	Static  []protocol.ConfigEntry // server.properties, then command line
	Default []protocol.ConfigEntry // dynamic, cluster-wide: Image.DefaultBrokerConfig
	Dynamic []protocol.ConfigEntry // dynamic, this broker: Image.BrokerConfig

	// Provided are the references that were resolved in Static. DescribeBroker hides those settings.
	Provided []Provided
}

// Fitting are the settings that go together with the static ones. Dynamic ones were checked when they were made: but those of the cluster by another
// broker, and all of them with the static ones of that time. What does not fit has no effect, and is no reason for a broker to end: Kafka leaves it
// out, too (DynamicBrokerConfig.removeInvalidConfigs).
func (v Values) Fitting() Values {
	if len(v.Default)+len(v.Dynamic) == 0 || v.fits() {
		return v
	}
	out := Values{Static: v.Static}
	for _, e := range v.Default {
		if with := (Values{Static: v.Static, Default: append(slices.Clip(out.Default), e)}); with.fits() {
			out = with
		}
	}
	for _, e := range v.Dynamic {
		if with := (Values{Static: v.Static, Default: out.Default, Dynamic: append(slices.Clip(out.Dynamic), e)}); with.fits() {
			out = with
		}
	}
	return out
}

// Equal reports whether each source has the same settings.
func (v Values) Equal(other Values) bool {
	return slices.Equal(v.Static, other.Static) && slices.Equal(v.Default, other.Default) &&
		slices.Equal(v.Dynamic, other.Dynamic)
}

func (v Values) fits() bool {
	_, err := NewBroker(v)
	return err == nil
}

// Sort orders entries by key; of several with one key the last stays. The result may share memory with entries.
func Sort(entries []protocol.ConfigEntry) []protocol.ConfigEntry {
	slices.Reverse(entries)
	slices.SortStableFunc(entries, func(a, b protocol.ConfigEntry) int { return cmp.Compare(a.Key, b.Key) })
	return slices.CompactFunc(entries, func(a, b protocol.ConfigEntry) bool { return a.Key == b.Key })
}

// Find looks a key up in sorted entries.
func Find(entries []protocol.ConfigEntry, key string) (string, bool) {
	i, ok := slices.BinarySearchFunc(entries, key, func(e protocol.ConfigEntry, key string) int { return cmp.Compare(e.Key, key) })
	if !ok || entries[i].Null {
		return "", false
	}
	return entries[i].Value, true
}

// layers lists the sources from strongest to weakest.
func (v *Values) layers() [3]layer {
	return [3]layer{{v.Dynamic, DynamicBrokerSource}, {v.Default, DynamicDefaultSource}, {v.Static, StaticBrokerSource}}
}

type layer struct {
	entries []protocol.ConfigEntry
	source  Source
}

// found is a value and which key of which source gave it.
type found struct {
	key    *Key
	text   string
	source Source
}

// lookup walks the sources, and in each the names in order. ok is false if only null defaults are left.
func (v *Values) lookup(names ...string) (f found, ok bool) {
	for _, l := range v.layers() {
		if len(l.entries) == 0 {
			continue
		}
		for _, name := range names {
			if text, set := Find(l.entries, name); set {
				k, _ := BrokerKey(name)
				return found{k, text, l.source}, true
			}
		}
	}
	for _, name := range names {
		if k, known := BrokerKey(name); known && !k.Null {
			return found{k, k.Default, DefaultSource}, true
		}
	}
	return found{}, false
}

// group is the key's synonyms, or itself.
func (k *Key) group() []string {
	if k.Synonyms != nil {
		return k.Synonyms
	}
	return []string{k.Name}
}

// agreedKeys decide what an acknowledged record survives, or where replicas are: nodes that differ in one would make different promises about one
// partition. In order.
var agreedKeys = []string{"default.replication.factor", "log.durability", "min.insync.replicas", "unclean.leader.election.enable"}

// Agreed are the values that a broker's own settings give to the keys which must be the same on all nodes; always the same keys, in order.
func Agreed(static []protocol.ConfigEntry) []protocol.ConfigEntry {
	v, out := Values{Static: static}, make([]protocol.ConfigEntry, 0, len(agreedKeys))
	for _, key := range agreedKeys {
		f, _ := v.lookup(key)
		out = append(out, protocol.ConfigEntry{Key: key, Value: f.text})
	}
	return out
}
