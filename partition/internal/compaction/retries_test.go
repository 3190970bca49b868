package compaction

import (
	"testing"

	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/actors/record"
	"github.com/troupe-broker/troupe/partition/producer"
)

// A replica that copies the compacted log can recognize a retry only if the batch's header is there.
func TestTheBatchesThatAProducerMayRetryStayEmpty(t *testing.T) {
	state := producer.NewState(producer.Config{})
	var log []record.Batch
	for offset := range int64(7) {
		options := record.Options{Idempotent: true, ProducerID: 3, BaseSequence: int32(offset)}
		log = append(log, batchAt(t, offset, options, "a", "old"))
		state.Replay(log[offset])
	}
	log = append(log, batchAt(t, 7, record.Options{}, "a", "new"))
	last := state.Lasts()[0]
	if last.ProducerID != protocol.ProducerID(3) {
		t.Fatalf("the state has %+v", last)
	}

	got, _ := passes(t, log, nil, map[int64]producer.Last{3: last}, 0, 10_000)
	expect(t, got, "2: 3: 4: 5: 6: 7:a")
}
