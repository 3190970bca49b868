// Package kraft reads the metadata of an Apache Kafka cluster in KRaft mode, and converts it to troupe's.
//
// It decides what the records of Kafka's metadata log come to (State) and what of that a new cluster begins with (MoveCluster). It does not decide whether
// a topic, a setting or a rule is valid: what Kafka has is put to cluster/controller like the request of a client, and what that refuses is left behind, with
// the reason; only no ACL is. Where the files are and what becomes of records is cmd/internal/adopt's.
//
// For several brokers (State.MoveCluster) it also compares the replicas' logs, and decides how much of each is adopted
// and which begin in the ISR (Placement).
//
// # A record
//
// The log and its snapshots are batches like any other. The value of a record is
//
//	frame    uvarint  version of this frame, 1
//	type     uvarint  apiKey in Kafka's schema of the record
//	version  uvarint  of that schema
//	fields            in the flexible encoding of the protocol (KIP-482), tagged fields last
//
// Records between BeginTransaction and EndTransaction count together or, after AbortTransaction, not at all (KIP-868). Control batches name the voters.
//
// Everything is read from bytes that may be anything: lengths are held against what is there, and a record that cannot be read is an error, as a log with a
// record missing comes to something else. A type or version that nobody here knows is not: it is counted in State.Unknown, and who asked decides.
//
// Source: KIP-631, KIP-853, KIP-858, KIP-868; metadata/src/main/resources/common/metadata, MetadataDelta, PartitionRegistration, AbstractApiMessageSerde.
package kraft
