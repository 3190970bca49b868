package admin

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/configrules"
	"github.com/troupe-broker/troupe/cluster/config"
	"github.com/troupe-broker/troupe/transport/admin/display"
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

// addRisks says in the rows of a dry run how it can delete or reject data. Each row is named after its resource.
func (c *Client) addRisks(ctx context.Context, kind kmsg.ConfigResourceType, configs []kadm.AlterConfig, rows Changes) {
	for i := range rows {
		if row := &rows[i]; row.DryRun && row.Error == "" {
			row.Risk, row.Deletes = c.risks(ctx, kind, row.Name, configs)
		}
	}
}

// ownSources are the sources of the values that are set on a resource itself.
var ownSources = map[kmsg.ConfigResourceType]kmsg.ConfigSource{
	kmsg.ConfigResourceTypeTopic:       kmsg.ConfigSourceDynamicTopicConfig,
	kmsg.ConfigResourceTypeBroker:      kmsg.ConfigSourceDynamicBrokerConfig,
	kmsg.ConfigResourceTypeGroupConfig: kmsg.ConfigSourceGroupConfig,
}

// risks returns a line for each risk of a change, and whether it can delete data that exists. If the present values
// cannot be read, every change of a key that has risks counts.
func (c *Client) risks(ctx context.Context, kind kmsg.ConfigResourceType, name string, configs []kadm.AlterConfig,
) (_ string, deletes bool) {
	changes := map[string]*string{}
	for _, change := range configs {
		if rule, _ := ruleOf(kind, change.Name); rule.Risky() {
			changes[change.Name] = change.Value
		}
	}
	if len(changes) == 0 {
		return "", false
	}
	before, inherited := c.presentValues(ctx, kind, name)
	after := before.Changed(changes, inherited)
	var lines []string
	for _, key := range slices.Sorted(maps.Keys(changes)) {
		rule, _ := ruleOf(kind, key)
		risk := rule.RiskIn(before, after)
		if risk.Harm == configrules.Harmless {
			continue
		}
		affected := risk.Harm == configrules.Deletes
		var extent string
		switch {
		case affected && kind == kmsg.ConfigResourceTypeTopic && rule.Retention:
			extent, affected = c.recordsAtRisk(ctx, "the topic", key, after[key], name)
		case affected && strings.HasPrefix(key, "log."):
			extent, affected = c.recordsAtRisk(ctx, "the cluster", key, after[key])
		}
		risk.Text += extent
		deletes = deletes || affected
		lines = append(lines, risk.Text)
	}
	return strings.Join(lines, "\n"), deletes
}

// presentValues returns the values of a resource, and those that it would have without its own. A broker without a
// name stands for the defaults of all brokers, whose values one of them supplies.
func (c *Client) presentValues(ctx context.Context, kind kmsg.ConfigResourceType, name string,
) (values, inherited configrules.Values) {
	own := ownSources[kind]
	var hidden []kmsg.ConfigSource
	if kind == kmsg.ConfigResourceTypeBroker && name == "" {
		brokers, err := c.Admin.ListBrokers(ctx)
		if err != nil || len(brokers) == 0 {
			return nil, nil
		}
		name = strconv.Itoa(int(brokers[0].NodeID))
		hidden, own = append(hidden, own), kmsg.ConfigSourceDynamicDefaultBrokerConfig
	}
	resources, err := c.DescribeResources(ctx, kind, name)
	if err != nil {
		return nil, nil
	}
	return ValuesWithout(resources[0], hidden...), ValuesWithout(resources[0], append(hidden, own)...)
}

// recordsAtRisk says how many records some topics have, or all if none is named, and for retention.ms how many of them
// are beyond the new value.
func (c *Client) recordsAtRisk(ctx context.Context, where, key, value string, topics ...string,
) (extent string, affected bool) {
	if len(topics) == 0 {
		if hidden, err := hiddenTopics(ctx, c); err != nil || hidden > 0 {
			return "", true
		}
	}
	starts, startErr := sumOffsets(c.Admin.ListStartOffsets(ctx, topics...))
	ends, endErr := sumOffsets(c.Admin.ListEndOffsets(ctx, topics...))
	if startErr != nil || endErr != nil {
		return "", true
	}
	if ends == starts {
		return "; " + where + " is empty", false
	}
	extent = "; " + where + " has " + display.Count(int(ends-starts), "record")
	if millis, err := strconv.ParseInt(value, 10, 64); err == nil && key == "retention.ms" {
		cut := max(time.Now().UnixMilli()-millis, 0)
		if kept, err := sumOffsets(c.Admin.ListOffsetsAfterMilli(ctx, cut, topics...)); err == nil {
			extent += fmt.Sprintf(", and %d are older than that", kept-starts)
		}
	}
	return extent, true
}

func sumOffsets(offsets kadm.ListedOffsets, err error) (sum int64, _ error) {
	offsets.Each(func(o kadm.ListedOffset) { sum += o.Offset })
	return sum, cmp.Or(err, offsets.Error())
}
