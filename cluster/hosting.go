package cluster

import (
	"math"
	"slices"
	"time"

	"github.com/troupe-broker/troupe/actors/invariant"
	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/cluster/config"
	"github.com/troupe-broker/troupe/cluster/controller"
	"github.com/troupe-broker/troupe/cluster/image"
)

// hosting is the part of a change from one image to another that concerns one node's partition host.
func hosting(self protocol.NodeID, static []protocol.ConfigEntry, from, to *image.Image, d image.Delta) *protocol.HostPartitions {
	h := &hoster{self: self, from: from, to: to, old: controller.Values(from, self, static), now: controller.Values(to, self, static)}
	h.out = &protocol.HostPartitions{MetadataOffset: to.MetadataOffset, Gone: d.TopicsGone}
	h.leavers = to.ISRLeavers()
	if len(d.BrokerConfigs) > 0 && !slices.Equal(h.leavers, from.ISRLeavers()) {
		h.led()
	}
	for _, tp := range d.Partitions {
		h.partition(tp)
	}
	if len(d.TopicsDeleted) > 0 {
		h.dropDeleted(d.TopicsDeleted)
	}
	for _, id := range d.TopicConfigs {
		if t, ok := to.TopicByID(id); ok {
			h.reconfigured(t)
		}
	}
	for _, resource := range d.BrokerConfigs {
		if t, ok := to.NotedTopic(resource); ok {
			h.reconfigured(t)
		}
	}
	if !h.old.Equal(h.now) || slices.Contains(d.BrokerConfigs, image.AgreedResource) ||
		slices.Contains(d.BrokerConfigs, image.SecretTopicsResource) {
		to.EachTopic(func(t *image.Topic) bool { h.reconfigured(t); return true })
	}
	slices.SortFunc(h.out.Host, func(a, b protocol.HostedPartition) int { return a.Partition.Compare(b.Partition) })
	h.out.Host = slices.CompactFunc(h.out.Host, func(a, b protocol.HostedPartition) bool { return a.Partition == b.Partition })
	return h.out
}

// everything is what a node that has just started hosts. What it has of partitions that are on other nodes now goes.
func everything(self protocol.NodeID, static []protocol.ConfigEntry, to *image.Image) *protocol.HostPartitions {
	h := &hoster{self: self, from: to, to: to, starts: true, now: controller.Values(to, self, static)}
	h.out = &protocol.HostPartitions{
		MetadataOffset: to.MetadataOffset, Gone: to.Gone(), Discontinuous: to.Term().Discontinuous,
	}
	h.leavers = to.ISRLeavers()
	to.EachTopic(func(t *image.Topic) bool {
		t.EachPartition(func(n int32, _ *image.Partition) bool {
			h.partition(protocol.TopicPartition{Topic: t.ID, Partition: n})
			return true
		})
		return true
	})
	return h.out
}

type hoster struct {
	self     protocol.NodeID
	from, to *image.Image
	starts   bool // the node may have anything: nobody knows what it held last
	old, now config.Values
	out      *protocol.HostPartitions
	leavers  []protocol.NodeID // to.ISRLeavers

	topic  protocol.TopicID // whose resolved configuration this is
	config protocol.LogConfig
}

// partition adds one partition as the new image has it: to what this node hosts, or to what has moved away.
func (h *hoster) partition(tp protocol.TopicPartition) {
	t, ok := h.to.TopicByID(tp.Topic)
	if !ok {
		return
	}
	p, ok := t.Partition(tp.Partition)
	if !ok {
		return
	}
	had := false
	if topic, ok := h.from.TopicByID(tp.Topic); ok {
		before, ok := topic.Partition(tp.Partition)
		had = ok && (slices.Contains(before.Replicas, h.self) || h.starts)
	}
	if !slices.Contains(p.Replicas, h.self) {
		if had {
			h.out.Moved = append(h.out.Moved, tp)
		}
		return
	}
	if h.topic != t.ID {
		h.topic, h.config = t.ID, resolve(h.to, h.now, t)
	}
	rollback, _ := config.Find(h.now.Default, config.RollbackDetected)
	var successor *protocol.NodeID
	if handover := p.Handover(); handover != nil {
		successor = &handover.Successor
	}
	h.out.Host = append(h.out.Host, protocol.HostedPartition{
		Partition: tp, TopicName: t.Name, LeaderEpoch: p.LeaderEpoch, PartitionEpoch: p.PartitionEpoch, Replicas: p.Replicas, ISR: p.ISR,
		Config: h.config, New: !had, Leader: p.Leader, Adding: p.Adding(), Removing: p.Removing(),
		UncleanEpoch: p.UncleanEpoch(), PossibleLossEpoch: p.PossibleLossEpoch(), Truncations: p.Truncations(),
		Restoring: h.config.Remote.Enabled && t.RemoteGeneration == 0 && h.to.Restoring(tp),
		Excluded:  controller.Excluded(p, &h.config, h.leavers),
		Successor: successor, ForcedEpoch: p.ForcedEpoch(h.self),
		MemberAtLoss: slices.Contains(p.MembersAtLoss(), h.self) && rollback == "",
	})
}

// led adds the partitions that this node leads.
func (h *hoster) led() {
	for t := range h.to.EachTopic {
		for n, p := range t.EachPartition {
			if p.Leader == h.self {
				h.partition(protocol.TopicPartition{Topic: t.ID, Partition: n})
			}
		}
	}
}

// dropDeleted adds the partitions that this node holds of topics that the new image lacks. After a snapshot, that alone
// does not prove a deletion: without a tombstone they are treated like moved ones.
func (h *hoster) dropDeleted(topics []*image.Topic) {
	recorded := map[protocol.TopicID]bool{}
	for _, t := range topics {
		recorded[t.ID] = false
	}
	for _, id := range h.to.Gone() {
		if _, deleted := recorded[id]; deleted {
			recorded[id] = true
		}
	}
	for _, deleted := range topics {
		t, ok := h.from.TopicByID(deleted.ID)
		if !ok {
			continue // it never heard of it
		}
		var held []protocol.TopicPartition
		for n, p := range t.EachPartition {
			if slices.Contains(p.Replicas, h.self) {
				held = append(held, protocol.TopicPartition{Topic: t.ID, Partition: n})
			}
		}
		switch {
		case !recorded[t.ID]:
			h.out.Moved = append(h.out.Moved, held...)
		case len(held) == 0: // a former replica may be set aside here
			h.out.Gone = append(slices.Clip(h.out.Gone), t.ID)
		default:
			h.out.Drop = append(h.out.Drop, held...)
		}
	}
}

// reconfigured adds a topic's partitions if its resolved configuration is another one now.
func (h *hoster) reconfigured(t *image.Topic) {
	if before, ok := h.from.TopicByID(t.ID); ok && resolve(h.from, h.old, before) == resolve(h.to, h.now, t) {
		return
	}
	t.EachPartition(func(n int32, _ *image.Partition) bool {
		h.partition(protocol.TopicPartition{Topic: t.ID, Partition: n})
		return true
	})
}

// resolve is the configuration of a topic's logs. Settings were checked when they entered the log.
func resolve(img *image.Image, v config.Values, t *image.Topic) protocol.LogConfig {
	c, err := config.InForce(v, t.Config)
	invariant.Check(err == nil, "the settings of topic %q, checked when they were made, do not resolve: %v", t.Name, err)
	if protocol.IsInternal(t.Name) { // whatever policy an earlier release has accepted
		c.Compact, c.Delete = true, false
	}
	switch {
	case !c.Remote.Enabled:
	case controller.IsSecret(img, v.Static, t.Name):
		// What is uploaded stays readable, and what is local stays local, so that tiering can end without a loss.
		c.Remote = protocol.RemoteConfig{Enabled: true, CopyDisabled: true, Secret: true, LocalTime: -1, LocalBytes: -1}
	case controller.SettingsOf(img, t).TieredByRestore():
		// As on the original, the settings of tiered storage have no effect.
		c.Remote = protocol.RemoteConfig{Enabled: true, LocalTime: -1, LocalBytes: -1}
		if c.Compact && !config.IsStateTopic(t.Name, v.Static) { // only remote compaction removes tombstones
			c.Remote.LocalTime = max(c.DeleteRetention, time.Second)
		}
	case config.IsStateTopic(t.Name, v.Static): // an earlier release has tiered it by default
		if _, own := config.Find(t.Config, "local.retention.ms"); !own {
			c.Remote.LocalTime = -1
		}
		if _, own := config.Find(t.Config, "local.retention.bytes"); !own {
			c.Remote.LocalBytes = -1
		}
	}
	c.Remote.Generation = t.RemoteGeneration
	if detected, _ := config.Find(v.Default, config.RollbackDetected); detected != "" {
		// The lost changes may have raised these settings.
		c.RetentionTime, c.RetentionBytes, c.MinCompactionLag = -1, -1, math.MaxInt64
		if c.Remote.Enabled {
			c.Remote.LocalTime, c.Remote.LocalBytes = -1, -1
		}
	}
	return c
}
