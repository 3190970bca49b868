// Package adopt converts an Apache Kafka broker's data into that of a troupe node, without copying old log segments.
//
// It finds out what there is and whether it can be taken (LookAll), and takes it (Adoption.Carry). What the metadata means is decided by cluster/kraft, what a log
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
// # Clusters
//
// Each node's directories are summarized in a Report. The plan is a function of all reports, so nodes on separate
// machines compute the same one without a connection: the same metadata snapshot, the same share group records, and
// directory IDs that are a hash of the reports. The controller refuses a node with another ID, so the results of
// different reports never form one cluster. A single broker is a cluster of one, with a random ID.
//
// # Bounds
//
// Every node is in KRaft mode and was shut down cleanly. Kafka must recover its own logs after a crash.
//
// A broker that has migrated from ZooKeeper keeps the meta.properties of that time, so it is the metadata log that tells it from one that has not. Its logs may have
// messages of the formats 0 and 1; those are refused by name, not converted.
//
// Source: LogManager, LogLoader, Snapshots, MetaPropertiesEnsemble.
package adopt
