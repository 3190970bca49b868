// Package whole is one whole group: its members by either protocol (group/internal/classic, group/internal/consumer), and its committed offsets
// (group/offsets).
//
// It decides what neither of them can alone: by which protocol the group goes, and how it changes from one to the other; who may commit,
// fetch and delete offsets; whether the group exists, and how it is described, listed and deleted; when offsets expire, and the group with
// them. It is a pure machine in the sense of group/internal/step. Offset commits go beside its steps, by Commit and Committed; and
// Replay is told where a record stands and of which transaction it is, because offsets depend on that.
//
// # Protocols
//
//	no members     a group whose log says nothing of members goes by the protocol of the first that joins. If the log has something of
//	               the other one, that is removed first, and the join is decided then (step.Out.Then).
//	upgrade        the first member of the consumer protocol that joins a classic group of consumers turns it into a consumer group, with
//	               all of its members: one append of the tombstone and of the new records. Not if their assignor tells them more than partitions.
//	downgrade      when the last member of the consumer protocol has gone and others are left, the same happens the other way round.
//
// A group that only has offsets has no protocol, and answers as an empty classic one.
//
// # Invariants
//
//   - At most one of both protocols has anything of the group in the log.
//   - A group exists as long as it has members, or ids given out to some, or the log has anything of it. So "no such group" is decided
//     here, for a group of which nothing is known.
//   - One append of the machine is under way at a time (step); the commits beside it change nothing that is decided upon. A group is only
//     deleted, and nothing of it expires, while no commit is under way.
//
// Source: GroupMetadataManager, OffsetMetadataManager, GroupCoordinatorShard; KIP-848 (migration), KIP-211 (expiry).
package whole
