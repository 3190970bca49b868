// Package catalog has the actor that keeps a node's copy of the bucket's catalog, and commits the node's edits to it.
//
// A commit creates the next entry, which fails if another node was faster. It counts only once a listing shows that
// entry behind the one it continues: old entries are deleted, so a node that was away could otherwise fill a hole.
// State changes only by reading the log, so a write with an unknown outcome needs no care.
//
// # Ownership
//
// Each entry has its writer's position in the cluster metadata. A node writes only if its own metadata includes the
// position of the last entry. The cluster changes its metadata and writes an entry at every interval, so a restored
// backup or a copy of the cluster soon lacks that position for good. It then only reads, until an operator claims the
// bucket for it, and from then on the original only reads.
//
// A copy can be younger than the last entry. So a cluster that starts without proof of a clean shutdown lets one
// interval pass, in which an original that still runs shows itself.
//
// # The active store
//
// A read ends by having its last entry recorded in the cluster metadata, and only then
// publishes it. So of two copies of a store only one can go on (record.go), and one change of the metadata moves the
// catalog (move.go).
package catalog
