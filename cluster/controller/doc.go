// Package controller decides metadata changes: which records follow from a command, and what its sender is told.
//
// Decide looks at an image and answers with records; it changes nothing. The records are proposed to raft, and when they are
// committed every node folds them with image.Apply, which also replay does. So deciding and applying are two functions, and only the
// leader decides. Several commands are decided in a row by folding each one's records into a working image before the next.
//
// It decides every rule of Kafka's controller that exists so far: names, counts, placement and assignments of topics, growth,
// deletion, configuration, credentials, blocks of producer ids, registration of brokers, levels of features, who is in sync and who leads. It does not decide who is
// alive, nor when an answer is sent.
//
// # Who leads
//
// A partition is led by a live member of its in-sync set, and live ones alone are in the set, wherever it has one. Whatever changes which brokers are live
// is followed by Settle, in the same entry: fencing, letting in, controlled shutdown. Leaders ask for other sets with AlterPartitions. If no member is live
// the set stays as it is, with its leader: the first verified member to return leads. So a partition with one replica never changes when its broker comes and goes.
//
// A replica that cannot read its log asks to be taken out by itself, with a new leader epoch (withdraw): what it cuts off then is relied on by nobody.
//
// While fewer than min.insync.replicas are in sync nothing is committed, so replicas that leave then stay eligible (ELR of KIP-966): they lead when nobody in
// sync is live. They are no longer eligible once enough are in sync, or min.insync.replicas is made smaller, or a crash took back what they had.
//
// A crash takes back the end of logs of durability=os, and nothing that counted of those of durability=disk: a member of the latter stays one.
//
// # Planned handovers
//
// No decision replaces a leader that is registered, not fenced and has its log. Instead
// ballot.close keeps it in its role and in the ISR, and names a successor (handover.go). That covers controlled
// shutdown, elections, balancing, maintenance, and the end of a reassignment. The leader stops appending, and confirms
// once the successor has its whole log; the decision is then made again and takes effect. If the leader neither
// confirms nor reports progress for protocol.HandoverTimeout, and no records flow to the successor, ForceHandovers
// changes the leader anyway. The partition records that, so that the former leader reports the acknowledged records
// that it has to truncate.
//
// # Comparing logs
//
// A disk can be rolled back while its broker is down. So a member of the ISR or ELR that
// restarts without proof of a clean shutdown is unverified until a leader adds it to the ISR again. If no verified
// member is live, the partition loses its leader, the replicas report their logs (Now.Logs), and recovery.go elects one
// that has every committed record. A follower that refuses to truncate starts the same election.
//
// A partition remembers the elections that may have lost records (PossibleLossEpoch), and
// lineage.go guards against a rollback of the metadata itself. remote.go has the rules of tiered storage.
//
// # Who has a partition
//
// A reassignment begins with the new replicas beside the old ones (Adding, Removing) and ends, in whichever change it may be, as soon as all that are to stay
// are live and in sync. Replicas that are being added do not count for min.insync.replicas: more copies are not to stop a partition until they exist. The
// leader epoch rises when a replica goes, so whoever comes back begins anew, and nothing that is on its way from before counts for it.
//
// Partitions that have fewer replicas than were asked for, as there were not the nodes, get them when there are (Grow), a few at a time. Brokers that join with
// nothing then get their share of the others' (Fill). Preferred replicas lead again by themselves (Balance). All are asked of this package from time to
// time, like Settle. So are Demote, for brokers that are demoted or in maintenance, and StartMoves, for the plans
// of cluster/placement.
//
// Not here yet: the last known leader of KIP-966 (LastKnownELR), and the state of recovery of KIP-704.
//
// # Invariants
//
//   - The records of one command are all or nothing (KAFKA-14204): they are proposed in one entry, together with those of the
//     commands decided beside it.
//   - Rows of an answer are in the order asked; a row that fails contributes no record.
//   - Nothing depends on a clock, on chance or on the order of a map: randomness comes in with Now.
//
// # Records on disk
//
//	entry or snapshot = version 0 (1 byte) | count uvarint | count times: length uvarint | frame
//	frame             = as in actors/codec: type id (2 bytes), then a msgpack array of the record's fields
//
// Type ids are pinned in records.go and in testdata/records.txt. A node that meets an id or version it does not know stops: it would
// fold something else than the others. Fields that a newer release added are ignored; it may only rely on them once the level of
// the cluster (image.Level) says that every node knows them.
//
// # Non-obvious
//
//   - A topic id never begins with a dash in text, so that it can be an argument of a command; and it is a random UUID of version 4, as
//     Kafka's, so it is never one of the reserved ids.
//   - Two new topics of one request that would collide ('.' against '_') are both checked; Kafka checks only against existing ones.
//   - A user of SCRAM that one request names twice keeps what it has: only the first fault of a user is told.
//   - A request that would make the metadata too large to be sent to a node is POLICY_VIOLATION in all its rows (checkRoom); one that only validates is not.
//   - An unknown broker setting is refused. Kafka takes it, for plug-ins that we do not have.
//   - min.insync.replicas and log.durability cannot be set for one broker: leaders and the controller must go by the same.
//   - APPEND and SUBTRACT start from the default of the table if the key is not set, as in Kafka, not from the broker's value.
//   - A broker that starts after an unclean shutdown gets new leader epochs for what it leads, in the batch of its registration: what
//     its log lost was read under the old ones.
//   - In-sync sets keep their last members, where Kafka empties them into the ELR: a set whose members are all gone says who may come back.
//   - A leader that is not live, since nobody could take over, gets NEW_LEADER_ELECTED when it asks for somebody who can: that one leads at once.
//   - After a power failure all brokers look live that were so before. The first to be back gives up no place to one that was not heard of. So a fenced
//     broker may stay in a set until the controller hears of another member: Settle is asked again then.
//
// Source: KIP-500, KIP-516, KIP-584, KIP-778, KIP-339, KIP-455, KIP-497, KIP-631, KIP-841, KIP-903, KIP-966; ReplicationControlManager, ConfigurationControlManager, ConfigAdminManager,
// ClusterControlManager, ProducerIdControlManager, ScramControlManager, ControllerApis.
package controller
