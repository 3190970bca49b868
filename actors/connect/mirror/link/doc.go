// Package link copies a Kafka cluster to a troupe cluster with the same offsets, compares the two, and moves topics
// between them. It is the engine of troupe migrate and of offset-preserving mirrors.
//
// # Ownership
//
// A link changes only what it owns. It owns a target topic whose mirror.source setting names the link and the ID of
// the source topic. It owns a group offset, ACL, quota or user while the target has a value that the link wrote.
// Each value is recorded before it is written, so a crash never makes the link disown it.
//
// # State
//
// All state is in one compacted topic of the target (see [Store]), so every operation can be killed and repeated from
// another process. Records need no state: a mirror topic accepts only the batch that follows its end, so any number of
// processes can run a [Copier]. Everything else is written under a lease ([Store.Lock]). Without it, a slow
// [Link.Sync] could overwrite the final group offsets of a cutover with older ones.
//
// A topic has these phases. The stored phase changes before the clusters do, and a repeated call finishes the step.
//
//	following -> promoting -> cut_over -> rolling_back -> rolled_back
//	    ^                                      |
//	    +------- if the logs are identical ----+
//
// # Packages
//
// This package pairs topics, orders the steps of a synchronization, cutover or rollback, and reports them as items.
// The packages in internal know neither the link nor its reports:
//
//	requests to one cluster   clusterapi, extension, state
//	records of a partition    copying, logpair, replay
//	decisions without I/O     aclrules, groupoffsets, topicconfig
//	shared                    collect, itemstate
//
// # Errors
//
// Each topic, group and ACL fails alone, as an [Item]. An error means that the operation could not run at all.
package link
