package instance

import (
	"context"
	"encoding/binary"
	"hash/crc32"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/streams"
)

// sealed is a batch as a broker sends it.
func sealed(batch kmsg.RecordBatch) []byte {
	batch.Magic, batch.ProducerID = 2, -1
	b := batch.AppendTo(nil)
	binary.BigEndian.PutUint32(b[8:], uint32(len(b)-12))
	binary.BigEndian.PutUint32(b[17:], crc32.Checksum(b[21:], crc32.MakeTable(crc32.Castagnoli)))
	return b
}

// TestAPartitionIsReadToItsEndThoughItsLastOffsetsHaveNoRecord: compaction has left empty batches, of which the client says nothing.
func TestAPartitionIsReadToItsEndThoughItsLastOffsetsHaveNoRecord(t *testing.T) {
	for _, topic := range []string{names.Name, "emptied-rows-changelog"} {
		t.Run(topic, func(t *testing.T) {
			broker, config := fake(t)
			create(t, config, "emptied-rows-changelog", 1)
			for cl, i := client(t, config.Brokers), 0; i < 3; i++ {
				write(t, cl, &kgo.Record{Topic: topic, Key: []byte("k")})
			}
			id := broker.TopicInfo(topic).TopicID
			broker.ControlKey(int16(kmsg.Fetch), func(r kmsg.Request) (kmsg.Response, error, bool) {
				req := r.(*kmsg.FetchRequest)
				if len(req.Topics) == 0 || req.Topics[0].TopicID != id && req.Topics[0].Topic != topic || req.Topics[0].Partitions[0].FetchOffset >= 3 {
					return nil, nil, false
				}
				broker.KeepControl()
				batch := kmsg.RecordBatch{FirstOffset: req.Topics[0].Partitions[0].FetchOffset}
				if batch.FirstOffset == 0 {
					batch.NumRecords, batch.Records = 1, (&kmsg.Record{Length: 8, Key: []byte("k"), Value: []byte("v")}).AppendTo(nil)
				}
				resp := req.ResponseKind().(*kmsg.FetchResponse)
				resp.Topics = []kmsg.FetchResponseTopic{{Topic: topic, TopicID: id, Partitions: []kmsg.FetchResponseTopicPartition{
					{HighWatermark: 3, LastStableOffset: 3, PreferredReadReplica: -1, RecordBatches: sealed(batch)},
				}}}
				return resp, nil, true
			})
			b := streams.NewBuilder("emptied")
			rows, global := streams.TableFrom(b, words, "rows"), streams.GlobalTableFrom(b, names)
			i := start(t, b, config)
			eventually(t, func() (bool, any) {
				ctx, cancel := context.WithTimeout(t.Context(), time.Second)
				defer cancel()
				v, _, err := Get(ctx, i, rows, "k")
				if topic == names.Name {
					v, _, err = GetGlobal(ctx, i, global, "k")
				}
				return v == "v", err
			})
		})
	}
}
