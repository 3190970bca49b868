package mirror

import (
	"context"
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/connect"
	"github.com/troupe-broker/troupe/actors/testkit"
)

// progress asks with the offsets that the mirror has kept.
func (w *world) progress(more ...kgo.Opt) *Progress {
	w.t.Helper()
	var offsets []connect.SourceOffset
	for i := range int32(3) {
		p := sourcePartition("A", connect.Partition{Topic: "orders", Partition: i})
		if at := w.kept(p); at != nil {
			offsets = append(offsets, connect.SourceOffset{Partition: p, Offset: at})
		}
	}
	ctx, cancel := context.WithTimeout(w.t.Context(), testkit.Timeout)
	defer cancel()
	login := Login(func(c connect.Config) ([]kgo.Opt, error) {
		options, err := reach(c)
		return append(options, more...), err
	})
	p, err := login.ProgressOf(ctx, w.config, offsets, nil)
	w.must(errors.Join(err, ctx.Err()))
	return p
}

func TestProgressSaysWhatIsMissing(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	w.topic(w.a, "orders", 2)
	w.topic(w.a, "heartbeats", 1) // is copied, and never done
	w.write("orders", 0, 0, 100)
	w.commit(w.a, "shop", "orders", 100)
	stop := w.run("MirrorSource")
	w.copies("A.orders", 0, 100)
	w.until("all is there", func() bool { return w.progress().Partitions[0].Missing == 0 })
	stop()
	p := w.progress()
	if len(p.Groups) != 1 || p.Groups[0].Up != 100 || p.Groups[0].Down != 100 || p.Groups[0].At != -1 || time.Since(p.Partitions[0].Synced) > time.Minute {
		t.Errorf("%+v", p)
	}
	// What was aborted is not missing, nor are the markers of transactions.
	cl, err := kgo.NewClient(append(w.a.Opts(), kgo.TransactionalID("x"))...)
	w.must(err)
	defer cl.Close()
	for _, end := range []kgo.TransactionEndTry{kgo.TryAbort, kgo.TryCommit, kgo.TryAbort} {
		w.must(cl.BeginTransaction())
		w.must(cl.ProduceSync(t.Context(), &kgo.Record{Topic: "orders", Partition: 0}, &kgo.Record{Topic: "orders", Partition: 0}).FirstErr())
		w.must(cl.EndTransaction(t.Context(), end))
	}
	w.write("orders", 1, 0, 3)
	if p = w.progress(); len(p.Partitions) != 2 || p.Partitions[0].Missing != 2 || p.Partitions[1].Missing != 3 {
		t.Errorf("%+v", p.Partitions)
	}
	w.must(Login(reach).Carry(t.Context(), sourceSettings.Filled(w.config)))
	if p = w.progress(); p.Groups[0].At != 100 {
		t.Errorf("%+v", p.Groups)
	}
}

func TestProgressOfASourceThatIsGone(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	w.config["offset-syncs.topic.location"] = "target"
	w.topic(w.a, "orders", 1)
	w.write("orders", 0, 0, 10)
	w.commit(w.a, "shop", "orders", 10)
	stop := w.run("MirrorSource")
	w.copies("A.orders", 0, 10)
	w.run("MirrorCheckpoint")
	w.until("the group is there", func() bool { return w.at("shop", "A.orders") == 10 })
	w.copies("A.checkpoints.internal", 0, 1)
	stop()
	w.config["source.cluster.bootstrap.servers"] = testkit.Address(t)
	p := w.progress(kgo.RetryTimeout(time.Hour), kgo.RequestRetries(1<<20)) // only askMax ends the retries
	if p.SourceAway == nil || strings.Contains(p.SourceAway.Error(), "retriable error") || len(p.Partitions) != 1 ||
		p.Partitions[0].Next != 10 || p.Partitions[0].Missing != -1 || len(p.Groups) != 1 || p.Groups[0].At != 10 {
		t.Errorf("%+v", p)
	}
	ctx, cancel := context.WithTimeout(t.Context(), 100*time.Millisecond)
	defer cancel()
	if err := Login(reach).Carry(ctx, sourceSettings.Filled(w.config)); err == nil {
		t.Error("groups of a source that is away are carried")
	}
}

func TestOfAPartitionThatDoesNotAnswerNobodyKnowsWhatIsMissing(t *testing.T) {
	w := newWorld(t)
	w.topic(w.a, "orders", 1)
	w.write("orders", 0, 0, 1)
	w.fakes["source"].ControlKey(int16(kmsg.ListOffsets), func(r kmsg.Request) (kmsg.Response, error, bool) {
		w.fakes["source"].KeepControl()
		resp := r.ResponseKind().(*kmsg.ListOffsetsResponse)
		resp.Topics = []kmsg.ListOffsetsResponseTopic{{Topic: "orders", Partitions: []kmsg.ListOffsetsResponseTopicPartition{{ErrorCode: kerr.UnknownServerError.Code}}}}
		return resp, nil, true
	})
	if p := w.progress(); len(p.Partitions) != 1 || p.Partitions[0].Missing != -1 {
		t.Errorf("%+v", p)
	}
}

// TestAGroupThatDoesNotAnswerIsNotLeftBehind, unless it is none of the mirror's business.
func TestAGroupThatDoesNotAnswerIsNotLeftBehind(t *testing.T) {
	for answer, fails := range map[*kerr.Error]bool{kerr.UnknownServerError: true, kerr.GroupAuthorizationFailed: false, kerr.GroupIDNotFound: false} {
		w := newWorld(t)
		w.topic(w.a, "orders", 1)
		w.commit(w.a, "shop", "orders", 0)
		w.fakes["source"].ControlKey(int16(kmsg.OffsetFetch), func(r kmsg.Request) (kmsg.Response, error, bool) {
			w.fakes["source"].KeepControl()
			resp := r.ResponseKind().(*kmsg.OffsetFetchResponse)
			resp.Groups = []kmsg.OffsetFetchResponseGroup{{Group: "shop", ErrorCode: answer.Code}}
			return resp, nil, true
		})
		if err := Login(reach).Carry(t.Context(), sourceSettings.Filled(w.config)); (err != nil) != fails {
			t.Errorf("%s: %v", answer.Message, err)
		}
	}
}

// TestACopyWithTheSameOffsetsLacksTheMarkerOfATransaction, and before that its records.
func TestACopyWithTheSameOffsetsLacksTheMarkerOfATransaction(t *testing.T) {
	w := newWorld(t)
	w.config[keepOffsets] = "true"
	w.topic(w.a, "orders", 1)
	w.copyOfOrders(1)
	cl, err := kgo.NewClient(append(w.a.Opts(), kgo.TransactionalID("x"))...)
	w.must(err)
	defer cl.Close()
	w.must(cl.BeginTransaction())
	w.must(cl.ProduceSync(t.Context(), &kgo.Record{Topic: "orders", Timestamp: time.UnixMilli(1000)}).FirstErr())
	w.must(w.b.ProduceSync(t.Context(), &kgo.Record{Topic: "A.orders", Timestamp: time.UnixMilli(1000)}).FirstErr())
	w.must(w.fakes["target"].DeleteRecords("A.orders", 0, 1)) // its producer ID would differ
	if p := w.progress().Partitions[0]; p.Next != 0 || p.Missing != 1 || p.Anew != 0 {
		t.Errorf("while it is open: %+v", p)
	}
	w.must(cl.EndTransaction(t.Context(), kgo.TryCommit))
	if p := w.progress().Partitions[0]; p.Missing != 1 {
		t.Errorf("when it has committed: %+v", p)
	}
}

func TestRecordsBehindAnOpenTransactionAreMissing(t *testing.T) {
	w := newWorld(t)
	w.topic(w.a, "orders", 2)
	w.write("orders", 1, 0, 4)
	cl, err := kgo.NewClient(append(w.a.Opts(), kgo.TransactionalID("x"))...)
	w.must(err)
	defer cl.Close()
	w.must(cl.BeginTransaction())
	w.must(cl.ProduceSync(t.Context(), &kgo.Record{Topic: "orders", Partition: 0}, &kgo.Record{Topic: "orders", Partition: 1}).FirstErr())
	w.write("orders", 0, 0, 2)
	if p := w.progress().Partitions; p[0].Missing != 3 || p[0].End != 3 || p[1].Missing != 5 {
		t.Errorf("%+v", p)
	}
}
