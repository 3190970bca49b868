package controller

import (
	"fmt"
	"math"
	"slices"

	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/cluster/config"
	"github.com/troupe-broker/troupe/cluster/image"
)

const (
	// remoteStoreIDMax bounds the bytes of a catalog's ID. A longer one is refused.
	remoteStoreIDMax = 255
	// usedEpochMax is the highest leader epoch that can be skipped. It leaves room for later elections.
	usedEpochMax = math.MaxInt32 - epochJump
)

// staysLocal reports whether brokers load a topic from their local files, so that it cannot be tiered. The audit topic
// is not one of these: brokers only produce to it.
func staysLocal(topic string) bool {
	return protocol.IsInternal(topic) || topic == protocol.SchemasTopic
}

// withDefaultTiering applies remote.storage.new.topics to the sorted settings of a new topic.
func (d *decider) withDefaultTiering(topic string, settings []protocol.ConfigEntry) []protocol.ConfigEntry {
	if _, set := config.Find(settings, config.RemoteEnable); set || staysLocal(topic) ||
		!d.defaults().Bool(config.RemoteNewTopics) ||
		IsSecret(d.img, d.now.Static, topic) || config.IsStateTopic(topic, d.now.Static) {
		return settings
	}
	return withValue(settings, config.RemoteEnable, "true")
}

// checkTiering checks a change of a topic's settings from has to will.
func (d *decider) checkTiering(topic string, has, will []protocol.ConfigEntry) protocol.Fault {
	switch {
	case !config.IsTiered(has) && !config.IsTiered(will):
		return protocol.Fault{}
	case config.IsTiered(has): // it can be altered even if this node has no object store
	case staysLocal(topic):
		return fault(protocol.InvalidConfig, "The internal topic "+topic+" cannot use tiered storage, because "+
			"brokers load it from local disk: leave "+config.RemoteEnable+" unset.")
	case !d.defaults().HasRemoteStorage():
		return fault(protocol.InvalidConfig, fmt.Sprintf("Tiered Storage functionality is disabled in the broker: "+
			"node %d has no %s. Set it on every node and restart them.", d.now.Self, config.RemoteURL))
	}
	if err := d.defaults().ValidateTiering(has, will); err != nil {
		return fault(protocol.InvalidConfig, err.Error())
	}
	return protocol.Fault{}
}

// noteRemoteStore decides NoteRemoteStore. A refused command changes nothing.
func (d *decider) noteRemoteStore(c *protocol.NoteRemoteStore) protocol.Fault {
	if refused := d.checkActiveStore(c.Active); refused.Failed() {
		return refused
	}
	store, recorded := c.Store, d.img.RemoteStore()
	switch {
	case len(store.ID) > remoteStoreIDMax || store.Sequence < 0:
		return fault(protocol.InvalidRequest, "The ID of the catalog is too long, or its sequence is negative.")
	case slices.ContainsFunc(c.Epochs, func(e protocol.UsedEpoch) bool { return e.Used > usedEpochMax }):
		return fault(protocol.InvalidRequest, "The catalog has used a leader epoch that is too high to skip.")
	case store.ID == "":
	case c.Replace || recorded.ID == "":
		d.add(&image.RemoteStoreSet{Store: store})
	case store.ID != recorded.ID:
		return fault(protocol.PolicyViolation, fmt.Sprintf("The cluster uses the catalog %s, not %s: check that %s "+
			"is the same on every node.", recorded.ID, store.ID, config.RemoteURL))
	default: // also if nothing differs: the record advances the metadata position
		store.Sequence = max(store.Sequence, recorded.Sequence)
		d.add(&image.RemoteStoreSet{Store: store})
	}
	if c.Active != nil {
		d.add(&image.ActiveStoreSet{Store: *c.Active})
	}
	d.skipUsedEpochs(c.Epochs)
	return protocol.Fault{}
}

// skipUsedEpochs ignores partitions that do not exist or have left the epoch Current.
func (d *decider) skipUsedEpochs(epochs []protocol.UsedEpoch) {
	skipped := map[protocol.TopicPartition]bool{}
	for _, e := range epochs {
		tp := e.Partition
		if _, p := d.img.Find(tp); p != nil && p.LeaderEpoch == e.Current && e.Used >= e.Current && !skipped[tp] {
			skipped[tp] = true
			d.add(skipTo(tp.Topic, tp.Partition, p, distantEpoch(e.Used, d.now.Rand())))
		}
	}
}
