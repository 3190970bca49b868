package link

import (
	"maps"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/record"
)

func TestMirrorsPlanTheSettingsOfTheirMode(t *testing.T) {
	const own, static, builtIn = kmsg.ConfigSourceDynamicTopicConfig, kmsg.ConfigSourceStaticBrokerConfig,
		kmsg.ConfigSourceDefaultConfig
	p := &pair{source: &topic{settings: settings{
		{"retention.ms", "-1", static}, {"flush.ms", "9", builtIn}, {"min.insync.replicas", "3", own},
		{"message.timestamp.type", "LogAppendTime", own}, {"schema.registry.store", "true", own},
	}}}
	target := settings{
		{"retention.ms", "7", builtIn}, {"flush.ms", "1", own}, {"min.insync.replicas", "1", builtIn},
		{"message.timestamp.type", "CreateTime", builtIn}, {"schema.registry.store", "false", builtIn},
	}
	check := func(mode string, changes map[string]*string, want string) {
		var got []string
		for _, key := range sortedKeys(changes) {
			got = append(got, key+"="+text(changes[key]))
		}
		if strings.Join(got, " ") != want {
			t.Errorf("%s: %s", mode, got)
		}
	}
	l, accepts := &Link{}, func(setting) error { return nil }
	l.ExcludeSetting = func(string) string { return "" }
	plan, deferred := (&Translated{Link: l}).planSettings(p, target, 2, accepts)
	check("flags", plan.changes, "flush.ms=9 message.timestamp.type=CreateTime min.insync.replicas=2 retention.ms=-1")
	check("flags, at the promotion", deferred, "message.timestamp.type=LogAppendTime")

	l.TargetDefaults = true
	l.ExcludeSetting = func(key string) string { return map[string]string{"message.timestamp.type": "excluded"}[key] }
	plan, _ = (&Translated{Link: l, MirrorMaker: true}).planSettings(p, target, 2, accepts)
	check("a file", plan.changes, "flush.ms= min.insync.replicas=3")
	check("keep.offsets", l.planSettings(p, target, accepts).changes, "flush.ms= min.insync.replicas=3 retention.ms=-1")
}

func TestTranslatedGroupsChangeOnlyWhereTheyAreTheMirrors(t *testing.T) {
	at := func(offset int64) positions {
		if offset < 0 {
			return positions{}
		}
		return positions{0: {Offset: offset}}
	}
	for name, c := range map[string]struct { // the link last wrote 40 for 50
		source, translated, target int64
		active, mirrorMaker        bool
		want                       int64
	}{
		"advanced":                    {60, 45, 40, false, false, 45},
		"translated less precisely":   {50, 30, 40, false, false, 40},
		"rewound":                     {20, 10, 40, false, true, 10},
		"rewound before all syncs":    {5, -1, 40, false, false, 2},
		"deleted":                     {-1, -1, 40, false, true, -1},
		"with members":                {60, 45, 40, true, true, 40},
		"used, rewound":               {20, 10, 41, false, true, 41},
		"used, advanced":              {60, 45, 41, false, false, 41},
		"used, advanced, with a file": {60, 45, 41, false, true, 45},
	} {
		f := translatedFacts{positionFacts{
			source: at(c.source), target: at(c.target), active: c.active, lanes: []*logPair{{target: bounds{start: 2}}},
			record: positionRecord{Source: at(50), Written: []positions{at(40)}},
		}, at(c.translated), c.mirrorMaker}
		if got := f.decide(); !maps.Equal(got.want, at(c.want)) {
			t.Errorf("%s: %+v", name, got)
		}
	}
	if got := (Translation{Target: 101}).within(10, bounds{end: 20}, bounds{end: 50}); got != -1 {
		t.Errorf("an offset after the end of the copy becomes %d", got)
	}
}

// Releases wrote no ID for a source that had none.
func TestMarksOfReleasedMirrorsAreRecognized(t *testing.T) {
	one, other := kadm.TopicID{1}, kadm.TopicID{2}
	for _, c := range []struct {
		mark string
		id   kadm.TopicID
		want relation
	}{
		{"A/t", kadm.TopicID{}, following}, {"A/t", one, following}, {"A/t/" + one.String(), kadm.TopicID{}, following},
		{"A/t/" + one.String(), one, following}, {"A/t/" + one.String(), other, orphaned},
		{"C/t", one, clashing}, {"A/t2/id", one, clashing}, {"", one, clashing},
	} {
		target := &topic{settings: settings{{key: record.MirrorSource, value: c.mark}}}
		if got := (&pair{name: "t", source: &topic{id: c.id}, target: target}).relate("A", false); got != c.want {
			t.Errorf("%+v: %v", c, got)
		}
	}
}

func TestCompactionIsNotTakenForDivergence(t *testing.T) {
	b := record.NewBuilder(record.Options{})
	b.Append(1000, []byte("k"), []byte("v"), nil)
	if whole, err := b.Build(); err != nil || compareBatches(whole, whole.Emptied()) != cleaned {
		t.Errorf("the batches differ: %v", err)
	}
}
