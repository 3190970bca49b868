package plan

import (
	"maps"
	"strings"

	"github.com/troupe-broker/troupe/actors/configrules"
	"github.com/troupe-broker/troupe/cmd/internal/apply/internal/manifest"
)

// ruleOf returns what the table of settings says about a key. Those of connectors have no rules.
func ruleOf(kind manifest.Kind, key string) configrules.Rule {
	switch kind {
	case manifest.KindTopic:
		return configrules.Topic(key)
	case manifest.KindBroker:
		return configrules.Broker(key)
	case manifest.KindCluster:
		return configrules.Cluster(key)
	case manifest.KindGroup:
		return configrules.Group(key)
	}
	return configrules.Rule{Key: key}
}

// risks says how op can delete or reject data. It needs confirmation if it deletes some, or has any risk by a key that
// the input does not mention.
func (p *planner) risks(kind manifest.Kind, op AlterConfig, own Config, inherited configrules.Values,
) (risks []string, confirm bool) {
	before := configrules.Values{}
	maps.Copy(before, inherited)
	for key, s := range own {
		before[key] = s.Value
	}
	changes := map[string]*string{}
	for key, value := range op.Set {
		changes[key] = &value.Text
	}
	for _, key := range op.Unset {
		changes[key] = p.declaredDefault(ruleOf(kind, key))
	}
	after := before.Changed(changes, inherited)
	for _, key := range sortedKeys(changes) {
		rule := ruleOf(kind, key)
		risk := rule.RiskIn(before, after)
		if risk.Harm == configrules.Harmless {
			continue
		}
		value, stated := op.Set[key]
		if value.Secret {
			risk.Text = key + " changes; " + strings.Join(rule.Hazards(), "; ")
		}
		risks = append(risks, risk.Text)
		confirm = confirm || !stated || risk.Harm == configrules.Deletes
	}
	return risks, confirm
}

// declaredDefault returns the new cluster-wide default that this plan gives a topic setting, or nil.
func (p *planner) declaredDefault(rule configrules.Rule) *string {
	for _, s := range p.want.Settings {
		value, declared := s.Config[rule.Default]
		if s.Kind == manifest.KindCluster && declared && !value.Secret &&
			value.Text != p.have.Settings[s.ID][rule.Default].Value {
			return &value.Text
		}
	}
	return nil
}
