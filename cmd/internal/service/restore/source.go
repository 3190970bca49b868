package restore

import (
	"bytes"
	"fmt"
	"slices"

	"github.com/troupe-broker/troupe/actors/configrules"
	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/actors/record"
	"github.com/troupe-broker/troupe/cluster/config"
	"github.com/troupe-broker/troupe/cluster/image"
	"github.com/troupe-broker/troupe/partition/backup"
)

// Source is a restore point with its metadata.
type Source struct {
	*backup.Point
	Settings *Settings
	Metadata []image.Record

	reader *backup.Reader
	// static are the settings of the restoring node.
	static []protocol.ConfigEntry
}

// Open loads a restore point, and checks that it has every partition of its topics.
func Open(r *backup.Reader, sel backup.Selector, then func(*Source, error)) {
	r.Open(sel, func(p *backup.Point, err error) {
		s := &Source{Point: p, reader: r}
		if err == nil {
			s.Settings, s.Metadata, err = DecodeSettings(p.Settings)
		}
		if err != nil {
			then(nil, err)
			return
		}
		for _, t := range s.Settings.Topics {
			if n := len(p.Partitions(t.Name)); n != int(t.Partitions) || n == 0 {
				then(nil, permanent{fmt.Errorf("the restore point has %d of the %d partitions of topic %s",
					n, t.Partitions, t.Name)})
				return
			}
		}
		then(s, nil)
	})
}

// selection is a topic of the source that a restore brings back.
type selection struct {
	Topic
	as         string
	partitions []backup.Partition
	// secret says that the original was, or is by now.
	secret bool
	// rewritten says that the records stay out of tiered storage, whatever their kind in the backup.
	rewritten bool
	// keepsOffsets says that the records keep their offsets even if they are written again.
	keepsOffsets bool
}

func (t selection) id() protocol.TopicID { return t.partitions[0].Topic }

// local reports whether its records are written again.
func (t selection) local() bool {
	return t.rewritten ||
		slices.ContainsFunc(t.partitions, func(p backup.Partition) bool { return p.Kind != backup.Data })
}

// renumbered reports whether its records get new offsets.
func (t selection) renumbered() bool { return t.local() && !t.keepsOffsets }

// selected returns the topics of a restore. The brokers create their internal ones themselves.
func (s *Source) selected(r *protocol.Restore, secret func(topic string) bool) (out []selection) {
	for _, t := range s.Settings.Topics {
		one := selection{Topic: t, as: t.Name, partitions: s.Partitions(t.Name)}
		if protocol.IsInternal(t.Name) || !r.OfCluster() && one.id() != r.Source || !selects(r.Selection, t.Name) {
			continue
		}
		if !r.OfCluster() {
			one.as = r.Name
		}
		one.secret = secret(t.Name) || encrypted(one.partitions)
		one.keepsOffsets = r.KeepsOffsets && s.canKeepOffsets(one)
		one.rewritten = one.secret || secret(one.as) || one.keepsOffsets && s.holdsState(one)
		out = append(out, one)
	}
	return out
}

func encrypted(partitions []backup.Partition) bool {
	return slices.ContainsFunc(partitions, func(p backup.Partition) bool { return p.Encrypted })
}

// settings returns the topic's. A copy under another name takes over neither the original's role nor its table.
func (t selection) settings() []protocol.ConfigEntry {
	return slices.DeleteFunc(entriesOf(t.Config), func(e protocol.ConfigEntry) bool {
		rule := configrules.Topic(e.Key)
		return t.as != t.Name && (rule.Owner != configrules.OwnerUser || rule.Feature == configrules.Tables)
	})
}

// command returns the one that begins a restore.
func (s *Source) command(r *protocol.Restore, secret func(topic string) bool) *protocol.BeginRestore {
	c := &protocol.BeginRestore{
		Restore: *r, Defaults: entriesOf(s.Settings.Defaults), NextProducerID: s.NextProducerID,
		LeaderEpoch: s.LeaderEpoch,
	}
	if r.OfCluster() {
		c.Records = s.Settings.Records
	}
	for _, t := range s.selected(r, secret) {
		topic := protocol.RestoredTopic{
			Name: t.as, Partitions: t.Partitions, ReplicationFactor: t.ReplicationFactor, Local: t.local(),
			Config: t.settings(), Inherited: t.Inherited, Secret: t.secret,
		}
		if r.OfCluster() {
			topic.ID = t.id()
		}
		c.Topics = append(c.Topics, topic)
	}
	return c
}

// setting returns the value that a topic had, which may be a default.
func (s *Source) setting(t Topic, key string) string {
	value, own := config.Find(entriesOf(t.Config), key)
	if !own {
		value, _ = config.Find(entriesOf(s.Settings.Defaults), key)
	}
	return value
}

func (s *Source) compacted(t Topic) bool {
	return slices.Contains(config.SplitList(s.setting(t, "cleanup.policy")), "compact")
}

// read returns the committed records of a partition. With compact, it is only the last one of each key.
func (s *Source) read(p backup.Partition, compact bool, then func([]record.Record, error)) {
	var all []record.Record
	last, replaced := map[string]int{}, 0
	squeeze := func() {
		all, replaced = slices.DeleteFunc(all, func(r record.Record) bool { return r.Offset < 0 }), 0
		for i, r := range all {
			if _, keyed := last[string(r.Key)]; keyed && r.Key != nil {
				last[string(r.Key)] = i
			}
		}
	}
	s.Records(p, func(r record.Record) error {
		if compact && r.Key != nil {
			if i, ok := last[string(r.Key)]; ok {
				all[i] = record.Record{Offset: -1}
				replaced++
			}
			last[string(r.Key)] = len(all)
		}
		all = append(all, clone(r))
		if replaced > 1024 && replaced > len(all)/2 {
			squeeze()
		}
		return nil
	}, func(err error) {
		squeeze()
		then(all, err)
	})
}

func clone(r record.Record) record.Record {
	r.Key = bytes.Clone(r.Key)
	r.Value = bytes.Clone(r.Value)
	r.Headers = slices.Clone(r.Headers)
	for i, h := range r.Headers {
		r.Headers[i] = record.Header{Key: string([]byte(h.Key)), Value: bytes.Clone(h.Value)}
	}
	return r
}
