package link

import (
	"slices"

	"github.com/troupe-broker/troupe/actors/configrules"
	"github.com/troupe-broker/troupe/actors/connect/mirror/link/internal/clusterapi"
)

const (
	// sameAsRetention is the value of local.retention.* that stands for retention.*.
	sameAsRetention = "-2"
)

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
func (l *Link) planCopy(v *view, p *pair, target clusterapi.Settings, refusal func(clusterapi.Setting) error,
) settingsPlan {
	plan := l.planSettings(p, target, refusal)
	if l.Tier == nil || !p.source.Settings.Tiered() {
		return plan
	}
	if why := l.staysLocal(v, p, target); why != "" {
		i := plan.replace(p.name, clusterapi.RemoteEnable, "true")
		plan.settled = append(plan.settled, i.with(LeftOut, "the copy keeps its whole history on disk: %s", why))
		return plan
	}
	plan.set(p.name, clusterapi.RemoteEnable, "true", target)
	for _, total := range []string{"retention.ms", "retention.bytes"} {
		key, limit := "local."+total, target.Value(total)
		if change := plan.changes[total]; change != nil {
			limit = *change
		}
		fits := func(local string) bool {
			return local == sameAsRetention || configrules.Topic(total).Risk(local, limit).Harm == configrules.Harmless
		}
		has, _ := target.Find(key)
		want := p.source.Settings.Value(key)
		if want == "" || !fits(want) || !l.Tier(key) {
			want = sameAsRetention
		}
		if !fits(has.Value) || !has.Explicit() && want != sameAsRetention {
			plan.set(p.name, key, want, target)
		}
	}
	return plan
}

// staysLocal returns why the copy of a tiered topic is not tiered, or "".
func (l *Link) staysLocal(v *view, p *pair, target clusterapi.Settings) string {
	switch has, _ := target.Find(clusterapi.RemoteEnable); {
	case target.Tiered():
		return ""
	case !l.Tier(clusterapi.RemoteEnable):
		return "the setting is excluded"
	case has.Explicit():
		return "it has " + clusterapi.RemoteEnable + "=false"
	case len(v.targetBroker) == 0:
		return "the target does not report its " + clusterapi.RemoteURL + " (DESCRIBE_CONFIGS on the cluster)"
	case v.targetBroker.Value(clusterapi.RemoteURL) == "":
		return "the target has no " + clusterapi.RemoteURL
	case p.remote == SchemasTopic:
		return "brokers load it from local disk"
	case slices.Contains(v.sourceSecrets, p.name) || v.targetBroker.Lists(clusterapi.SecretTopics, p.remote):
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
func (p *settingsPlan) set(topic, key, value string, target clusterapi.Settings) {
	i := p.replace(topic, key, value)
	if target.Value(key) == value {
		p.settled = append(p.settled, i)
		return
	}
	p.changes[key] = &value
	p.before = append(p.before, i.with(Pending, "%q on the source, %q on the target", value, target.Value(key)))
	p.after = append(p.after, i)
}
