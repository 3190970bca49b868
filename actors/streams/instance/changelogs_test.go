package instance

import (
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/actors/streams"
	"github.com/troupe-broker/troupe/actors/streams/reset"
)

// enriching joins words with the table of the topic "customers".
func enriching(c streams.StoreConfig) *streams.Builder {
	b := streams.NewBuilder("enriching")
	b.ConfigureStore("customers", c)
	b.OnDeserializationError(streams.Skip)
	customers := streams.Topic[string, int32]{Name: "customers"}
	streams.To(streams.LeftJoinTable(streams.From(b, words), streams.TableFrom(b, customers, "customers"), "j",
		func(_ string, id *int32) string { return string(*or(id, new('?'))) }), names)
	return b
}

// takenOver leaves what Kafka Streams does with topology.optimization=all: offsets, and no changelog.
func takenOver(t *testing.T, config Config, metadata string) *kadm.Client {
	t.Helper()
	cl := client(t, config.Brokers)
	adm := kadm.NewClient(cl)
	_, err := adm.CreateTopic(t.Context(), 1, 1, map[string]*string{cleanupPolicy: new("compact")}, "customers")
	write(t, cl, &kgo.Record{Topic: "customers", Key: []byte("0"), Value: []byte{0, 0, 0, 'A'}},
		&kgo.Record{Topic: "customers", Key: []byte("0"), Value: []byte("unreadable")})
	var offsets kadm.Offsets
	offsets.Add(kadm.Offset{Topic: "customers", At: 2, LeaderEpoch: -1, Metadata: metadata})
	if err = errors.Join(err, adm.CommitAllOffsets(t.Context(), "enriching", offsets)); err != nil {
		t.Fatal(err)
	}
	return adm
}

func refusesToStart(t *testing.T, b *streams.Builder, config Config, want string) {
	t.Helper()
	i, err := Start(t.Context(), b, config)
	if err == nil {
		_ = i.Stop(t.Context())
	}
	if !errors.Is(err, streams.ErrStateMissing) || !strings.Contains(err.Error(), want) {
		t.Errorf("Start returned %v, want an error with %q", err, want)
	}
}

func TestAnApplicationDoesNotContinueWithAnEmptyStore(t *testing.T) {
	_, config := fake(t)
	adm := takenOver(t, config, "")
	refusesToStart(t, enriching(streams.StoreConfig{}), config, "SourceAsChangelog")
	if _, err := adm.CreateTopic(t.Context(), 1, 1, nil, "enriching-customers-changelog"); err != nil {
		t.Fatal(err)
	}
	refusesToStart(t, enriching(streams.StoreConfig{}), config, "AllowEmpty")

	i := start(t, enriching(streams.StoreConfig{AllowEmpty: true}), config)
	say(t, config.Brokers, "order")
	copied(t, config, "?")
	if err := i.Stop(t.Context()); err != nil {
		t.Fatal(err)
	}
	start(t, enriching(streams.StoreConfig{}), config) // the offsets now belong to the empty changelog
}

func TestAResetAllowsEmptyStores(t *testing.T) {
	_, config := fake(t)
	adm := takenOver(t, config, "")
	plan := reset.Plan{Application: "enriching"}
	plan.Offsets.AddOffset("customers", 0, 1, -1)
	if err := plan.Do(t.Context(), adm); err != nil {
		t.Fatal(err)
	}
	start(t, enriching(streams.StoreConfig{}), config)
}

func TestADeletedChangelogIsNoticedBehindARepartition(t *testing.T) {
	_, config := fake(t)
	i := start(t, counting(), config)
	say(t, config.Brokers, "a")
	until(t, config.Brokers, map[string]int64{"a": 1})
	adm := kadm.NewClient(client(t, config.Brokers))
	err := i.Stop(t.Context())
	_, deleting := adm.DeleteTopics(t.Context(), "counting-n-changelog", "counting-n-repartition")
	if err != nil || deleting != nil {
		t.Fatal(err, deleting)
	}
	refusesToStart(t, countingIn(streams.NewBuilder("counting")), config, "counting-n-changelog")
}

func TestAChangelogThatRetentionHasCutBlocksItsTask(t *testing.T) {
	const log = "counting-n-changelog"
	_, config := fake(t)
	create(t, config, log, 1)
	i := start(t, counting(), config)
	say(t, config.Brokers, "a")
	until(t, config.Brokers, map[string]int64{"a": 1})
	err := i.Stop(t.Context())
	adm := kadm.NewClient(client(t, config.Brokers))
	_, deleting := adm.DeleteRecords(t.Context(), kadm.Offsets{log: {0: {Topic: log, At: 1}}})
	if err != nil || deleting != nil {
		t.Fatal(err, deleting)
	}
	blockedBy(t, start(t, counting(), config), "before offset 1 were deleted")
}

func TestATableIsRestoredFromItsTopicUpToTheCommittedOffset(t *testing.T) {
	_, config := fake(t)
	adm := takenOver(t, config, "")
	say(t, config.Brokers, "before the update")
	later := &kgo.Record{Topic: "customers", Key: []byte("0"), Value: []byte{0, 0, 0, 'B'}}
	later.Timestamp = time.Now().Add(time.Minute)
	write(t, client(t, config.Brokers), later)
	config.Standbys, config.Client = 1, []kgo.Opt{kgo.HeartbeatInterval(100 * time.Millisecond)}
	first := start(t, enriching(streams.StoreConfig{SourceAsChangelog: true}), config)
	copied(t, config, "A")

	second := start(t, enriching(streams.StoreConfig{SourceAsChangelog: true}), config)
	eventually(t, func() (bool, any) {
		tasks := second.State().Workers[0].Tasks
		return len(tasks) == 1 && tasks[0].Restored == 3, tasks
	})
	if err := first.Stop(t.Context()); err != nil {
		t.Fatal(err)
	}
	say(t, config.Brokers, "after it")
	copied(t, config, "A", "B")
	if topics, _ := adm.ListTopics(t.Context()); topics.Has("enriching-customers-changelog") {
		t.Error("a changelog was created")
	}
}

func TestChangelogSettingsAreAppliedToAnExistingTopic(t *testing.T) {
	_, config := fake(t)
	adm := takenOver(t, config, streams.ResetMetadata)
	for _, lag := range []string{"1000", "2000"} {
		settings := map[string]string{"min.compaction.lag.ms": lag}
		i := start(t, enriching(streams.StoreConfig{Changelog: settings}), config)
		has, err := settingsOf(t.Context(), adm, "enriching-customers-changelog")
		if err = errors.Join(err, i.Stop(t.Context())); err != nil || has["min.compaction.lag.ms"] != lag {
			t.Errorf("the setting is %q, want %s (%v)", has["min.compaction.lag.ms"], lag, err)
		}
	}
}

func TestInternalTopicsThatWouldLoseDataAreCorrected(t *testing.T) {
	const repartition, changelog = "counting-n-repartition", "counting-n-changelog"
	_, config := fake(t)
	adm := kadm.NewClient(client(t, config.Brokers))
	settings := configs(map[string]string{
		cleanupPolicy: "compact", timestampType: "LogAppendTime", "delete.retention.ms": "60000",
	})
	if _, err := adm.CreateTopics(t.Context(), 1, 1, settings, repartition, changelog); err != nil {
		t.Fatal(err)
	}
	if kept := start(t, counting(), config).Topology.TombstoneRetention; kept != time.Minute {
		t.Errorf("tombstones are said to be kept for %v", kept)
	}
	for topic, policy := range map[string]string{repartition: "delete", changelog: "compact"} {
		has, err := settingsOf(t.Context(), adm, topic)
		if err != nil || has[cleanupPolicy] != policy || has[timestampType] != "CreateTime" {
			t.Errorf("%s has %s and %s (%v)", topic, has[cleanupPolicy], has[timestampType], err)
		}
	}
}
