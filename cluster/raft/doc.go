// Package raft keeps the metadata log replicated: etcd's RawNode, stepped by the controller actor, over a log of partition/storage.
//
// A Member decides nothing about metadata. It is given proposals, ticks and messages of other members, and it hands back, through
// Effects, what is committed, what must be sent, and what must be done off the actor's turn. RawNode runs with asynchronous storage
// writes: entries are written into the page cache within the turn, made durable by one piece of offloaded work for all that came
// in meanwhile, and only then do the answers leave that raft tied to them. So nothing is acknowledged, and no vote leaves, before it
// is on disk (reliability rules I1 and I6).
//
// A follower whose tail was never committed, or that is so far behind that it gets a snapshot, has its log rewritten: also off the turn, and
// nothing else touches the log meanwhile. An entry is a batch of its own, so that cutting the log takes no entry that must stay.
//
// # Who belongs to the group
//
// A group is founded by its first voters and changed by ChangeMembers, one change at a time, each an entry of the log. Somebody new starts blank
// (Config.Join): it knows nobody, has no vote, and waits for a snapshot that names it. As a learner it follows the log, and may then become a voter.
//
// A change counts from the moment it is committed, and what is not known to be committed is forgotten in a restart. So quorum-state has the commit index
// while a change is on its way: no member acknowledges anything that new members may agree on among themselves before it has written down that
// they are the members. And who was removed goes on voting until a majority of those who stay know that they can do without: only then a leader
// tells it, and it ends with ErrRemoved. It is told when it next says something; a member that hears no leader asks. The others then also tell it
// how far the log is committed: on that depends whose votes it counts.
//
// A member that lost its disk must come back as somebody else. If it does not, the leader speaks to it of entries that it has not got, and it
// ends.
//
// # Files, in a directory of their own
//
//	<20 digits>.log ...                     the log: one record an entry, offset = raft index, leader epoch = raft term
//	<20-digit index>-<10-digit term>.checkpoint   snapshots of the metadata; the newest intact one is where a start begins
//	quorum-state                            whose directory this is, term and vote, a commit index, and a position below which the log is
//	                                        known to be durable
//	reserve-<n>                             disk space for elections on a full disk
//
// A record's value is one byte of entry type followed by the entry's data, so that tools that read Kafka's segments read these too.
// A snapshot is a magic number, the CRC32C of the rest, and the protobuf of raftpb.Snapshot. The first one, at index 1, founds the group: it
// holds the voters and no data, and exists before the log does.
//
// The commit index is not kept otherwise: a member learns it from its leader, and a single voter from its election. The log is bounded: after
// entriesPerSnapshot entries or Config.SnapshotBytes bytes the metadata is written out and the older part removed.
//
// Source: Ongaro & Ousterhout, "In Search of an Understandable Consensus Algorithm"; etcd-io/raft doc.go; KIP-595 and KIP-630 for the
// names.
package raft
