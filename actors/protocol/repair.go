package protocol

import "github.com/troupe-broker/troupe/actors/codec"

// ofRepair are the messages with which replicas compare and repair their logs. They need feature level 3.
func ofRepair() []codec.Entry {
	return []codec.Entry{
		{ID: 118, Message: &DescribeReplicaLogs{}},
		{ID: 119, Message: &ReplicaLogsDescribed{}},
	}
}
