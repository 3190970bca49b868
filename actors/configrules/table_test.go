package configrules

import (
	"testing"

	"github.com/troupe-broker/troupe/cluster/config"
)

func TestEveryRuleNamesASettingAndItsDefault(t *testing.T) {
	for _, r := range topicRules {
		k, ok := config.TopicKey(r.Key)
		if !ok {
			t.Fatalf("%s is no topic setting", r.Key)
		}
		if len(k.Synonyms) > 0 && k.Synonyms[0] != r.Default || len(k.Synonyms) == 0 && r.Default != "" {
			t.Errorf("%s inherits from %v, not from %q", r.Key, k.Synonyms, r.Default)
		}
	}
	for _, r := range brokerRules {
		if k, ok := config.BrokerKey(r.Key); !ok || k.Update == config.ReadOnly {
			t.Errorf("%s is no dynamic broker setting", r.Key)
		}
	}
	for _, r := range groupRules {
		if _, ok := config.GroupKey(r.Key); !ok {
			t.Errorf("%s is no group setting", r.Key)
		}
	}
}

func TestRiskDependsOnTheDirection(t *testing.T) {
	for _, c := range []struct {
		rule          Rule
		from, to      string
		forward, back Harm
	}{
		{Topic("retention.ms"), "-1", "1000", Deletes, Harmless},
		{Topic("retention.bytes"), "10", " 10", Harmless, Harmless},
		{Topic("cleanup.policy"), "compact", "delete,compact", Deletes, Harmless},
		{Topic("min.insync.replicas"), "1", "2", Rejects, Endangers},
		{Topic("iceberg.enable"), "TRUE", "false", Stops, Harmless},
		{Topic("iceberg.enable"), "TRUE", "true", Harmless, Harmless},
		{Topic("vendor.retention.ms"), "2", "1", Harmless, Harmless},
		{Cluster("message.max.bytes"), "8000000", "1048588", Rejects, Harmless},
		{Cluster("backup.series"), "a", "", Stops, Harmless},
	} {
		forward, back := c.rule.Risk(c.from, c.to), c.rule.Risk(c.to, c.from)
		if forward.Harm != c.forward || back.Harm != c.back {
			t.Errorf("%s from %q to %q: %v, and back: %v", c.rule.Key, c.from, c.to, forward, back)
		}
	}
}

func TestRiskDependsOnOtherAndUnknownValues(t *testing.T) {
	const key = "delete.retention.ms"
	for _, c := range []struct {
		after Values
		want  Harm
	}{
		{Values{key: "1", "cleanup.policy": "delete"}, Harmless},
		{Values{key: "1", "cleanup.policy": "compact"}, Deletes},
		{Values{key: "1"}, Deletes},
		{Values{"cleanup.policy": "compact"}, Deletes},
	} {
		if got := Topic(key).RiskIn(Values{key: "2"}, c.after); got.Harm != c.want {
			t.Errorf("%v: %v", c.after, got)
		}
	}
}
