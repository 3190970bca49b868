package batches

import (
	"errors"
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
)

// The calls are those of franz-go for a record that starts a batch, when partition 0 of 3 is offline.
func TestARecordWithoutAKeyGetsAnIndexOfThePartitionsWithALeader(t *testing.T) {
	p, r := Partitioner().ForTopic("t"), &kgo.Record{Partition: -1}
	if p.RequiresConsistency(r) {
		t.Fatal("offline partitions are candidates")
	}
	p.Partition(r, 2)
	r.Partition = 2
	p.(kgo.TopicPartitionerOnNewBatch).OnNewBatch()
	if pick := p.Partition(r, 2); pick >= 2 {
		t.Errorf("index %d of 2", pick)
	}
	if !p.RequiresConsistency(r) || p.Partition(r, 3) != 2 {
		t.Error("a partition that the caller chose is not kept")
	}
}

func TestRecordsDeletedUnderARunningConsumerAreAGap(t *testing.T) {
	for _, end := range []int64{5, 3} { // with 3, no record is left
		cluster := kfake.MustCluster(kfake.NumBrokers(1), kfake.SeedTopics(1, "t"))
		t.Cleanup(cluster.Close)
		client, err := kgo.NewClient(kgo.SeedBrokers(cluster.ListenAddrs()...), kgo.ConsumeTopics("t"),
			kgo.ConsumeStartOffset(kgo.NewOffset().AtStart()), kgo.ConsumeResetOffset(kgo.NoResetOffset()),
			kgo.FetchMaxPartitionBytes(1), kgo.FetchMaxBytes(1))
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(client.Close)
		for range end {
			if err := client.ProduceSync(t.Context(), &kgo.Record{Topic: "t"}).FirstErr(); err != nil {
				t.Fatal(err)
			}
		}
		var d GapDetector
		var gaps []Gap
		read := int64(0)
		poll := func() {
			fetches := client.PollFetches(t.Context())
			gaps = append(gaps, d.Check(t.Context(), client, fetches)...)
			if fetches.Err() != nil {
				t.Fatal(fetches.Err())
			}
			read += int64(fetches.NumRecords())
		}
		poll()
		done, err := kadm.NewClient(client).DeleteRecords(t.Context(), kadm.Offsets{"t": {0: {Topic: "t", At: 3}}})
		if err = errors.Join(err, done.Error()); err != nil {
			t.Fatal(err)
		}
		for len(gaps) == 0 { // the client may have fetched one more record
			poll()
		}
		want := []Gap{{"t", 0, read, 3, 3}}
		for rest := read + end - 3; read < rest; {
			poll()
		}
		if !slices.Equal(gaps, want) {
			t.Errorf("%+v, want %+v", gaps, want)
		}
	}
}
