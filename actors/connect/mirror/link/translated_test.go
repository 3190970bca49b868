package link

import (
	"maps"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/connect/mirror/link/internal/clusterapi"
	"github.com/troupe-broker/troupe/actors/connect/mirror/link/internal/collect"
	"github.com/troupe-broker/troupe/actors/connect/mirror/link/internal/groupoffsets"
	"github.com/troupe-broker/troupe/actors/connect/mirror/link/internal/logpair"
	"github.com/troupe-broker/troupe/actors/record"
)

func TestMirrorsPlanTheSettingsOfTheirMode(t *testing.T) {
	const own, static, builtIn = kmsg.ConfigSourceDynamicTopicConfig, kmsg.ConfigSourceStaticBrokerConfig,
		kmsg.ConfigSourceDefaultConfig
	p := &pair{source: &clusterapi.Topic{Settings: clusterapi.Settings{
		{Key: "retention.ms", Value: "-1", Origin: static},
		{Key: "flush.ms", Value: "9", Origin: builtIn},
		{Key: "min.insync.replicas", Value: "3", Origin: own},
		{Key: "message.timestamp.type", Value: "LogAppendTime", Origin: own},
		{Key: "schema.registry.store", Value: "true", Origin: own},
	}}}
	target := clusterapi.Settings{
		{Key: "retention.ms", Value: "7", Origin: builtIn},
		{Key: "flush.ms", Value: "1", Origin: own},
		{Key: "min.insync.replicas", Value: "1", Origin: builtIn},
		{Key: "message.timestamp.type", Value: "CreateTime", Origin: builtIn},
		{Key: "schema.registry.store", Value: "false", Origin: builtIn},
	}
	check := func(mode string, changes map[string]*string, want string) {
		var got []string
		for _, key := range collect.SortedKeys(changes) {
			got = append(got, key+"="+clusterapi.Text(changes[key]))
		}
		if strings.Join(got, " ") != want {
			t.Errorf("%s: %s", mode, got)
		}
	}
	l, accepts := &Link{}, func(clusterapi.Setting) error { return nil }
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
	at := func(offset int64) clusterapi.Positions {
		if offset < 0 {
			return clusterapi.Positions{}
		}
		return clusterapi.Positions{0: {Offset: offset}}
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
		f := groupoffsets.TranslatedFacts{Facts: groupoffsets.Facts{
			Source: at(c.source), Target: at(c.target), Active: c.active,
			Partitions: []*logpair.Logs{{Target: clusterapi.Bounds{Start: 2}}},
			Record:     groupoffsets.Record{Source: at(50), Written: []clusterapi.Positions{at(40)}},
		}, Translated: at(c.translated), MirrorMaker: c.mirrorMaker}
		if got := f.Decide(); !maps.Equal(got.Want, at(c.want)) {
			t.Errorf("%s: %+v", name, got)
		}
	}
	if got := (Translation{Target: 101}).within(10, clusterapi.Bounds{End: 20}, clusterapi.Bounds{End: 50}); got != -1 {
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
		target := &clusterapi.Topic{Settings: clusterapi.Settings{{Key: record.MirrorSource, Value: c.mark}}}
		p := &pair{name: "t", source: &clusterapi.Topic{ID: c.id}, target: target}
		if got := p.relate("A", false); got != c.want {
			t.Errorf("%+v: %v", c, got)
		}
	}
}
