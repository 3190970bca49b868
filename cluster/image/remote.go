package image

import (
	"github.com/troupe-broker/troupe/actors/invariant"
	"github.com/troupe-broker/troupe/actors/protocol"
)

// RemoteGenerationSet raises Topic.RemoteGeneration, in the change that turns tiered storage off for the topic.
type RemoteGenerationSet struct {
	Topic      protocol.TopicID
	Generation int32
}

func (r *RemoteGenerationSet) apply(f *fold) {
	t := f.own(r.Topic)
	invariant.Check(r.Generation > t.RemoteGeneration, "remote generation of %q goes from %d to %d at offset %d",
		t.Name, t.RemoteGeneration, r.Generation, f.offset)
	f.img.sizes[PartTopics] += generationSize(r.Generation) - generationSize(t.RemoteGeneration)
	t.RemoteGeneration = r.Generation
	f.delta.TopicConfigs = append(f.delta.TopicConfigs, t.ID)
}

func generationSize(generation int32) int {
	if generation == 0 {
		return 0
	}
	return recordSize
}

// RemoteStoreSet records the catalog that the cluster uses. It is repeated periodically, so it is not part of a Delta.
type RemoteStoreSet struct{ Store protocol.RemoteStore }

func (r *RemoteStoreSet) apply(f *fold) {
	f.img.sizes[PartBrokerSettings] += remoteStoreSize(r.Store) - remoteStoreSize(f.img.remoteStore)
	f.img.remoteStore = r.Store
}

func remoteStoreSize(s protocol.RemoteStore) int {
	if s.ID == "" {
		return 0
	}
	return recordSize + len(s.ID)
}

// RemoteStore returns the catalog in the object store that the cluster uses. It is zero before the first use.
func (m *Image) RemoteStore() protocol.RemoteStore { return m.remoteStore }

// onlyRemoteStore reports whether there are records and each is a RemoteStoreSet or an ActiveStoreSet.
func onlyRemoteStore(records []Record) bool {
	for _, r := range records {
		switch r.(type) {
		case *RemoteStoreSet, *ActiveStoreSet:
		default:
			return false
		}
	}
	return len(records) > 0
}
