package clusterapi

import (
	"errors"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/record"
)

// threeRecords starts a broker whose topic t has the offsets 0 to 2.
func threeRecords(t *testing.T, configs map[string]*string, opts ...kgo.Opt) (*kfake.Cluster, Log) {
	fake := kfake.MustCluster(kfake.NumBrokers(1))
	t.Cleanup(fake.Close)
	cl, err := kgo.NewClient(append(opts, kgo.SeedBrokers(fake.ListenAddrs()...))...)
	noError(t, err)
	t.Cleanup(cl.Close)
	_, err = New("fake", cl).Admin.CreateTopic(t.Context(), 1, 1, configs, "t")
	noError(t, err)
	for i := range 3 {
		r := &kgo.Record{Topic: "t", Key: []byte{byte(i)}, Timestamp: time.Now().Add(time.Duration(i) * time.Second)}
		noError(t, cl.ProduceSync(t.Context(), r).FirstErr())
	}
	l, err := OpenLog(t.Context(), cl, Partition{"t", 0})
	noError(t, err)
	return fake, l
}

// fetchNothing responds to the selected fetches without a batch, and with the high watermark 5.
func fetchNothing(fake *kfake.Cluster, selected func(*kmsg.FetchRequest) bool) {
	fake.ControlKey(kmsg.Fetch.Int16(), func(r kmsg.Request) (kmsg.Response, error, bool) {
		fake.KeepControl()
		req, resp := r.(*kmsg.FetchRequest), r.ResponseKind().(*kmsg.FetchResponse)
		p := kmsg.NewFetchResponseTopicPartition()
		p.HighWatermark, p.LastStableOffset = 5, 5
		resp.Topics = []kmsg.FetchResponseTopic{
			{Topic: "t", TopicID: req.Topics[0].TopicID, Partitions: []kmsg.FetchResponseTopicPartition{p}}}
		return resp, nil, selected(req)
	})
}

func TestACursorOutlastsEmptyFetches(t *testing.T) {
	t.Parallel()
	fake, l := threeRecords(t, nil)
	fetches := 0
	fetchNothing(fake, func(*kmsg.FetchRequest) bool {
		fetches++
		return fetches <= 12
	})
	n, err := l.ReadCommitted(0, 3).Count(t.Context())
	if n != 3 || err != nil {
		t.Fatal(n, err)
	}
}

func TestOnlyACompactedTailEndsWithoutABatch(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		policy string
		from   int64
		want   error
	}{{"compact", 3, nil}, {"compact", 2, kerr.OffsetNotAvailable}, {"delete", 3, kerr.OffsetNotAvailable}} {
		fake, l := threeRecords(t, map[string]*string{"cleanup.policy": &c.policy})
		fetchNothing(fake, func(*kmsg.FetchRequest) bool { return true })
		reader := l.ReadCommitted(c.from, 5)
		err := reader.fill(t.Context(), l.Leader().Broker)
		if !errors.Is(err, c.want) || (reader.offset == 5) != (c.want == nil) {
			t.Errorf("%v: offset %d, %v", c, reader.offset, err)
		}
	}
}

func TestABatchInAnOpenTransactionProvesTheGapBeforeIt(t *testing.T) {
	t.Parallel()
	fake, l := threeRecords(t, nil)
	fetchNothing(fake, func(req *kmsg.FetchRequest) bool {
		req.Topics[0].Partitions[0].FetchOffset = 2 // as if compaction had removed the others
		return req.IsolationLevel == 1
	})
	if b, err := l.ReadCommitted(0, 2).Next(t.Context()); b != nil || err != nil {
		t.Fatal(b, err)
	}
}

func TestShareGroupResumesAtItsFirstOpenRecord(t *testing.T) {
	ranges := []record.OffsetRange{{First: 3, Last: 4}, {First: 5, Last: 7}, {First: 9, Last: 9}}
	if got := [2]int64{firstOpen(1, ranges), firstOpen(3, ranges)}; got != [2]int64{1, 8} {
		t.Error(got)
	}
}

func noError(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
