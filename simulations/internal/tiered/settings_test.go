package tiered

import (
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/actors/testkit"
	"github.com/troupe-broker/troupe/simulations/troupetest"
)

func TestANewLeaderCountsRecordsInBothTiersOnce(t *testing.T) {
	w := create(t, []string{"local.retention.ms=-2", "retention.bytes=150000"}, troupetest.Nodes(3))
	w.produce(numbered(0, 1000)...) // 110,000 bytes
	w.awaitUploaded()
	w.Kill(w.Leader(topic, 0))
	w.produce(numbered(1000, 1010)...)
	w.awaitUploaded()
	w.awaitRounds()
	w.expect(0, 1010)
}

func TestUploadsResumeAfterAPauseAndDeleteRecords(t *testing.T) {
	w := create(t, nil)
	w.produce(numbered(0, 100)...)
	w.awaitRemoteOnly()
	w.set("remote.log.copy.disable=true", "local.retention.ms=-2")
	w.awaitRounds()
	w.produce(numbered(100, 300)...)
	w.awaitRounds()
	if w.offset(latestTiered) != 99 {
		t.Errorf("a paused topic is uploaded up to offset %d", w.offset(latestTiered))
	}
	w.expect(0, 300)
	w.deleteBefore(203) // within a batch
	w.set("remote.log.copy.disable=false", "local.retention.ms=1")
	w.awaitRemoteOnly()
	w.expect(203, 300)
	w.expectNoProblem()
}

func TestCopyLagHoldsYoungRecordsBack(t *testing.T) {
	w := create(t, []string{"local.retention.ms=86400000", "remote.copy.lag.ms=3600000"})
	old := numbered(0, 100)
	for _, r := range old {
		r.Timestamp = time.Now().Add(-2 * time.Hour)
	}
	w.produce(old...)
	w.produce(numbered(100, 1100)...)
	testkit.Until(w, "the old records are uploaded", func() bool { return w.offset(latestTiered) >= 99 })
	w.awaitRounds()
	if w.offset(latestTiered) != 99 || w.status(1).PendingBytes != 0 {
		t.Errorf("uploaded up to offset %d, and %d bytes wait", w.offset(latestTiered), w.status(1).PendingBytes)
	}
	w.set("remote.copy.lag.bytes=55000") // about 500 records
	testkit.Until(w, "the records that enough bytes follow are uploaded", func() bool {
		return w.offset(latestTiered) > 580
	})
	w.awaitRounds()
	if w.offset(latestTiered) > 640 {
		t.Errorf("uploaded up to offset %d", w.offset(latestTiered))
	}
	w.set("remote.copy.lag.ms=0")
	w.awaitUploaded()
}

// Only the lower bounds of the times are checked, which a slow machine cannot break.
func TestQuotasLimitUploadsAndDownloads(t *testing.T) {
	t.Parallel()
	w := start(t, t.TempDir(), troupetest.Set("remote.log.manager.copy.max.bytes.per.second", "50000"),
		troupetest.Set("remote.log.manager.fetch.max.bytes.per.second", "50000"))
	w.CreateTopic(topic, 1)
	w.produce(numbered(0, 1000)...) // 110,000 bytes
	began := time.Now()
	w.set("remote.storage.enable=true", "local.retention.ms=1")
	w.awaitRemoteOnly()
	if time.Since(began) < 2*time.Second {
		t.Errorf("the upload takes %v", time.Since(began))
	}
	began = time.Now()
	w.expect(0, 1000)
	if time.Since(began) < 2*time.Second {
		t.Errorf("the download takes %v", time.Since(began))
	}
}

func TestNewTopicsAreTieredButInternalOnesAreNot(t *testing.T) {
	t.Parallel()
	w := start(t, t.TempDir(), troupetest.Set("remote.storage.new.topics", "true"),
		troupetest.Set("log.local.retention.ms", "1"), troupetest.Set("offsets.topic.num.partitions", "1"))
	w.CreateTopic(topic, 1)
	var offsets kadm.Offsets
	offsets.AddOffset(topic, 0, 0, -1)
	w.must(w.admin.CommitAllOffsets(w.ctx, "some-group", offsets))
	w.produce(numbered(0, 100)...)
	w.awaitRemoteOnly()
	w.awaitRounds()
	if w.status(1).Partitions != 1 || w.stores("some-group") {
		t.Errorf("the store has %d partitions", w.status(1).Partitions)
	}
}

func TestARecreatedTopicHasNoneOfTheOldRecords(t *testing.T) {
	w := create(t, nil)
	for range 300 {
		w.client.Produce(w.ctx, kgo.StringRecord("of the old topic"), nil)
	}
	w.must(w.client.Flush(w.ctx))
	w.awaitRemoteOnly()
	_, err := w.admin.DeleteTopic(w.ctx, topic)
	w.must(err)
	w.CreateTopic(topic, 1)
	w.client = w.dial()
	w.set("remote.storage.enable=true", "local.retention.ms=1")
	w.produce(numbered(0, 50)...)
	w.awaitRemoteOnly()
	w.expect(0, 50)
	testkit.Until(w, "the old objects are deleted", func() bool { return !w.stores("old topic") })
}

func TestTheLocalSizeLimitAppliesWithLargeSegments(t *testing.T) {
	t.Parallel()
	w := start(t, t.TempDir(), troupetest.Set("remote.storage.object.bytes", "8388608"))
	w.CreateTopic(topic, 1)
	w.set("remote.storage.enable=true", "local.retention.bytes=1000000", "segment.bytes=1073741824")
	producer := w.dial(kgo.ProducerBatchMaxBytes(1_000_000))
	for range 40 {
		w.must(producer.ProduceSync(w.ctx, &kgo.Record{Value: make([]byte, 500_000)}).FirstErr())
	}
	testkit.Until(w, "a segment is deleted", func() bool { return w.offset(earliestLocal) > 0 })
}

func TestALowerLocalRetentionAppliesToAnIdlePartition(t *testing.T) {
	t.Parallel()
	w := start(t, t.TempDir())
	w.CreateTopic(topic, 1)
	w.set(tierOn)
	w.produce(numbered(0, 10)...)
	w.awaitUploaded()
	testkit.Until(w, "the shared object is merged", func() bool {
		return w.stores("/topics/") && !w.stores("/shared/")
	})
	w.awaitRounds()
	w.set(remoteOnly)
	w.awaitRemoteOnly()
}
