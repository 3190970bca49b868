package controller

import (
	"slices"
	"strings"

	"github.com/troupe-broker/troupe/actors/configrules"
	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/cluster/config"
	"github.com/troupe-broker/troupe/cluster/image"
)

// A restored topic needs more than its original settings: its history is in tiered storage, and it keeps some defaults
// of its original brokers. image.Topic.Config has all of that, so a broker of any release with backups serves the topic
// correctly. The topic's notes say which part is not the user's. These are their keys:
const (
	noteRestored = "restored"
	noteSecret   = "secret"
	// noteHistory has the topic's own remote.storage.enable, or is empty.
	noteHistory = "history"
	// noteInherited precedes the key of an original default, and noteApplied one that the topic does not override.
	noteInherited, noteApplied = "inherited:", "applied:"
)

// TopicSettings are a topic's settings by origin. Each list is sorted.
type TopicSettings struct {
	// Own are those that clients see on the topic, and alter.
	Own []protocol.ConfigEntry
	// inherited take the place of the brokers' defaults.
	inherited []protocol.ConfigEntry
	// history says that the topic stays in tiered storage whatever Own says.
	history          bool
	restored, secret bool
}

// SettingsOf returns those of a topic. It disregards a note that the controller of an earlier release has outdated.
func SettingsOf(img *image.Image, t *image.Topic) TopicSettings {
	s, notes := TopicSettings{Own: t.Config}, img.RestoreNotes(t.ID)
	for _, note := range notes {
		switch key, inherited := strings.CutPrefix(note.Key, noteInherited); {
		case inherited:
			value, stored := config.Find(t.Config, key)
			if stored {
				s.inherited = append(s.inherited, protocol.ConfigEntry{Key: key, Value: note.Value})
			}
			if _, applied := config.Find(notes, noteApplied+key); applied && value == note.Value {
				s.Own = withoutKey(s.Own, key)
			}
		case key == noteHistory && t.RemoteGeneration == 0:
			s.history = true
			s.Own = withoutKey(s.Own, config.RemoteEnable)
			if note.Value != "" {
				s.Own = withValue(s.Own, config.RemoteEnable, note.Value)
			}
		case key == noteRestored:
			s.restored = true
		case key == noteSecret:
			s.secret = true
		}
	}
	return s
}

func withoutKey(entries []protocol.ConfigEntry, key string) []protocol.ConfigEntry {
	return slices.DeleteFunc(slices.Clone(entries), func(e protocol.ConfigEntry) bool { return e.Key == key })
}

func withValue(entries []protocol.ConfigEntry, key, value string) []protocol.ConfigEntry {
	return config.Sort(append(slices.Clone(entries), protocol.ConfigEntry{Key: key, Value: value}))
}

// Effective returns the topic's own settings with the defaults of its original brokers, and the keys of the latter.
func (s TopicSettings) Effective() (all []protocol.ConfigEntry, inherited []string) {
	all = s.Own
	for _, e := range s.inherited {
		if _, own := config.Find(s.Own, e.Key); !own {
			all = withValue(all, e.Key, e.Value)
			inherited = append(inherited, e.Key)
		}
	}
	return all, inherited
}

// TieredByRestore reports whether only a restore keeps the topic in tiered storage.
func (s TopicSettings) TieredByRestore() bool { return s.history && !config.IsTiered(s.Own) }

// Describe is config.DescribeTopic. A default of the original brokers appears as a static broker setting.
func (s TopicSettings) Describe(v config.Values, names []string) []config.Entry {
	for _, e := range s.inherited {
		key := configrules.Topic(e.Key).Default
		v.Static = withValue(v.Static, key, e.Value)
		v.Default = withoutKey(v.Default, key)
		v.Dynamic = withoutKey(v.Dynamic, key)
	}
	return config.DescribeTopic(v, s.Own, names)
}

// stored returns image.Topic.Config.
func (s TopicSettings) stored() []protocol.ConfigEntry {
	all, _ := s.Effective()
	if s.history {
		return withValue(all, config.RemoteEnable, "true")
	}
	return all
}

func (s TopicSettings) notes() (notes []protocol.ConfigEntry) {
	add := func(key, value string) { notes = append(notes, protocol.ConfigEntry{Key: key, Value: value}) }
	if s.restored {
		add(noteRestored, "")
	}
	if s.secret {
		add(noteSecret, "")
	}
	if s.history {
		own, _ := config.Find(s.Own, config.RemoteEnable)
		add(noteHistory, own)
	}
	for _, e := range s.inherited {
		add(noteInherited+e.Key, e.Value)
	}
	_, applied := s.Effective()
	for _, key := range applied {
		add(noteApplied+key, "")
	}
	return config.Sort(notes)
}

// records returns those that give a topic these settings.
func (s TopicSettings) records(img *image.Image, t *image.Topic) []image.Record {
	stored := s.stored()
	out := difference(protocol.AlterResource{Type: protocol.ResourceTopic, Name: t.Name}, t.Config, stored)
	if config.IsTiered(t.Config) && !config.IsTiered(stored) { // which gives up the remote data
		out = append(out, &image.RemoteGenerationSet{Topic: t.ID, Generation: t.RemoteGeneration + 1})
	}
	return append(out, replaceConfig(image.RestoreResource(t.ID), img.RestoreNotes(t.ID), s.notes())...)
}
