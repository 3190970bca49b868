package controller

import (
	"cmp"
	"slices"

	"github.com/troupe-broker/troupe/actors/configrules"
	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/cluster/config"
	"github.com/troupe-broker/troupe/cluster/image"
)

// alterTopic decides a change of a topic's own settings to will.
func (d *decider) alterTopic(r protocol.AlterResource, will []protocol.ConfigEntry) ([]image.Record, protocol.Fault) {
	t, _ := d.img.Topic(r.Name) // settingsOf has found it
	before := SettingsOf(d.img, t)
	after := before
	after.Own = will
	after, tieringFault := d.alterTiering(t, before, after)
	effective, _ := after.Effective()
	records := after.records(d.img, t)
	f := cmp.Or(d.checkTopicSettings(effective), d.checkOwnTopic(t.Name, before.Own, will), tieringFault,
		d.checkIceberg(t.Name, before.Own, will), checkLevel(d.img, records...))
	if f.Failed() {
		return nil, f
	}
	d.claimTable(t.Name, will)
	return records, f
}

// alterTiering checks a change against the rules of tiered storage. If it turns tiering off while restored records are
// in the object store, they stay there: the original had them on its disks, but this topic has no other copy.
func (d *decider) alterTiering(t *image.Topic, before, after TopicSettings) (TopicSettings, protocol.Fault) {
	has, _ := before.Effective()
	will, _ := after.Effective()
	f := d.checkTiering(t.Name, has, will)
	if before.history || !config.IsTiered(has) || t.RemoteGeneration > 0 {
		return after, f
	}
	found := d.restoredRecords(t, before.restored)
	// An earlier release has set remote.storage.enable on the topics that it restored, and left no notes.
	unnoted := !before.restored && found >= protocol.RestoredExpired
	switch {
	case config.IsTiered(will):
		excused := unnoted || before.restored && d.checkTiering(t.Name, has, has).Failed()
		if excused && slices.Equal(tieringSettings(has), tieringSettings(will)) {
			return after, protocol.Fault{}
		}
	case unnoted:
		after.restored, after.history = true, true
		return after, protocol.Fault{}
	case before.restored:
		after.history = found != protocol.RestoredExpired
	case found == protocol.RestoredUnknown && !f.Failed():
		f = fault(protocol.KafkaStorageError, "The topic may have restored records that are only in the object "+
			"store, whose catalog the controller has not read: see 'troupe cluster tiering', and try again.")
	}
	return after, f
}

func tieringSettings(entries []protocol.ConfigEntry) []protocol.ConfigEntry {
	return slices.DeleteFunc(slices.Clone(entries), func(e protocol.ConfigEntry) bool {
		return configrules.Topic(e.Key).Feature != configrules.Tiering
	})
}

// restoredRecords says whether a topic has some in tiered storage.
func (d *decider) restoredRecords(t *image.Topic, noted bool) protocol.RestoredRecords {
	all := d.img.Restores()
	covers := func(r *protocol.Restore) bool { return r.OfCluster() || r.Name == t.Name }
	switch {
	case !noted && len(all) < image.RestoresMax && !slices.ContainsFunc(all, covers):
		return protocol.RestoredNever
	case d.img.Restoring(protocol.TopicPartition{Topic: t.ID}):
		return protocol.RestoredPresent
	case d.now.RestoredRecords == nil:
		return protocol.RestoredUnknown
	}
	return d.now.RestoredRecords(t.ID, t.NumPartitions())
}

// withNewDefaults appends the records by which restored topics follow the cluster-wide defaults that some records
// set, as their originals would have.
func withNewDefaults(img *image.Image, records []image.Record) []image.Record {
	changed := map[string]bool{}
	for _, r := range records {
		if c, ok := r.(*image.ConfigChanged); ok && c.Resource == protocol.ResourceBroker && c.Name == "" && !c.Null {
			changed[c.Key] = true
		}
	}
	if len(changed) == 0 || len(img.Restores()) == 0 {
		return records
	}
	next, _ := img.Apply(img.MetadataOffset+1, records)
	outdated := func(e protocol.ConfigEntry) bool { return changed[configrules.Topic(e.Key).Default] }
	for t := range next.EachTopic {
		if s := SettingsOf(next, t); slices.ContainsFunc(s.inherited, outdated) {
			s.inherited = slices.DeleteFunc(s.inherited, outdated)
			records = append(records, s.records(next, t)...)
		}
	}
	return records
}
