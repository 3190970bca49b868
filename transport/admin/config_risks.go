package admin

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"strconv"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/configrules"
	"github.com/troupe-broker/troupe/cluster/config"
)

// ruleOf returns the rule of a setting, and its built-in default if it inherits from no broker setting.
func ruleOf(kind kmsg.ConfigResourceType, name string) (_ configrules.Rule, builtIn *string) {
	rule, find := configrules.Topic, config.TopicKey
	switch kind {
	case kmsg.ConfigResourceTypeBroker:
		return configrules.Broker(name), nil
	case kmsg.ConfigResourceTypeGroupConfig:
		rule, find = configrules.Group, config.GroupKey
	}
	if k, ok := find(name); ok && len(k.Synonyms) == 0 {
		builtIn = &k.Default
	}
	return rule(name), builtIn
}

// ValuesWithout returns the values that a resource would have without those from some sources, as far as its
// description, which must include synonyms, tells. Retention times are in milliseconds.
func ValuesWithout(r kmsg.DescribeConfigsResponseResource, sources ...kmsg.ConfigSource) configrules.Values {
	out := configrules.Values{}
	remains := func(s kmsg.DescribeConfigsResponseResourceConfigConfigSynonym) bool {
		return !slices.Contains(sources, s.Source)
	}
	for _, e := range r.Configs {
		if e.Value != nil && !slices.Contains(sources, e.Source) {
			out[e.Name] = inMillis(e.Name, *e.Value)
		} else if i := slices.IndexFunc(e.ConfigSynonyms, remains); i >= 0 && e.ConfigSynonyms[i].Value != nil {
			out[e.Name] = inMillis(e.ConfigSynonyms[i].Name, *e.ConfigSynonyms[i].Value)
		} else if _, builtIn := ruleOf(r.ResourceType, e.Name); builtIn != nil {
			out[e.Name] = *builtIn
		}
	}
	// Kafka does not list these as synonyms of log.retention.ms.
	if ms := cmp.Or(out["log.retention.ms"], out["log.retention.minutes"], out["log.retention.hours"]); ms != "" {
		out["log.retention.ms"] = ms
	}
	return out
}

func inMillis(key, value string) string {
	unit := map[string]int64{"log.retention.hours": 3_600_000, "log.retention.minutes": 60_000}[key]
	if n, err := strconv.ParseInt(value, 10, 32); err == nil && unit > 0 && n >= 0 {
		return strconv.FormatInt(n*unit, 10)
	}
	return value
}

// SettingRisks says how changes of a topic's or a broker's settings can delete or reject data. A nil value unsets its
// key. If the present values cannot be read, every change of a key that has risks counts.
func (c *Client) SettingRisks(
	ctx context.Context, kind kmsg.ConfigResourceType, name string, changes map[string]*string,
) (risks []string) {
	var described kmsg.DescribeConfigsResponseResource
	if resources, err := c.DescribeResources(ctx, kind, name); err == nil {
		described = resources[0]
	}
	own := kmsg.ConfigSourceDynamicTopicConfig
	if kind == kmsg.ConfigResourceTypeBroker {
		own = kmsg.ConfigSourceDynamicBrokerConfig
	}
	before := ValuesWithout(described)
	after := before.Changed(changes, ValuesWithout(described, own))
	for _, key := range slices.Sorted(maps.Keys(changes)) {
		rule, _ := ruleOf(kind, key)
		if risk := rule.RiskIn(before, after); risk.Harm != configrules.Harmless {
			risks = append(risks, risk.Text)
		}
	}
	return risks
}
