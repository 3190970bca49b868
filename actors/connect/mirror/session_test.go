package mirror

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/actors/connect"
	"github.com/troupe-broker/troupe/actors/connect/mirror/link"
)

const identity = "IdentityReplicationPolicy"

// flagWorld has the rules of troupe mirror --from --to.
func flagWorld(t *testing.T) *world {
	w := newWorld(t)
	maps.Copy(w.config, connect.Config{
		mirrorMakerRules: "false", "replication.policy.class": identity, "offset-syncs.topic.location": "target",
	})
	return w
}

// between returns a world with the same rules and other clusters.
func (w *world) between(source, target *kfake.Cluster) *world {
	out := &world{t: w.t, config: maps.Clone(w.config)}
	out.config["source.cluster.bootstrap.servers"] = source.ListenAddrs()[0]
	out.config["target.cluster.bootstrap.servers"] = target.ListenAddrs()[0]
	return out
}

func (w *world) third() *kfake.Cluster {
	c := kfake.MustCluster(kfake.NumBrokers(1), kfake.ClusterID("third"))
	w.t.Cleanup(c.Close)
	return c
}

func (w *world) session() *session {
	s, err := Login(reach).session(w.t.Context(), w.config)
	w.must(err)
	w.t.Cleanup(s.close)
	return s
}

// sync synchronizes everything but records, and returns what is reported.
func (w *world) sync() string {
	items, err := w.session().sync(w.t.Context(), link.Scope{Parts: reportedParts})
	return fmt.Sprint(items, err)
}

// copying returns the topics that get tasks.
func (w *world) copying() string {
	topics, err := w.session().provide(w.t.Context(), link.Topics)
	if err != nil {
		return err.Error()
	}
	return strings.Join(slices.Sorted(maps.Keys(topics)), " ")
}

func (w *world) setting(topic, key string) string {
	all, err := kadm.NewClient(w.b).DescribeTopicConfigs(w.t.Context(), topic)
	w.must(err)
	i := slices.IndexFunc(all[0].Configs, func(c kadm.Config) bool { return c.Key == key })
	return all[0].Configs[i].MaybeValue()
}

func TestOnlyEmptyAndInheritedTopicsAreAdopted(t *testing.T) {
	t.Parallel()
	for compatible, want := range map[string]string{
		"false": "empty offset sync", "true": "empty offset sync unrelated",
	} {
		w := flagWorld(t)
		w.config[mirrorMakerRules] = compatible
		names := []string{"empty", "offset", "sync", "unrelated"}
		short := map[string]*string{"retention.ms": new("99999")}
		_, err := kadm.NewClient(w.a).CreateTopics(t.Context(), 1, 1, short, names...)
		w.must(err)
		w.topic(w.b, "empty", 1)
		syncOf := func(topic string) *kgo.Record {
			key, value := OffsetSync{Partition: connect.Partition{Topic: topic}}.record()
			return &kgo.Record{Topic: "mm2-offset-syncs.A.internal", Key: key, Value: value}
		}
		for _, r := range []*kgo.Record{{Topic: "offset"}, {Topic: "sync"}, {Topic: "unrelated"}, syncOf("sync"), {
			Topic: "mm2-offsets.A.internal", Partition: 1,
			Key: []byte(`["MirrorSourceConnector",{"cluster":"A","partition":0,"topic":"offset"}]`),
		}} {
			w.topic(w.b, r.Topic, r.Partition+1)
			w.must(w.b.ProduceSync(t.Context(), r).FirstErr())
		}
		if got := w.copying(); got != want {
			t.Errorf("copies %s, want %s", got, want)
		}
		if compatible == "true" { // its own offset syncs do not make the topic the mirror's
			w.must(w.b.ProduceSync(t.Context(), syncOf("unrelated")).FirstErr())
		}
		for _, name := range names {
			w.commit(w.a, "shop", name, 0)
		}
		report := w.sync()
		for _, name := range names {
			own := name != "unrelated"
			if (w.setting(name, "retention.ms") == "99999") != own || (w.at("shop", name) == 0) != own ||
				strings.Contains(report, "topic "+name+":") == own {
				t.Errorf("compatible=%s, topic %s: %s", compatible, name, report)
			}
		}
	}
}

func TestOppositeMirrorsThatStartAtOnceDoNotBothCopy(t *testing.T) {
	t.Parallel()
	for _, compatible := range []string{"true", "false"} {
		w := flagWorld(t)
		w.config[mirrorMakerRules] = compatible
		w.topic(w.a, "orders", 1)
		w.topic(w.b, "orders", 1)
		back, result := w.between(w.fakes["target"], w.fakes["source"]), make(chan string)
		go func() { result <- back.copying() }()
		if got := w.copying() + <-result; got != "" && got != "orders" {
			t.Errorf("at once: %s", got)
		}
		if got := w.copying() + back.copying(); got != "orders" {
			t.Errorf("later: %s", got)
		}
	}
}

func TestARingOfMirrorsIsNotClosed(t *testing.T) {
	w := flagWorld(t)
	w.topic(w.a, "orders", 1)
	c := w.third()
	if got := w.copying() + w.between(w.fakes["target"], c).copying(); got != "ordersorders" {
		t.Errorf("a chain copies %s", got)
	}
	if last := w.between(c, w.fakes["source"]); last.copying() != "" || !strings.Contains(last.sync(), "would loop") {
		t.Error(last.sync())
	}
}

func TestAMirrorKnowsItsSourceByClusterID(t *testing.T) {
	for _, keeps := range []string{"true", "false"} {
		w := flagWorld(t)
		w.config[keepOffsets], w.config[assignedPartitions] = keeps, "orders-0"
		target := w.fakes["target"]
		err := Login(reach).Prepare(t.Context(), w.between(target, target).config, false)
		if !errors.Is(err, link.ErrWrongCluster) {
			t.Errorf("the same cluster: %v", err)
		}
		w.must(Login(reach).Prepare(t.Context(), w.config, false))
		other := sourceSettings.Filled(w.between(w.third(), target).config)
		for _, plugin := range Login(reach).Plugins()[:2] {
			task := plugin.Source()
			w.must(task.Start(t.Context(), connect.SourceTask{Config: other, Offset: w.kept}))
			_, err := task.Poll(t.Context())
			task.Stop()
			if !errors.Is(err, link.ErrWrongCluster) {
				t.Errorf("%s: %v", plugin.Class, err)
			}
		}
		if _, _, err := Login(reach).PromoteTopics(t.Context(), other, Promotion{}); !errors.Is(err, ErrSourceUp) {
			t.Errorf("promoting: %v", err)
		}
	}
}

func TestGroupsFollowRewindsAndDeletionsUnlessInUse(t *testing.T) {
	t.Parallel()
	w := flagWorld(t)
	w.topic(w.a, "orders", 1)
	w.write("orders", 0, 0, 10)
	groups := []string{"rewound", "deleted", "used"}
	for _, g := range groups {
		w.commit(w.a, g, "orders", 10)
	}
	w.run("MirrorSource")
	w.until("the groups are copied", func() bool { w.sync(); return w.at("used", "orders") == 10 })
	w.commit(w.b, "used", "orders", 7)
	w.commit(w.a, "rewound", "orders", 0)
	_, err := kadm.NewClient(w.a).DeleteGroups(t.Context(), "deleted", "used")
	w.must(err)
	report := w.sync()
	for i, want := range []int64{0, -1, 7} {
		if got := w.at(groups[i], "orders"); got != want {
			t.Errorf("%s is at %d: %s", groups[i], got, report)
		}
	}
}

func TestAGroupOnAnEmptiedTopicGetsAnOffset(t *testing.T) {
	w := newWorld(t)
	w.topic(w.a, "orders", 1)
	w.write("orders", 0, 0, 5)
	w.commit(w.a, "shop", "orders", 5)
	w.must(w.fakes["source"].DeleteRecords("orders", 0, 5))
	if report := w.sync(); w.at("shop", "A.orders") != 0 || w.progress().Groups[0].Down != 0 {
		t.Error(report)
	}
}

func TestRepeatingThePromotionOfAnEarlierReleaseChangesNothing(t *testing.T) {
	w := flagWorld(t)
	_, err := kadm.NewClient(w.a).CreateTopic(t.Context(), 1, 1, map[string]*string{"retention.ms": new("9")}, "orders")
	w.must(err)
	w.topic(w.b, "orders", 1)
	none := func(context.Context) ([]connect.SourceOffset, error) { return nil, nil }
	_, promoted, err := Login(reach).PromoteTopics(t.Context(), w.config, Promotion{Stopped: true, Offsets: none})
	if !promoted || w.setting("orders", "retention.ms") == "9" {
		t.Errorf("promoted: %t, %v", promoted, err)
	}
}

func TestAMisspelledTaskCountIsReported(t *testing.T) {
	found := Review(connect.Config{"task.max": "2", "tasks.max": "2", "task.shutdown.graceful.timeout.ms": "9"})
	if len(found) != 1 || !strings.Contains(found[0].Message, "task.max") {
		t.Error(found)
	}
}

func TestAnAdoptedTopicFollowsGroupOffsets(t *testing.T) {
	t.Parallel()
	w := flagWorld(t)
	w.config[adoptExisting] = "true"
	w.topic(w.a, "orders", 2)
	w.topic(w.b, "orders", 1)
	w.must(w.b.ProduceSync(t.Context(), &kgo.Record{Topic: "orders"}).FirstErr())
	w.write("orders", 0, 0, 10)
	w.commit(w.a, "shop", "orders", 10)
	w.run("MirrorSource")
	w.until("the group is copied", func() bool { w.sync(); return w.at("shop", "orders") == 11 })
	w.commit(w.a, "shop", "orders", 0)
	w.until("the group is rewound", func() bool { w.sync(); return w.at("shop", "orders") <= 1 })
}

func TestRenamedCopiesCanBeInTheSourceCluster(t *testing.T) {
	w := newWorld(t)
	w.topic(w.a, "orders", 1)
	same := w.between(w.fakes["source"], w.fakes["source"])
	for range 2 { // the copy is not copied again
		if got := same.copying(); got != "orders" {
			t.Fatal(got)
		}
	}
}
