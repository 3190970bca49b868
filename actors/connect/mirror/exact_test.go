package mirror

import (
	"context"
	"log/slog"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/connect"
	"github.com/troupe-broker/troupe/actors/connect/mirror/link"
	"github.com/troupe-broker/troupe/actors/record"
)

// exactWorld has a topic and its copy, and a task for them. Fake brokers take no batches of a mirror: tests write to both.
func exactWorld(t *testing.T, partitions int32) (*world, *exactTask) {
	w := newWorld(t)
	w.config[keepOffsets] = "true"
	w.topic(w.a, "orders", partitions)
	w.copyOfOrders(partitions)
	task := &sourceTask{session: w.session(), log: slog.New(slog.NewTextHandler(w, nil))}
	task.at = map[connect.Partition]position{}
	for i := range partitions {
		task.at[connect.Partition{Topic: "orders", Partition: i}] = position{}
	}
	return w, newExactTask(task)
}

// catchUp runs a round of the task, in which the target refuses all batches, and returns what else failed.
func (w *world) catchUp(task *exactTask) link.Items {
	w.fakes["target"].ControlKey(int16(kmsg.Produce), func(r kmsg.Request) (kmsg.Response, error, bool) {
		topics, resp := r.(*kmsg.ProduceRequest).Topics, r.ResponseKind().(*kmsg.ProduceResponse)
		w.fakes["target"].KeepControl()
		for _, t := range topics {
			resp.Topics = append(resp.Topics, kmsg.ProduceResponseTopic{Topic: t.Topic, TopicID: t.TopicID,
				Partitions: []kmsg.ProduceResponseTopicPartition{
					{Partition: t.Partitions[0].Partition, ErrorCode: kerr.OffsetOutOfRange.Code},
				}})
		}
		return resp, nil, topics[0].Partitions[0].UnknownTags.Len() > 0
	})
	items, err := task.copier.CatchUp(w.t.Context(), time.Second)
	w.must(err)
	return items.Sorted()
}

func (w *world) copyOfOrders(partitions int32) {
	_, err := kadm.NewClient(w.b).CreateTopic(w.t.Context(), partitions, 1, map[string]*string{record.MirrorSource: kadm.StringPtr("A/orders")}, "A.orders")
	w.must(err)
}

// letters writes a batch for each letter, to a partition of orders and to its copy.
func (w *world) letters(partition int32, source, copied string) {
	write := func(cl *kgo.Client, topic, letters string) {
		cl, err := kgo.NewClient(append(slices.Clone(cl.Opts()), kgo.DisableIdempotentWrite())...) // equal batches
		w.must(err)
		defer cl.Close()
		for _, letter := range []byte(letters) {
			w.must(cl.ProduceSync(w.t.Context(), &kgo.Record{Topic: topic, Partition: partition, Value: []byte{letter}, Timestamp: time.UnixMilli(1000)}).FirstErr())
		}
	}
	write(w.a, "orders", source)
	write(w.b, "A.orders", copied)
}

// TestASourceThatLostItsEndAndGrewAgainIsFound: up to where the copy ends, and beyond.
func TestASourceThatLostItsEndAndGrewAgainIsFound(t *testing.T) {
	t.Parallel()
	w, task := exactWorld(t, 3)
	w.letters(0, "abcd", "abc")
	w.letters(1, "axy", "abc")
	w.letters(2, "axyz", "abc")
	if failed := w.catchUp(task); len(failed) != 2 || !strings.Contains(failed[0].Reason, "unclean leader election") {
		t.Errorf("failed: %v", failed)
	}
	if p := w.progress().Partitions; p[0].Anew != 0 || p[1].Anew != 1 || p[2].Anew != 1 {
		t.Errorf("%+v", p)
	}
}

// TestAnElectionBetweenTwoFetchesIsNoticed, though the same broker leads.
func TestAnElectionBetweenTwoFetchesIsNoticed(t *testing.T) {
	w, task := exactWorld(t, 1)
	w.letters(0, "abc", "a")
	w.must(w.fakes["source"].DeleteRecords("orders", 0, 2))
	task.copier.OnLoss = func(context.Context, link.Loss) error { // between the survey and the first fetch
		w.fakes["source"].ShufflePartitionLeaders()
		return nil
	}
	if failed := w.catchUp(task); len(failed) != 1 || !strings.Contains(failed[0].Reason, "FENCED_LEADER_EPOCH") {
		t.Errorf("failed: %v", failed)
	}
}

func TestWhatRetentionTookBeforeItWasCopiedIsRemembered(t *testing.T) {
	t.Parallel()
	w, task := exactWorld(t, 2)
	w.letters(0, "abcdef", "ab")
	w.letters(1, "abc", "") // the mirror began behind what is deleted
	w.must(w.fakes["source"].DeleteRecords("orders", 1, 2))
	lost := func(when string, want int64) {
		t.Helper()
		if p := w.progress().Partitions; p[0].Lost != want || p[1].Lost != 0 {
			t.Errorf("%s: %+v", when, p)
		}
	}
	for _, start := range []int64{4, 5} { // the first task gets no further than this
		w.must(w.fakes["source"].DeleteRecords("orders", 0, start))
		w.catchUp(task)
	}
	if !w.said("offsets 2 to 4 were deleted") {
		t.Errorf("the log: %s", w.log)
	}
	lost("before the copy goes on", 3)
	w.letters(0, "", "---f")
	lost("when it has", 3)
	w.must(w.fakes["target"].DeleteTopic("A.orders"))
	w.copyOfOrders(2)
	w.b.PurgeTopicsFromClient("A.orders")
	w.letters(0, "", "-----f")
	lost("of a new copy", 0)
}
