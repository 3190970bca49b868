// Package tiering has the rules and the formats of tiered storage. It is pure. docs/tiered-storage-format.md describes
// the objects byte by byte.
//
// The bucket is the only authority on remote data. Every object is immutable, and is created only if its key is free:
//
//	catalog/<sequence>.json.gz   a log of changes to the Catalog; creating the next entry is the commit
//	topics/<partition>/...       chunks of one partition's records, and the pages that index them
//	shared/...                   small chunks of many partitions, until they are merged into objects of their own
//
// The Catalog has one Head per partition: its remote offsets, its leader epochs and the root of a tree of extents.
// An Edit changes a head, and names the leader epoch that may do so. Edits are checked against the catalog that the new
// entry continues, so a deposed leader changes nothing.
//
// # Invariants
//
//   - The extents of a head cover [Start, End) without a gap.
//   - A replica deletes local records only below the End of a head that its leader has confirmed (Confirm).
//   - Only heads refer to shared objects, pages never do. The catalog alone therefore says which of them are in use.
//   - Only heads refer to the objects of a backup (Extent.IsBorrowed), so the catalog shows when a restore is complete.
//   - An object's name has the ticket of the one commit that can introduce it. Once the catalog has passed that ticket,
//     an object that no head reaches is garbage for ever (Catalog.Settled).
//
// The Prove functions check a commit or a deletion again, from its result, and their callers assert that they succeed.
// They get only what the deciding code has seen, so a failure is a bug and never a fault of the store.
package tiering
