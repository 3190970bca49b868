package link

import (
	"slices"

	"github.com/troupe-broker/troupe/actors/configrules"
)

const (
	remoteEnable = "remote.storage.enable"
	// sameAsRetention is the value of local.retention.* that stands for retention.*.
	sameAsRetention = "-2"
)

func (all settings) tiered() bool { return all.value(remoteEnable) == "true" }

// excludingTiering adds the settings of tiered storage and Iceberg tables to an exclusion. The other cluster may have
// no object store, and a copied remote.storage.enable=false could delete its remote data.
func excludingTiering(exclude func(key string) string) func(string) string {
	return func(key string) string {
		switch configrules.Topic(key).Feature {
		case configrules.Tiering:
			return "tiered storage is configured separately on each cluster"
		case configrules.Tables:
			return "Iceberg tables are configured separately on each cluster"
		}
		return exclude(key)
	}
}

// planCopy is planSettings with Config.Tier. It never turns tiered storage off, and keeps the local retention that a
// copy has, unless that exceeds the topic's retention.
func (l *Link) planCopy(v *view, p *pair, target settings, refusal func(setting) error) settingsPlan {
	plan := l.planSettings(p, target, refusal)
	if l.Tier == nil || !p.source.settings.tiered() {
		return plan
	}
	if why := l.staysLocal(v, p, target); why != "" {
		i := plan.replace(p.name, remoteEnable, "true")
		plan.settled = append(plan.settled, i.with(LeftOut, "the copy keeps its whole history on disk: %s", why))
		return plan
	}
	plan.set(p.name, remoteEnable, "true", target)
	for _, total := range []string{"retention.ms", "retention.bytes"} {
		key, limit := "local."+total, target.value(total)
		if change := plan.changes[total]; change != nil {
			limit = *change
		}
		fits := func(local string) bool {
			return local == sameAsRetention || configrules.Topic(total).Risk(local, limit).Harm == configrules.Harmless
		}
		has, _ := target.find(key)
		want := p.source.settings.value(key)
		if want == "" || !fits(want) || !l.Tier(key) {
			want = sameAsRetention
		}
		if !fits(has.value) || !has.explicit() && want != sameAsRetention {
			plan.set(p.name, key, want, target)
		}
	}
	return plan
}

// staysLocal returns why the copy of a tiered topic is not tiered, or "".
func (l *Link) staysLocal(v *view, p *pair, target settings) string {
	switch has, _ := target.find(remoteEnable); {
	case target.tiered():
		return ""
	case !l.Tier(remoteEnable):
		return "the setting is excluded"
	case has.explicit():
		return "it has " + remoteEnable + "=false"
	case len(v.targetBroker) == 0:
		return "the target does not report its " + remoteURL + " (DESCRIBE_CONFIGS on the cluster)"
	case v.targetBroker.value(remoteURL) == "":
		return "the target has no " + remoteURL
	case p.remote == SchemasTopic:
		return "brokers load it from local disk"
	case slices.Contains(v.sourceSecrets, p.name) || v.targetBroker.lists(secretTopics, p.remote):
		return "it holds secrets"
	}
	return ""
}

// replace removes the item of an excluded setting, and returns a new one.
func (p *settingsPlan) replace(topic, key, value string) Item {
	name := topic + "/" + key
	p.settled = slices.DeleteFunc(p.settled, func(i Item) bool { return i.Name == name })
	return Item{Kind: KindSetting, Name: name, State: Copied, Detail: value}
}

// set gives the target a value of a setting that was excluded.
func (p *settingsPlan) set(topic, key, value string, target settings) {
	i := p.replace(topic, key, value)
	if target.value(key) == value {
		p.settled = append(p.settled, i)
		return
	}
	p.changes[key] = &value
	p.before = append(p.before, i.with(Pending, "%q on the source, %q on the target", value, target.value(key)))
	p.after = append(p.after, i)
}
