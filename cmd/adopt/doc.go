// Package adopt makes the data of an Apache Kafka broker that of a node of ours, without a copy of what was written long ago.
//
// It finds out what there is and whether it can be taken (Look), and takes it (Adoption.Carry). What the metadata means is decided by cluster/kraft, what a log
// holds by partition and partition/storage.
//
// # What becomes of a file
//
// Rolled segments are linked: neither broker ever changes them, both only remove their names for them. The last segment of each log is copied, since both would
// append to it, and so is whatever else either changes in place: indexes, which Kafka maps into memory, checkpoints, producer snapshots. So Kafka's directory stays
// what it was, and Kafka starts on it again. Where there can be no link, as between file systems, all is copied.
//
// # In the middle
//
// The new directories are marked first (storage.BeginAdoption), and get their meta.properties last, the one with the metadata log at the very end. No node starts
// on directories without it. Whoever adopts again finds the marks, removes what is there and begins anew.
//
// # Bounds
//
// One node in KRaft mode, stopped in order. What Kafka has to recover it recovers best itself: then it is to be started and stopped once.
//
// A broker that has migrated from ZooKeeper keeps the meta.properties of that time, so it is the metadata log that tells it from one that has not. Its logs may have
// messages of the formats 0 and 1; those are refused by name, not converted.
//
// Source: LogManager, LogLoader, Snapshots, MetaPropertiesEnsemble.
package adopt
