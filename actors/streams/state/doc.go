// Package state is what a task of a stream processor remembers: stores of rows, ordered by their keys, that change by transactions.
//
// A Store is two layers. What changed since the last commit lies in memory over what was committed, the Base, which a Backend keeps: Memory here,
// or a directory (package disk). Committing moves the changes down, in one step for all stores of the task; giving up a transaction forgets
// them. So nothing that was not committed is ever in a Base, and there is nothing to undo. A Buffer is a third layer, for a backend that is slow: what was committed
// of late.
//
// The same changes are what the changelog topic gets, the last one of each key. Their keys there have the bytes that Kafka Streams gives them:
//
//	KeyValue   key
//	Window     key, start of the window (8 bytes), number (4 bytes)
//	Session    key, end of the session (8 bytes), its start (8 bytes)
//
// The value is the value, and the timestamp of the record that of the row. In a Base the rows of windows and sessions lie by time first, in segments, so
// that those past their retention go in one piece:
//
//	segment (8 bytes), length of the key (varint), key, time (8 bytes), number or start (8 bytes)
//
// The changelog of a Versioned store gets every version, under the plain key. In a Base a version lies as a session does, by its end and its start, and so goes
// when its end is past the retention; a deletion ends when it starts. The newest value of a key has no end, and lies in the last segment there is, with 0 for both times.
//
// A store knows the Latest timestamp it was given, also after a restart. Operators tell by it what is late, so that a crash changes no answer.
//
// Source: WindowKeySchema, SessionKeySchema, AbstractRocksDBSegmentedBytesStore, RocksDBVersionedStore; KIP-892 for the two layers.
package state
