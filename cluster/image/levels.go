package image

import (
	"fmt"

	"github.com/troupe-broker/troupe/actors/protocol"
)

// What a release adds to records of the metadata, to messages between nodes or to files, and what older nodes would not understand, waits for the level
// of the cluster (Level): the one number that says what all nodes know. A release raises what its nodes support. Somebody finalises it when all nodes
// run that release (controller: UpdateFeatures); until then each can go back to the release before.

// LevelFeature is the cluster's level among the features that Apache Kafka's tools show and change (KIP-584).
const LevelFeature = "troupe.version"

// ShareFeature is how Apache Kafka's tools know of share groups, at shareVersion with dead letters (KIP-1191). It follows from the level, and has no record.
const (
	ShareFeature = "share.version"
	shareVersion = 2
)

const (
	// LevelOldest is the lowest level that a cluster runs at. The first controller raises stored metadata to it.
	LevelOldest int16 = 5
	// LevelNext is being built: it brings nothing yet, and nodes support it with unstable.feature.versions.enable only.
	LevelNext int16 = 6

	levelNewest = LevelOldest // that is finished: new clusters begin with it
)

// SupportedLevel is the newest level that this build supports; unstable: also what is being built.
func SupportedLevel(unstable bool) int16 {
	if unstable {
		return LevelNext
	}
	return levelNewest
}

// Level is what every node of the cluster knows. Whatever came with a later one asks here whether it may be used.
func (m *Image) Level() int16 { return m.Feature(LevelFeature) }

// Lacks is why there is not yet what came with a level, and what to do; no fault if there is.
func (m *Image) Lacks(level int16, what string) protocol.Fault {
	if m.Level() >= level {
		return protocol.Fault{}
	}
	return protocol.Fault{Code: protocol.UnsupportedVersion, Reason: fmt.Sprintf(
		"Some nodes may not support %s: finalise %s %d once all nodes run this release (troupe cluster upgrade).", what, LevelFeature, level)}
}

// TooOld is why a node that supports levels up to newest cannot be part of the cluster, and what to do; empty if it can.
func (m *Image) TooOld(newest int16) string {
	if newest >= m.Level() {
		return ""
	}
	return fmt.Sprintf("the cluster has finalised %s %d, but this node supports only up to %d: start it with the release that the other nodes run",
		LevelFeature, m.Level(), newest)
}

// Feature is what clients and tools know by name, with the levels that a node supports, both included (KIP-584).
type Feature struct {
	Name     string
	Min, Max int16
}

// Recorded reports whether its level is in the metadata by itself.
func (f Feature) Recorded() bool { return f.Name != ShareFeature }

// Features are those of a node that supports cluster levels up to newest, in order of name: those of a new Apache Kafka 4.4, of what is here whole, and
// the level itself. Not here: eligible.leader.replicas.version. The protocols of consumer groups, share groups and streams groups cannot be turned off.
// Source: Feature, GroupVersion.GV_1, ShareVersion.SV_2, StreamsVersion.SV_1, TransactionVersion.TV_2, MetadataVersion.IBP_4_0_IV3.
func Features(newest int16) []Feature {
	return []Feature{
		{"group.version", 1, 1}, {"metadata.version", 25, 25}, {ShareFeature, shareVersion, shareVersion},
		{"streams.version", 1, 1}, {"transaction.version", 0, 2}, {LevelFeature, LevelOldest, max(newest, LevelOldest)},
	}
}
