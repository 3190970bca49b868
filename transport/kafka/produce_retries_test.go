package kafka

import (
	"math"
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/actors/record"
)

const (
	outOfOrder = protocol.OutOfOrderSequence
	retry      = protocol.NotEnoughReplicas
	diskFull   = protocol.KafkaStorageError
)

// sequencedBatch is a batch of one record, and the partition's verdict on it.
type sequencedBatch struct {
	producer int64
	epoch    int16
	sequence int32
	verdict  protocol.Code
}

// pipeline sends batches to a partition of the topic events, and only then reads the error codes of the responses.
func (c *client) pipeline(p *fakePartition, batches ...sequencedBatch) (codes []protocol.Code) {
	for _, b := range batches {
		builder := record.NewBuilder(record.Options{
			ProducerID: b.producer, Epoch: b.epoch, BaseSequence: b.sequence, BaseTimestamp: 1,
		})
		builder.Append(1, nil, []byte("v"), nil)
		built, err := builder.Build()
		if err != nil {
			c.w.t.Fatal(err)
		}
		p.fault = protocol.Fault{Code: b.verdict}
		c.send(9, produceRequest(-1, "events", built))
		p.hold = false
	}
	c.w.system.Send(p.handle.PID, flush{})
	for range batches {
		response := c.reply().(*kmsg.ProduceResponse)
		codes = append(codes, protocol.Code(response.Topics[0].Partitions[0].ErrorCode))
	}
	return codes
}

// At OUT_OF_ORDER_SEQUENCE_NUMBER, librdkafka sends every unacknowledged batch again in a new epoch, also one that the
// log has.
func TestBatchesBehindARetriedOneAreRetriedToo(t *testing.T) {
	const notLeader, last = protocol.NotLeaderOrFollower, math.MaxInt32
	for name, c := range map[string]struct {
		batches []sequencedBatch
		want    []protocol.Code
	}{
		"a full disk ends the leadership": {
			[]sequencedBatch{
				{7, 0, 10, notLeader}, {7, 0, 11, diskFull}, {7, 0, 12, outOfOrder}, {7, 0, 13, outOfOrder},
			},
			[]protocol.Code{notLeader, diskFull, retry, retry},
		},
		"the leadership begins between two batches": {
			[]sequencedBatch{{7, 0, 10, notLeader}, {7, 0, 11, notLeader}, {7, 0, 12, outOfOrder}},
			[]protocol.Code{notLeader, notLeader, retry},
		},
		"the sequence wraps": {
			[]sequencedBatch{{7, 0, last, diskFull}, {7, 0, 0, outOfOrder}}, []protocol.Code{diskFull, retry},
		},
		"the client gives up the first batch": {
			[]sequencedBatch{
				{7, 0, 10, diskFull}, {7, 0, 11, outOfOrder}, {7, 0, 11, outOfOrder}, {7, 0, 12, outOfOrder},
			},
			[]protocol.Code{diskFull, retry, outOfOrder, outOfOrder},
		},
		"the retry succeeds, and the log then loses it": {
			[]sequencedBatch{{7, 0, 10, diskFull}, {7, 0, 10, 0}, {7, 0, 11, outOfOrder}},
			[]protocol.Code{diskFull, 0, outOfOrder},
		},
		"a gap, another epoch and another producer": {
			[]sequencedBatch{
				{7, 0, 10, diskFull}, {7, 0, 12, outOfOrder}, {7, 0, 10, diskFull}, {8, 0, 11, outOfOrder},
				{7, 1, 11, outOfOrder},
			},
			[]protocol.Code{diskFull, outOfOrder, diskFull, outOfOrder, outOfOrder},
		},
	} {
		for _, firstIsLate := range []bool{false, true} {
			w := newWorld(t)
			p := w.topic("events", 1)[0]
			p.hold = firstIsLate
			if got := w.connect().pipeline(p, c.batches...); !slices.Equal(got, c.want) {
				t.Errorf("%s, with the first result late=%v: got %d, want %d", name, firstIsLate, got, c.want)
			}
		}
	}
}

func TestAConnectionThatForgetsRetriedBatchesHasAllRetriedForAWhile(t *testing.T) {
	w := newWorld(t)
	p := w.topic("events", 1)[0]
	c := w.connect()
	for producer := range int64(1500) {
		c.pipeline(p, sequencedBatch{producer + 1, 0, 10, diskFull})
	}
	behind := sequencedBatch{1, 0, 11, outOfOrder}
	if got := c.pipeline(p, behind)[0]; got != retry {
		t.Errorf("the batch behind a forgotten one got %s", got.Name())
	}
	w.advance(time.Minute)
	if got := c.pipeline(p, behind)[0]; got != outOfOrder {
		t.Errorf("its retry after a minute got %s", got.Name())
	}
}
