package kafka

import (
	"math"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/actors/record"
)

func TestBatchesBehindARefusedOneOfAnySequence(t *testing.T) {
	const refused = math.MaxInt32 - 1
	for name, c := range map[string]struct {
		sequences []int32
		behind    []bool
	}{
		"in flight, then retried": {
			[]int32{refused + 1, 0, refused, refused + 1}, []bool{true, true, false, false},
		},
		"delivered to another leader": {[]int32{7, 8}, []bool{false, false}},
	} {
		w := newWorld(t)
		conn := w.connect()
		send := func(sequence int32) int16 {
			b := record.NewBuilder(record.Options{ProducerID: 7, BaseSequence: sequence, BaseTimestamp: 1})
			b.Append(1, nil, []byte("v"), nil)
			built, err := b.Build()
			if err != nil {
				t.Fatal(err)
			}
			response := ask[*kmsg.ProduceResponse](conn, 9, produceRequest(-1, "events", built))
			return response.Topics[0].Partitions[0].ErrorCode
		}
		if code := send(refused); code != int16(protocol.UnknownTopicOrPartition) {
			t.Fatalf("the first batch got error %d", code)
		}
		p := w.topic("events", 1)[0]
		for i, sequence := range c.sequences {
			send(sequence)
			if got := p.got[i].(protocol.Produce).Behind; got != c.behind[i] {
				t.Errorf("%s: batch %d has Behind=%v", name, i, got)
			}
		}
	}
}
