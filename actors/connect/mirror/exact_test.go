package mirror

import (
	"log/slog"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/actors/connect"
	"github.com/troupe-broker/troupe/actors/record"
)

// exactWorld has a topic and its copy, and a task for them. Fake brokers take no batches of a mirror: tests write to both.
func exactWorld(t *testing.T, partitions int32) (*world, *exactTask) {
	w := newWorld(t)
	w.config[keepOffsets] = "true"
	w.topic(w.a, "orders", partitions)
	w.copyOfOrders(partitions)
	f, p, err := Login(reach).both(sourceSettings.Filled(w.config))
	w.must(err)
	t.Cleanup(p.close)
	task := &exactTask{flow: f, log: slog.New(slog.NewTextHandler(w, nil)), clusters: p}
	for i := range partitions {
		task.mine = append(task.mine, connect.Partition{Topic: "orders", Partition: i})
	}
	return w, task
}

func (w *world) copyOfOrders(partitions int32) {
	_, err := kadm.NewClient(w.b).CreateTopic(w.t.Context(), partitions, 1, map[string]*string{record.MirrorSource: kadm.StringPtr("A/orders")}, "A.orders")
	w.must(err)
}

// letters writes a batch for each letter, to a partition of orders and to its copy.
func (w *world) letters(partition int32, source, copied string) {
	write := func(cl *kgo.Client, topic, letters string) {
		for _, letter := range []byte(letters) {
			w.must(cl.ProduceSync(w.t.Context(), &kgo.Record{Topic: topic, Partition: partition, Value: []byte{letter}, Timestamp: time.UnixMilli(1000)}).FirstErr())
		}
	}
	write(w.a, "orders", source)
	write(w.b, "A.orders", copied)
}

// TestASourceThatLostItsEndAndGrewAgainIsFound: up to where the copy ends, and beyond.
func TestASourceThatLostItsEndAndGrewAgainIsFound(t *testing.T) {
	w, task := exactWorld(t, 3)
	w.letters(0, "abcd", "abc")
	w.letters(1, "axy", "abc")
	w.letters(2, "axyz", "abc")
	brokers, err := task.look(t.Context())
	w.must(err)
	if len(brokers[0]) != 1 || brokers[0][0].Partition.Partition != 0 || !w.said("unclean leader election") {
		t.Errorf("%d partitions are copied on; the log: %s", len(brokers[0]), w.log)
	}
	if p := w.progress().Partitions; p[0].Anew != 0 || p[1].Anew != 1 || p[2].Anew != 1 {
		t.Errorf("%+v", p)
	}
}

// TestAnElectionBetweenTwoFetchesIsNoticed, though the same broker leads.
func TestAnElectionBetweenTwoFetchesIsNoticed(t *testing.T) {
	w, task := exactWorld(t, 1)
	w.letters(0, "ab", "a")
	brokers, err := task.look(t.Context())
	w.must(err)
	w.fakes["source"].ShufflePartitionLeaders()
	if _, err := task.read(t.Context(), 0, brokers[0]); err != errLook {
		t.Errorf("got %v", err)
	}
}

func TestABatchThatWasCompactedIsTheSame(t *testing.T) {
	b := record.NewBuilder(record.Options{})
	b.Append(1000, []byte("k"), []byte("v"), nil)
	whole, err := b.Build()
	if err != nil {
		t.Fatal(err)
	}
	if stampOf(whole).differs(stampOf(whole.Emptied())) {
		t.Error("compaction is taken for an election")
	}
}

func TestWhatRetentionTookBeforeItWasCopiedIsRemembered(t *testing.T) {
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
		_, err := task.look(t.Context())
		w.must(err)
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
