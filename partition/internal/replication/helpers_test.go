package replication

import (
	"testing"

	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/actors/record"
)

var tp0 = protocol.TopicPartition{Topic: protocol.TopicID{1, 2, 3, 15: 9}, Partition: 0}

// batchOf returns a batch of one record.
func batchOf(t *testing.T, value string) record.Batch {
	t.Helper()
	b := record.NewBuilder(record.Options{ProducerID: -1, Epoch: -1, BaseSequence: -1, BaseTimestamp: 1000})
	b.Append(1000, []byte("k"), []byte("v"+value), nil)
	batch, err := b.Build()
	if err != nil {
		t.Fatal(err)
	}
	return batch
}
