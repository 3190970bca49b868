package restore_test

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/partition/backup"
	"github.com/troupe-broker/troupe/simulations/troupetest"
)

func TestADeletedTopicReturnsWithItsGroups(t *testing.T) {
	w := start(t, troupetest.Nodes(3))
	w.create("t", 2, "retention.bytes=99999999")
	w.produce("t", numbers(0, 300)...)
	w.commit("g", "t", 77)
	w.awaitPoint()
	w.delete("t")
	w.awaitPoint()

	plan := w.mustRestoreTopic(backup.TopicRequest{Topic: "t", Groups: true, DryRun: true})
	if _, exists := w.Node(1).Images().Load().Topic("t"); exists || plan.Topics[0].Offsets != 300 ||
		!slices.Equal(plan.Groups, []string{"g"}) || w.objectWith("/pins/") != "" {
		t.Fatalf("the dry run: %+v", plan)
	}
	w.mustRestoreTopic(backup.TopicRequest{Topic: "t", Groups: true})
	w.Kill(1) // which runs the restore
	w.Restart(1)
	w.expect("t", numbers(0, 300)...)
	if got := w.committed("g", "t"); got != 77 || w.setting("t", "retention.bytes") != "99999999" {
		t.Errorf("the group is at %d", got)
	}
	w.awaitIndependent()
	w.restored(w.awaitPoint()).expect("t", numbers(0, 300)...)
}

func TestAnEarlierStateOfATopicReturnsUnderAnotherName(t *testing.T) {
	w := start(t)
	w.create("t", 1)
	w.produce("t", numbers(0, 100)...)
	point := w.awaitPoint()
	time.Sleep(2 * time.Millisecond) // points are compared in milliseconds
	w.produce("t", "mistake")
	var before kadm.Offsets
	before.AddOffset("t", 0, 90, -1)
	_, err := w.admin.DeleteRecords(w.ctx, before)
	w.must(err)
	w.awaitPoint()

	request := backup.TopicRequest{Topic: "t", At: time.UnixMilli(point.Time)}
	if _, fault := w.restoreTopic(request); fault.Code != protocol.TopicAlreadyExists || w.objectWith("/pins/") != "" {
		t.Errorf("onto the live topic: %v", fault)
	}
	request.As = "then"
	if newer := w.mustRestoreTopic(request).Newer.Topics; len(newer) != 1 || newer[0].Offsets != 1 {
		t.Errorf("newer: %+v", newer)
	}
	w.mustRestoreTopic(backup.TopicRequest{Topic: "t", As: "now"})
	_, err = w.admin.CreatePartitions(w.ctx, 1, "now")
	w.must(err)
	w.expect("then", numbers(0, 100)...)
	w.expect("now", append(numbers(90, 100), "mistake")...)
	if got := w.read("now", 1); len(got) > 0 {
		t.Errorf("the added partition has %v", got)
	}
}

func TestThePlanNamesAnEarlierTopicOfTheSameName(t *testing.T) {
	w := start(t)
	w.create("t", 1)
	w.produce("t", "first")
	w.awaitPoint()
	w.delete("t")
	w.create("t", 1)
	plan := w.mustRestoreTopic(backup.TopicRequest{Topic: "t", As: "u", Point: w.awaitPoint().Point, DryRun: true})
	if len(plan.Warnings) != 1 || !strings.Contains(plan.Warnings[0], "another topic named t") {
		t.Errorf("warnings: %q", plan.Warnings)
	}
	for _, r := range []backup.TopicRequest{
		{Topic: "never"}, {Topic: protocol.OffsetsTopic}, {Topic: "t", As: "u", At: time.Now().Add(-time.Hour)},
		{Topic: "t", As: "u", Point: 1 << 40}, {Topic: "t", As: "u", Series: "../x"}, {Topic: "t", As: "_schemas"},
		{Topic: "t", As: "u"},
	} {
		if _, fault := w.restoreTopic(r); fault.Code != protocol.InvalidRequest {
			t.Errorf("%+v: %v", r, fault)
		}
	}
}

func TestThePlanOffersNoExpiredPoint(t *testing.T) {
	w := start(t, troupetest.Set("backup.retention.ms", "300"))
	w.create("t", 1)
	w.awaitPoint()
	w.delete("t")
	w.until("the refusal says that the topic's points have expired", func() bool {
		_, fault := w.restoreTopic(backup.TopicRequest{Topic: "t", DryRun: true})
		return strings.Contains(fault.Reason, "which has expired")
	})
}

func TestARestoredClusterNamesTheSeriesWithItsEarlierTopics(t *testing.T) {
	w := start(t)
	w.create("t", 1)
	w.awaitPoint()
	w.delete("t")
	point, series := w.awaitPoint(), w.status().Series
	restored := w.restored(point, troupetest.Set("backup.url", w.url()), troupetest.Set("backup.enable", "true"))
	restored.awaitPoint()
	_, fault := restored.restoreTopic(backup.TopicRequest{Topic: "t", DryRun: true})
	if !strings.Contains(fault.Reason, "--series="+series) {
		t.Errorf("the refusal is %v", fault)
	}
}

func TestObjectsThatAreReadInStepsHaveEveryRecord(t *testing.T) {
	w := start(t, troupetest.Set("remote.storage.object.bytes", "1000000"))
	w.create("t", 1, "segment.bytes=1500000")
	w.client = w.dial(kgo.ProducerBatchMaxBytes(150_000))
	values := numbers(0, 30)
	for i := range values {
		values[i] += strings.Repeat("x", 100_000)
	}
	w.produce("t", values...)
	w.awaitPoint()
	w.mustRestoreTopic(backup.TopicRequest{Topic: "t", As: "u"})
	if got := w.read("u", 0); !slices.Equal(got, values) {
		t.Errorf("the copy has %d records, which differ from the %d of the original", len(got), len(values))
	}
}
