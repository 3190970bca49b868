package migrate

import (
	"fmt"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/connect/mirror/link"
)

// twoTopics has copied topics a and b, in which group g is at offset 1 of 4.
func twoTopics(t *testing.T, old side) journey {
	j := journey{t: t, old: old, new: troupe(t, 1)}
	for _, name := range []string{"a", "b"} {
		j.old.create(name)
		j.old.write(name, "w x y z")
		j.old.commit("g", name, 1)
	}
	j.copy()
	return j
}

func (s side) offsets() string { return fmt.Sprint(s.offset("g", "a"), s.offset("g", "b")) }

func TestAGroupMovesWithItsOffsetsInAllTopics(t *testing.T) {
	t.Parallel()
	j, a := twoTopics(t, kafka(t)), link.Move{Topics: []string{"a"}}
	j.old.commit("g", "b", 2)
	equal(t, fmt.Sprint(j.move(j.open().Cutover, a).Mirrored), "[b]")
	equal(t, j.new.offsets(), "1 2")
	j.new.commit("g", "a", 2)
	j.new.commit("g", "b", 3)
	j.move(j.open().Rollback, a)
	equal(t, j.old.offsets(), "2 3")

	j.move(j.open().Cutover, link.Move{})
	j.new.commit("g", "b", 4)
	j.move(j.open().Rollback, a, "it reads topic b, which stays on the target")
	j.old.commit("g", "b", 1)
	j.move(j.open().Rollback, link.Move{}, "it has committed to topic b on both clusters")
	equal(t, j.old.offsets(), "2 1")
	j.move(j.open("group:g").Rollback, link.Move{})
	equal(t, j.old.offsets(), "2 4")
}

func TestRollbackReturnsAGroupThatMovedWithoutACutover(t *testing.T) {
	t.Parallel()
	j := twoTopics(t, kafka(t))
	j.old.commit("stayed", "a", 1)
	j.copy()
	j.new.commit("g", "a", 3)
	equal(t, fmt.Sprint(j.move(j.open().Rollback, link.Move{}).Groups), "[g]")
	equal(t, j.old.offsets(), "3 1")
}

func TestRollbackListsWhatWasDeletedOnTheTarget(t *testing.T) {
	t.Parallel()
	j := twoTopics(t, kafka(t))
	j.old.create("again")
	j.move(j.open().Cutover, link.Move{})
	_, purged := j.new.Admin.DeleteRecords(t.Context(), kadm.Offsets{"a": {0: {At: 3}}})
	_, deleted := j.new.Admin.DeleteGroup(t.Context(), "g")
	must(t, purged, deleted)
	j.new.delete("b")
	j.new.delete("again")
	j.new.create("again")
	j.move(j.open().Rollback, link.Move{}, "topic again: it was recreated on the target")
	contains(t, j.move(j.open("topic:again").Rollback, link.Move{}).Items, "offsets 0 to 2 were deleted on the target",
		"topic b: it was deleted on the target", "group g: its offsets in topic a were deleted on the target")
}

func TestRollbackLowersLimitsAfterTheRecords(t *testing.T) {
	t.Parallel()
	j, long := twoTopics(t, kafka(t)), "looooong"
	j.move(j.open().Cutover, link.Move{})
	j.new.create("fresh")
	for _, name := range []string{"a", "fresh"} {
		j.new.write(name, long)
		j.new.set(name, "max.message.bytes", "70")
	}
	contains(t, j.move(j.open().Rollback, link.Move{}).Items, "to 70, which rejects larger records")
	equal(t, j.old.read("a")+", "+j.old.read("fresh"), "0w 1x 2y 3z 4"+long+", 0"+long)
	equal(t, j.old.setting("a", "max.message.bytes")+j.old.setting("fresh", "max.message.bytes"), "7070")
}

func TestRollbackChecksTheSourcesLimitsFirst(t *testing.T) {
	t.Parallel()
	j, now := twoTopics(t, kafka(t)), time.Now()
	j.move(j.open().Cutover, link.Move{})
	j.old.set("a", "max.message.bytes", "200")
	j.old.set("a", "message.timestamp.before.max.ms", "3600000")
	j.old.set("a", "message.timestamp.after.max.ms", "1000")
	small, large := []byte(strings.Repeat("s", 90)), []byte(strings.Repeat("l", 300))
	must(t, j.new.client(kgo.ProducerBatchCompression(kgo.NoCompression()), kgo.DefaultProduceTopic("a")).ProduceSync(
		t.Context(), &kgo.Record{Value: small}, &kgo.Record{Value: small}, &kgo.Record{Value: large},
		&kgo.Record{Timestamp: now.Add(-2 * time.Hour)}, &kgo.Record{Timestamp: now.Add(30 * time.Minute)},
	).FirstErr())
	for i, key := range []string{
		"max.message.bytes", "message.timestamp.before.max.ms", "message.timestamp.after.max.ms",
	} {
		for _, dryRun := range []bool{true, false} {
			_, err := j.open().Rollback(t.Context(), link.Move{DryRun: dryRun})
			want := fmt.Sprintf("offset %d, which needs %s=", 6+i, key)
			if !strings.Contains(fmt.Sprint(err), want) {
				t.Fatalf("got %v, want %q", err, want)
			}
		}
		j.new.write("a", "writable")
		equal(t, j.old.read("a"), "0w 1x 2y 3z")
		j.old.set("a", key, "100000000")
	}
	j.move(j.open().Rollback, link.Move{})
	equal(t, j.old.read("a"), j.new.read("a"))
}

func TestTopicsMoveOnlyWithTheirSchemas(t *testing.T) {
	t.Parallel()
	j, a := twoTopics(t, kafka(t)), link.Move{Topics: []string{"a", "b"}}
	for _, s := range []side{j.old, j.new} {
		s.create("_schemas", "cleanup.policy=compact")
	}
	j.old.write("_schemas", "one")
	j.move(j.open().Cutover, a, "records may refer to its schemas")
	j.new.delete("_schemas")
	j.copy()
	j.old.write("_schemas", "two")
	equal(t, fmt.Sprint(j.move(j.open().Cutover, a).Mirrored), "[_schemas]")
	equal(t, j.new.read("_schemas"), "0one 1two")

	j.move(j.open().Cutover, link.Move{})
	j.new.write("_schemas", "six")
	j.move(j.open().Rollback, a, "it has changed on the target and would stay there")
	j.move(j.open().Rollback, link.Move{Topics: []string{"a", "b", "_schemas"}})
	equal(t, j.old.read("_schemas"), "0one 1two 2six")
}

func TestAGroupBeyondTheEndSkipsNoReturnedRecord(t *testing.T) {
	t.Parallel()
	j := twoTopics(t, kafka(t))
	j.old.commit("g", "a", 6)
	contains(t, j.move(j.open().Cutover, link.Move{}).Items, "offset 6, beyond the end of the log; it resumes at 4")
	j.new.write("a", "k l m")
	contains(t, j.move(j.open().Rollback, link.Move{}).Items, "topic a: it moves back")
	equal(t, j.old.offsets(), "4 1")
}

func TestANewTopicReturnsWithItsEffectiveSettings(t *testing.T) {
	t.Parallel()
	j := twoTopics(t, troupe(t, 1, "log.message.timestamp.type=LogAppendTime", "message.max.bytes=5000"))
	j.move(j.open().Cutover, link.Move{})
	j.new.create("fresh")
	j.move(j.open().Rollback, link.Move{})
	for _, key := range []string{"message.timestamp.type", "max.message.bytes"} {
		equal(t, j.old.setting("fresh", key), j.new.setting("fresh", key))
	}
}

func TestCompactionReturnsAfterRecordsWithoutKeys(t *testing.T) {
	t.Parallel()
	j := twoTopics(t, kafka(t))
	j.move(j.open().Cutover, link.Move{})
	must(t, j.new.client().ProduceSync(t.Context(), &kgo.Record{Topic: "a", Value: []byte("keyless")}).FirstErr())
	j.new.set("a", "cleanup.policy", "compact")
	var policy atomic.Value
	j.old.fake.ControlKey(kmsg.Produce.Int16(), func(kmsg.Request) (kmsg.Response, error, bool) {
		j.old.fake.SleepControl(func() { policy.Store(j.old.setting("a", "cleanup.policy")) })
		return nil, nil, false
	})
	j.move(j.open().Rollback, link.Move{})
	equal(t, fmt.Sprint(policy.Load(), " ", j.old.setting("a", "cleanup.policy")), "delete compact")
	equal(t, j.old.read("a"), "0w 1x 2y 3z 4keyless")
}

func TestRollbackRefusesToDropWhatOnlyTheTargetKeeps(t *testing.T) {
	t.Parallel()
	j := twoTopics(t, troupe(t, 1))
	j.move(j.open().Cutover, link.Move{})
	j.new.set("a", "retention.ms", "-1")
	_, err := j.old.Admin.DeleteRecords(t.Context(), kadm.Offsets{"a": {0: {At: 1}}, "b": {0: {At: 1}}})
	must(t, err)
	j.move(j.open().Rollback, link.Move{}, "records a: partition 0: the source has deleted offsets 0 to 0")
	out := j.move(j.open("records:a").Rollback, link.Move{})
	contains(t, out.Items, "records b: partition 0: the source has deleted")
}

func TestRollbackCarriesNoResetLimitAndNoUnacceptedDeletion(t *testing.T) {
	t.Parallel()
	j := twoTopics(t, troupe(t, 1, "message.max.bytes=8000000"))
	j.move(j.open().Cutover, link.Move{})
	reset := []kadm.AlterConfig{{Op: kadm.DeleteConfig, Name: "max.message.bytes"}}
	_, altered := j.new.Admin.AlterTopicConfigs(t.Context(), reset, "a")
	_, deleted := j.new.Admin.DeleteRecords(t.Context(), kadm.Offsets{"b": {0: {At: 1}}})
	must(t, altered, deleted)
	j.new.set("b", "retention.ms", "3600000")
	j.move(j.open().Rollback, link.Move{}, "setting b/retention.ms")
	equal(t, j.old.setting("b", "retention.ms"), "604800000")
	out := j.move(j.open("setting:b/retention.ms").Rollback, link.Move{})
	contains(t, out.Items, `a/max.message.bytes: the source keeps "8000000"`)
	equal(t, j.old.setting("a", "max.message.bytes")+" "+j.old.setting("b", "retention.ms"), "8000000 3600000")
}
