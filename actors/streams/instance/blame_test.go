package instance

import (
	"bytes"
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/streams"
)

// uncompressed can be shared by clients, unlike kgo.ProducerBatchCompression: each of them writes to the list of that option.
type uncompressed struct{}

func (uncompressed) Compress(_ *bytes.Buffer, src []byte, _ ...kgo.CompressFlag) ([]byte, kgo.CompressionCodecType) {
	return src, kgo.CodecNone
}

// TestARefusedRecordDoesNotEndTheTasksThatShareItsBatch: the brokers refuse all of it, and that of another task is first.
func TestARefusedRecordDoesNotEndTheTasksThatShareItsBatch(t *testing.T) {
	for name, atLeastOnce := range map[string]bool{"exactly once": false, "at least once": true} {
		t.Run(name, func(t *testing.T) {
			broker, config := fake(t)
			create(t, config, "two", 2)
			id := broker.TopicInfo(names.Name).TopicID
			broker.ControlKey(int16(kmsg.Produce), func(r kmsg.Request) (kmsg.Response, error, bool) {
				req := r.(*kmsg.ProduceRequest)
				to := req.Topics[0]
				if to.TopicID != id && to.Topic != names.Name || !bytes.Contains(to.Partitions[0].Records, []byte("wrong")) {
					return nil, nil, false
				}
				broker.KeepControl()
				resp := req.ResponseKind().(*kmsg.ProduceResponse)
				resp.Topics = []kmsg.ProduceResponseTopic{{Topic: to.Topic, TopicID: to.TopicID, Partitions: []kmsg.ProduceResponseTopicPartition{{ErrorCode: kerr.InvalidRecord.Code}}}}
				return resp, nil, true
			})
			b := streams.NewBuilder("sharing")
			streams.To(streams.From(b, streams.Topic[string, string]{Name: "two"}), names)
			config.AtLeastOnce, config.CommitInterval, config.TransactionTimeout = atLeastOnce, 10*time.Minute, 15*time.Minute
			w := byHand(t, b, config)
			w.options = append(w.options, kgo.ManualFlushing(), kgo.WithCompressor(uncompressed{}))
			if err := w.connect(t.Context()); err != nil {
				t.Fatal(err)
			}
			defer w.disconnect()
			must := func(err error) {
				t.Helper()
				if err != nil {
					t.Fatal(err)
				}
			}
			w.last = time.Now()
			input := client(t, config.Brokers, kgo.RecordPartitioner(kgo.ManualPartitioner()))
			processed := func(n int64) {
				eventually(t, func() (bool, any) { must(w.turn(w.poll(t.Context()))); return w.stats.Records.Load() >= n, w.tasks })
			}
			for n, word := range []string{"right", "wrong"} {
				write(t, input, &kgo.Record{Topic: "two", Partition: int32(n), Value: []byte(word)})
				processed(int64(n + 1))
			}
			if must(w.commit()); w.stats.Failed.Load() == 0 {
				processed(4)
				must(w.commit())
			}
			if phases := []string{w.tasks[taskID{0, 0}].phase(), w.tasks[taskID{0, 1}].phase()}; !slices.Equal(phases, []string{"running", "failed"}) {
				t.Errorf("the tasks are %v", phases)
			}
		})
	}
}
