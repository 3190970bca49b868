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

// The levels, and what each brings beside the one before.
const (
	// LevelFirst is all there was when levels began.
	LevelFirst int16 = 1
	// LevelACLs brings rules of who may do what, quotas of clients, and subscriptions to what they measure.
	LevelACLs int16 = 2
	// LevelShares brings share groups, with dead letters, key order and back-off: it is the same one.
	LevelShares = LevelACLs
	// LevelTokens brings delegation tokens, with the same one.
	LevelTokens = LevelACLs
	// LevelStreams brings streams groups, too.
	LevelStreams = LevelACLs
	// LevelMirrors brings topics that take the log of another cluster, with their offsets.
	LevelMirrors = LevelACLs
	// LevelReplication brings clusters of several brokers, and replica moves between brokers and log directories.
	LevelReplication = LevelACLs
	// LevelRecovery brings elections that compare logs, and the repair of a log from any replica.
	LevelRecovery int16 = 3
	// LevelBalancing brings automatic balancing and repair, pinned partitions and maintenance.
	LevelBalancing = LevelRecovery
	// LevelLineage brings the detection of metadata rollbacks, and the record of elections that may lose records.
	LevelLineage int16 = 4
	// LevelMigration brings reserved producer IDs, imported credentials and the truncation of mirror topics.
	LevelMigration = LevelLineage
	// LevelShareIsolation brings the isolation of a share group's last deliveries across brokers.
	LevelShareIsolation = LevelLineage
	// LevelTiering brings tiered storage.
	LevelTiering = LevelLineage
	// LevelBackups brings backups and restores.
	LevelBackups = LevelTiering
	// LevelIceberg brings Iceberg tables.
	LevelIceberg = LevelLineage
	// LevelRoles brings the members of roles in ACLs.
	LevelRoles = LevelLineage
	// LevelPipelining brings several outstanding replica fetches between two nodes.
	LevelPipelining int16 = 5
	// LevelDemotion brings reports of progress between nodes, and the demotion of stalled and slow ones.
	LevelDemotion = LevelPipelining
	// LevelPartialBackups brings restore points that omit topics or partitions, and the record of a backup's damage.
	LevelPartialBackups int16 = 5
	// LevelLagAges lets a leader tell a group's coordinator that a lag contains no record.
	LevelLagAges int16 = 5
	// LevelHandover brings planned leader changes that wait for the successor to catch up.
	LevelHandover int16 = 5
	// LevelSeals brings a leader's persisted proof that the tail of its log was never acknowledged.
	LevelSeals int16 = 5
	// LevelActiveStore brings the record of tiered storage's active store, and moves to another one.
	LevelActiveStore int16 = 5
	// LevelTableHolds lets retention wait for Iceberg tables, whose writers send their offsets to other nodes.
	LevelTableHolds int16 = 5
	// LevelNext is being built: it brings nothing yet, and nodes support it with unstable.feature.versions.enable only.
	LevelNext int16 = 6

	levelNewest = LevelPipelining // that is finished: new clusters begin with it
)

// SupportedLevel is the newest level that this build supports; unstable: also what is being built.
func SupportedLevel(unstable bool) int16 {
	if unstable {
		return LevelNext
	}
	return levelNewest
}

// Level is what every node of the cluster knows. Whatever came with a later one asks here whether it may be used.
func (m *Image) Level() int16 { return max(m.Feature(LevelFeature), LevelFirst) }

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
	if newest = max(newest, LevelFirst); newest >= m.Level() {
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
	out := []Feature{{"group.version", 1, 1}, {"metadata.version", 25, 25}}
	if newest >= LevelShares {
		out = append(out, Feature{ShareFeature, shareVersion, shareVersion})
	}
	if newest >= LevelStreams {
		out = append(out, Feature{"streams.version", 1, 1})
	}
	return append(out, Feature{"transaction.version", 0, 2}, Feature{LevelFeature, LevelFirst, max(newest, LevelFirst)})
}
