package controller

import (
	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/cluster/image"
)

// checkLevel refuses records that a release at the cluster's feature level could not read, or would misread. Decide
// applies it to every command. Commands with a result per resource also apply it to each resource.
func checkLevel(img *image.Image, records ...image.Record) protocol.Fault {
	for _, r := range records {
		if !isReleased(r) {
			return img.Lacks(image.LevelNext, "this metadata change")
		}
	}
	return protocol.Fault{}
}

// isReleased reports whether every release at image.LevelOldest understands a record. Tests fail if it accepts a new
// record type or a new dynamic setting.
func isReleased(record image.Record) bool {
	switch record.(type) {
	case *image.ClusterFounded, *image.FeatureLevelSet, *image.BrokerRegistered, *image.BrokerChanged,
		*image.BrokerUnregistered, *image.TopicCreated, *image.TopicDeleted, *image.TopicGone, *image.ReplicasWanted,
		*image.PartitionAdded, *image.PartitionChanged, *image.PartitionTruncated, *image.ConfigChanged,
		*image.ProducerIDsReserved, *image.ProducerIDFloorSet, *image.ScramCredentialSet, *image.ScramCredentialRemoved,
		*image.ACLAdded, *image.ACLRemoved, *image.QuotaChanged, *image.TokenSet, *image.TokenRemoved,
		*image.TermStarted, *image.LineageBroken, *image.RemoteGenerationSet, *image.RemoteStoreSet,
		*image.ActiveStoreSet, *image.RestoreSet:
		return true
	}
	return false
}
