// Package uploader has the actors that write a node's tiered partitions to the bucket.
//
//   - The uploader confirms the heads of partitions that the node has begun to lead, and uploads their records.
//   - The maintainer applies retention, merges small chunks and moves extents into pages.
//   - The compactor compacts remote records, one partition at a time.
//   - The sweeper deletes garbage. It works on one node of the cluster.
//   - The auditor, on the same node, looks for objects that are missing.
//   - The mover, on the same node, copies the objects of a previous store.
//   - The repairer replaces records that the store has lost with those of the backup.
//   - The restorer gives restored partitions their heads, and copies the objects that these borrow from a backup.
//   - The notifier tells replicas that the catalog has changed for them.
//
// Each works in rounds: it reads the replicas' views and the catalog, creates objects, and commits edits. It keeps
// nothing that the next round, or the next leader, could not find out again.
package uploader
