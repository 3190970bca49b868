package protocol

import "github.com/troupe-broker/troupe/actors/codec"

// TablesRouter takes TableProgress, on a node that can write Iceberg tables.
const TablesRouter = "tables"

func ofTables() []codec.Entry {
	return []codec.Entry{{ID: 126, Message: &TableProgress{}}}
}

// TableProgress lets retention wait for Iceberg tables that another node writes. It has no response, and is repeated.
type TableProgress struct {
	From NodeID
	// Tables are among those that the sender writes.
	Tables []TableOffsets
	// Holds are the sender's, for all tables that the receiver writes.
	Holds []RetentionHold
}

// TableOffsets says how far a table has committed its topic.
type TableOffsets struct {
	Topic   TopicID
	Table   string
	Offsets []int64 // the next one, by partition
}

// RetentionHold says that a replica keeps records only because the topic's table lacks them.
type RetentionHold struct {
	Partition TopicPartition
	// Left is for how many more milliseconds it keeps the oldest of them.
	Left int64
}
