package migrate

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/connect/mirror/link"
	"github.com/troupe-broker/troupe/transport/admin"
)

func TestOnlyUnusedTargetTopicsBecomeCopies(t *testing.T) {
	t.Parallel()
	j, ctx := journey{t: t, old: troupe(t, 1), new: troupe(t, 1)}, t.Context()
	for _, name := range []string{"narrow", "wide", "emptied", "interrupted", "raced"} {
		j.old.create(name, "retention.ms=-1")
		j.old.write(name, "a b")
		j.new.create(name, "retention.ms=3600000")
	}
	j.old.commit("g", "narrow", 1)
	j.new.write("emptied", "x")
	j.new.write("raced", "x")
	for _, name := range []string{"interrupted", "raced"} {
		j.new.set(name, "mirror.source", "adopting-"+j.open().link.Alias)
	}
	_, narrow := j.old.Admin.UpdatePartitions(ctx, 2, "narrow")
	_, wide := j.new.Admin.UpdatePartitions(ctx, 2, "wide")
	_, emptied := j.new.Admin.DeleteRecords(ctx, kadm.Offsets{"emptied": {0: {At: 1}}})
	must(t, narrow, wide, emptied)
	failures := []string{"2 partitions instead of 1", "offsets cannot be used again", "it has records"}
	plan, err := j.open().Plan(ctx)
	expect(t, plan.Items, err, failures)
	contains(t, plan.Items, `narrow/retention.ms: the source's "-1" replaces "3600000"`)
	equal(t, j.new.setting("narrow", "mirror.source"), "")

	j.copy(failures...)
	j.new.readOnly("narrow")
	j.new.write("raced", "y")
	j.move(j.open("topic:wide", "topic:emptied", "topic:raced").Cutover, link.Move{})
	for name, want := range map[string]string{
		"narrow": "0a 1b -1", "interrupted": "0a 1b -1", "raced": "0x 1y 3600000", "wide": " 3600000",
	} {
		equal(t, j.new.read(name)+" "+j.new.setting(name, "retention.ms"), want)
	}
	equal(t, j.new.offset("g", "narrow"), 1)
}

func withStore(t *testing.T, settings ...string) side {
	return troupe(t, 1, append(settings, "remote.storage.url=file://"+t.TempDir(), "log.initial.task.delay.ms=0",
		"remote.storage.upload.interval.ms=50", "remote.log.manager.task.interval.ms=100",
		"log.retention.check.interval.ms=50")...)
}

func TestTieredHistoryIsCountedAndStaysTiered(t *testing.T) {
	t.Parallel()
	j, ctx := journey{t: t, old: withStore(t), new: troupe(t, 1)}, t.Context()
	j.old.create("orders", "remote.storage.enable=true", "local.retention.ms=1", "segment.bytes=1048576")
	words := strings.Repeat(strings.Repeat("x", 1<<19)+" ", 8)
	must(t, send(ctx, j.old.client(kgo.ProducerBatchCompression(kgo.NoCompression())), "orders", words))
	var tiers admin.Partition
	eventually(t, func() bool {
		described, err := j.old.DescribeTopics(ctx, []string{"orders"}, false)
		must(t, err)
		tiers = described[0].Parts[0]
		return *tiers.LocalStart == 8
	})
	plan, err := j.open().Plan(ctx)
	must(t, err)
	contains(t, plan.Items, "whole history on disk: the target has no remote.storage.url")
	space := plan.Items[slices.IndexFunc(plan.Items, func(i link.Item) bool { return i.Name == "space" })]
	if !strings.HasPrefix(space.Detail, "4.0") {
		t.Fatal(space, space.Detail)
	}
	tiers.RemoteBytes = nil // as on Kafka
	progress := link.PartitionProgress{Partition: link.Partition{Topic: "orders"}, End: 8}
	sampled := j.open().remainder(ctx, progress, tiers)
	equal(t, sampled.remote>>20, 4)

	j.new = withStore(t)
	j.copy()
	j.move(j.open().Cutover, link.Move{})
	equal(t, j.new.setting("orders", "remote.storage.enable"), "true")
	equal(t, j.new.setting("orders", "local.retention.ms"), "1")
}

func TestSecretsAreNotCopiedToWhereTheyWouldBeUploaded(t *testing.T) {
	t.Parallel()
	j := journey{t: t, old: troupe(t, 1, "backup.secret.topics=known,unknown",
		"connect.config.storage.topic=workers"),
		new: withStore(t, "remote.storage.new.topics=true", "backup.secret.topics=known")}
	for _, name := range []string{"known", "known.restored", "unknown", "unknown.restored", "workers"} {
		j.old.create(name)
		j.old.write(name, "a")
	}
	j.copy("topic unknown: it holds secrets", "unknown.restored: it holds secrets", "workers: it holds secrets")
	equal(t, fmt.Sprint(j.new.read("known"), ", ", j.new.read("unknown")), "0a, no topic")
}

func TestSecretsDoNotReturnToWhereTheyWouldBeUploaded(t *testing.T) {
	t.Parallel()
	j := journey{t: t, old: withStore(t, "remote.storage.new.topics=true")}
	j.new = troupe(t, 1, "backup.secret.topics=pins")
	j.old.create("orders")
	j.copy()
	j.move(j.open().Cutover, link.Move{})
	j.new.create("pins")
	j.new.write("pins", "a")
	j.move(j.open().Rollback, link.Move{}, "pins: it holds secrets, which the source would upload")
	equal(t, j.old.read("pins"), "no topic")
}

func TestALogThatEndsInACompactionGapIsCutOver(t *testing.T) {
	t.Parallel()
	fake := kfake.MustCluster(kfake.NumBrokers(1))
	t.Cleanup(fake.Close)
	j := journey{t: t, old: connect(t, fake.ListenAddrs()), new: troupe(t, 1)}
	j.old.create("users", "cleanup.policy=compact")
	j.old.write("users", "a b")
	const gap, end = 2, 5
	fake.Control(func(r kmsg.Request) (kmsg.Response, error, bool) {
		fake.KeepControl()
		switch resp := r.ResponseKind().(type) {
		case *kmsg.ListOffsetsResponse:
			resp.Topics = []kmsg.ListOffsetsResponseTopic{
				{Topic: "users", Partitions: []kmsg.ListOffsetsResponseTopicPartition{{Offset: end}}}}
			return resp, nil, r.(*kmsg.ListOffsetsRequest).Topics[0].Partitions[0].Timestamp == -1
		case *kmsg.FetchResponse:
			topic := r.(*kmsg.FetchRequest).Topics[0]
			resp.Topics = []kmsg.FetchResponseTopic{{TopicID: topic.TopicID,
				Partitions: []kmsg.FetchResponseTopicPartition{{HighWatermark: end, LastStableOffset: end}}}}
			return resp, nil, topic.Partitions[0].FetchOffset >= gap
		}
		return nil, nil, false
	})
	j.copy()
	j.move(j.open().Cutover, link.Move{})
	j.new.write("users", "c")
	equal(t, j.new.read("users"), "0a 1b 5c")
}
