package ensemble_test

import (
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/troupe-broker/troupe/actors/streams"
	"github.com/troupe-broker/troupe/actors/streams/ensemble"
)

// lookup writes to out what the table of topic names has for each key of in. Among records that wait, those of in whose
// value is "first" precede all names, and the others follow them.
func lookup(sourceAsChangelog bool) *streams.Builder {
	b, in := streams.NewBuilder("app"), texts("in")
	in.Timestamp = func(r streams.Record[string, string]) (time.Time, error) {
		if r.Value == "first" {
			return time.UnixMilli(1), nil
		}
		return r.Time().Add(time.Minute), nil
	}
	names := streams.TableFrom(b, texts("names"), "names")
	b.ConfigureStore("names", streams.StoreConfig{SourceAsChangelog: sourceAsChangelog})
	streams.To(streams.JoinTable(streams.From(b, in), names, "join", func(_, name string) string { return name }),
		texts("out"))
	return b
}

// The record "first" must not see the second name, which is beyond the committed offset and later by event time.
func TestSourceAsChangelogIsRestoredUpToTheCommittedOffset(t *testing.T) {
	t.Parallel()
	h := newHouse(t, 1, map[string]int{"in": 1, "names": 1, "out": 1})
	h.write("names", 0, "k", "old")
	h.write("in", 0, "k", "")
	instance, _ := h.perform(0, lookup(true), ensemble.Config{})
	out := h.watch("out")
	h.expect(out, "old")
	h.stop(instance)
	h.write("names", 0, "k", "new")
	h.write("in", 0, "k", "first")
	h.write("in", 0, "k", "")
	h.perform(0, lookup(true), ensemble.Config{})
	h.expect(out, "old", "new")
	ends, err := h.admin().ListEndOffsets(h.ctx, "names")
	_, exists := h.Node(1).Client().Topic("app-names-changelog")
	if exists || err != nil || ends["names"][0].Offset != 2 {
		t.Errorf("a changelog exists: %t; names ends at %+v, %v", exists, ends, err)
	}
}

func TestStoreConfigCachesUpdatesAndConfiguresTheChangelog(t *testing.T) {
	t.Parallel()
	h := newHouse(t, 1, topicsOf("app"))
	for range 3 {
		h.write("app-in", 0, "k", "")
	}
	b := counter("app")
	b.ConfigureStore("n", streams.StoreConfig{Cache: true, Changelog: map[string]string{"segment.ms": "1234567"}})
	h.perform(0, b, ensemble.Config{})
	out := h.watch("app-out")
	h.expect(out, "3")
	h.write("app-in", 0, "k", "")
	h.expect(out, "4")
	described, err := h.admin().DescribeTopicConfigs(h.ctx, "app-n-changelog")
	must(err)
	settings := map[string]string{}
	for _, c := range described[0].Configs {
		settings[c.Key] = c.MaybeValue()
	}
	if settings["segment.ms"] != "1234567" || settings["cleanup.policy"] != "compact" {
		t.Error(settings)
	}
}

// The records are small, and the commit interval does not end: only the size of the rows can cause the second commit.
func TestChangesToStoresBoundACommit(t *testing.T) {
	t.Parallel()
	h := newHouse(t, 1, topicsOf("app"))
	b := streams.NewBuilder("app")
	rows := streams.Aggregate(streams.GroupByKey(streams.From(b, texts("app-in"))), "rows",
		func(string, string) string { return strings.Repeat("x", 900<<10) })
	streams.To(streams.MapValues(streams.Updates(rows), func(string) string { return "" }), texts("app-out"))
	h.perform(0, b, ensemble.Config{CommitInterval: time.Hour})
	out := h.watch("app-out")
	for _, keys := range []string{"a", "bcdef"} {
		for _, key := range keys {
			h.write("app-in", 0, string(key), "")
		}
		h.expect(out, "")
	}
}

func TestMissingStateEndsTheInstance(t *testing.T) {
	t.Parallel()
	h := newHouse(t, 1, topicsOf("app", "rewound"))
	adm, out := h.admin(), h.watch("app-out")
	h.write("app-in", 0, "k", "copied")
	instance, _ := h.perform(0, copier("app"), ensemble.Config{})
	h.expect(out, "copied")
	h.stop(instance)
	for range 2 { // the store is new
		_, told := h.perform(0, counter("app"), ensemble.Config{})
		h.ends(told, "StoreConfig.AllowEmpty")
	}

	b := counter("app")
	b.ConfigureStore("n", streams.StoreConfig{AllowEmpty: true})
	instance, _ = h.perform(0, b, ensemble.Config{})
	h.write("app-in", 0, "k", "")
	h.expect(out, "1")
	h.stop(instance)

	_, err := adm.DeleteTopic(h.ctx, "app-n-changelog")
	must(err)
	h.CreateTopic("app-n-changelog", 1)
	_, told := h.perform(0, counter("app"), ensemble.Config{})
	h.ends(told, "StoreConfig.AllowEmpty")

	// An offset that a tool has set to the log start stands for no state.
	h.write("rewound-in", 0, "k", "")
	h.write("rewound-in", 0, "k", "")
	start := kadm.Offsets{"rewound-in": {0: {Topic: "rewound-in", At: 1, LeaderEpoch: -1}}}
	_, err = adm.DeleteRecords(h.ctx, start)
	must(err)
	must(adm.CommitAllOffsets(h.ctx, "rewound", start))
	h.perform(0, counter("rewound"), ensemble.Config{})
	h.expect(h.watch("rewound-out"), "1")
}
