package controller

import (
	"cmp"
	"slices"
	"strings"

	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/cluster/config"
	"github.com/troupe-broker/troupe/cluster/image"
)

const (
	// activeStoreBytesMax bounds the text in an ActiveStore.
	activeStoreBytesMax = 256 << 10
	// locationSeparator is in no location.
	locationSeparator = "\n"
)

// checkActiveStore refuses a change that was not derived from the current value. The nodes have the other rules.
func (d *decider) checkActiveStore(s *protocol.ActiveStore) protocol.Fault {
	switch {
	case s == nil:
	case len(strings.Join(slices.Concat(s.Locations, s.Entries), " "))+len(s.Move.From) > activeStoreBytesMax,
		min(s.ForkEpoch, s.ClaimEpoch) < 0:
		return fault(protocol.InvalidRequest, "The active store is too large, or has a negative epoch.")
	case s.Version != d.img.ActiveStore().Version+1:
		return fault(protocol.InvalidUpdateVersion, "Another node has changed the active store.")
	}
	return protocol.Fault{}
}

// noteStores records the object stores that a registering node names.
func noteStores(img *image.Image, r *protocol.Registration) []image.Record {
	noted, known := StoresOf(img, r.Node)
	if known && noted == r.Stores || !known && r.Stores.Own == "" && img.ActiveStore().Version == 0 {
		return nil
	}
	return []image.Record{&image.ConfigChanged{
		Resource: protocol.ResourceBroker, Name: image.StoresResource, Key: image.BrokerResource(r.Node),
		Value: r.Stores.Own + locationSeparator + r.Stores.Previous,
	}}
}

// StoresOf returns the object stores that a node named when it last started. They are unknown if an earlier release has
// registered it.
func StoresOf(img *image.Image, node protocol.NodeID) (s protocol.StoreLocations, known bool) {
	text, known := config.Find(img.Notes(image.StoresResource), image.BrokerResource(node))
	s.Own, s.Previous, _ = strings.Cut(text, locationSeparator)
	return s, known
}

// tracksForks reports whether restarts of the whole cluster are recorded in the active store.
func tracksForks(img *image.Image, now *Now) bool {
	url, _ := config.Find(now.Static, config.RemoteURL)
	return url != "" || img.RemoteStore().ID != ""
}

// highestTierableEpoch returns the highest leader epoch of the topics that are tiered or can be.
func highestTierableEpoch(img *image.Image) (highest protocol.LeaderEpoch) {
	for t := range img.EachTopic {
		if staysLocal(t.Name) {
			continue
		}
		for _, p := range t.EachPartition {
			highest = max(highest, p.LeaderEpoch)
		}
	}
	return highest
}

// skipToForkEpoch moves the topics that can be tiered to one epoch that none of them has used. That one number then
// tells which of their records are from after this restart.
func skipToForkEpoch(img *image.Image, epoch protocol.LeaderEpoch) (out []image.Record) {
	for t := range img.EachTopic {
		if staysLocal(t.Name) {
			continue
		}
		for i, p := range t.EachPartition {
			out = append(out, skipTo(t.ID, i, p, epoch))
		}
	}
	return append(out, noteFork(img, epoch))
}

// noteFork records that the next term continues from a leader epoch, and may be that of a copy of the cluster.
func noteFork(img *image.Image, epoch protocol.LeaderEpoch) image.Record {
	s := img.ActiveStore()
	s.Version++
	s.ForkEpoch = min(cmp.Or(s.ForkEpoch, epoch), epoch)
	s.ForkTerm = img.Term().Term + 1
	return &image.ActiveStoreSet{Store: s}
}

// addedPartitionEpoch is the first leader epoch of a partition that is added to a topic. Another history of the cluster
// may have added the same partition.
func addedPartitionEpoch(img *image.Image) protocol.LeaderEpoch {
	s := img.ActiveStore()
	return max(s.ForkEpoch, s.ClaimEpoch)
}
