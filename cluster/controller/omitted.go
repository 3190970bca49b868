package controller

import (
	"maps"
	"slices"

	"github.com/troupe-broker/troupe/actors/configrules"
	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/cluster/config"
)

// checkOmitted refuses a non-incremental AlterConfigs that would delete data by a setting which it leaves out. Many
// tools send only the setting that they change.
func (d *decider) checkOmitted(r protocol.AlterResource, has, will []protocol.ConfigEntry) protocol.Fault {
	if r.Type != protocol.ResourceTopic && r.Type != protocol.ResourceBroker {
		return protocol.Fault{}
	}
	before, after := d.topicValues(r, has), d.topicValues(r, will)
	for _, key := range slices.Sorted(maps.Keys(before)) {
		rule := configrules.Topic(key)
		if rule.Feature == configrules.Tiering { // checkTiering demands a setting that confirms the deletion
			continue
		}
		if r.Type == protocol.ResourceBroker {
			key = rule.Default
		}
		_, had := config.Find(has, key)
		_, stays := config.Find(will, key)
		if risk := rule.RiskIn(before, after); had && !stays && risk.Harm == configrules.Deletes {
			return fault(protocol.InvalidConfig, "AlterConfigs resets the settings that it omits, so "+risk.Text+
				": send "+key+" too, or use IncrementalAlterConfigs.")
		}
	}
	return protocol.Fault{}
}

// topicValues returns the values of a topic with these settings, or those that topics get from a broker with them.
func (d *decider) topicValues(r protocol.AlterResource, own []protocol.ConfigEntry) configrules.Values {
	v := d.values()
	switch {
	case r.Type == protocol.ResourceTopic:
	case r.Name == "":
		v.Default, v.Dynamic, own = own, nil, nil
	default:
		v.Dynamic, own = own, nil
	}
	values := configrules.Values{}
	for _, e := range config.DescribeTopic(v, own, nil) {
		values[e.Name] = e.Value
	}
	return values
}
