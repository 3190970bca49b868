package link

import (
	"github.com/troupe-broker/troupe/actors/configrules"
	"github.com/troupe-broker/troupe/actors/connect/mirror/link/internal/topicconfig"
)

// sourceSettings returns the changes that the source's topic needs. A setting that was changed on the target since
// the cutover may be what the returned records rely on, such as a longer retention or a larger message size.
func (r *rollback) sourceSettings(p *pair) settingsPlan {
	plan := settingsPlan{changes: map[string]*string{}}
	converted, _ := topicconfig.ForKafka4(p.source.Settings)
	created := len(p.transfer.Ends) == 0 // on the target, so all its effective values count
	for _, s := range p.target.Settings {
		_, known := p.source.Settings.Find(s.Key)
		then, recorded := p.transfer.Settings[s.Key]
		changed := then != s.Value && (created || recorded || s.Explicit() || decidesRetention(s.Key))
		was := converted.Value(s.Key)
		if !known || !changed || was == s.Value || !userOwns(s.Key) {
			continue
		}
		i, risk := item(KindSetting, p.name+"/"+s.Key), p.returnRisk(s.Key)
		switch exclusion := r.ExcludeSetting(s.Key); {
		case exclusion != "":
			plan.settled = append(plan.settled, i.with(LeftOut, "the source keeps %q: %s", was, exclusion))
		case risk.Harm != configrules.Harmless && !created && !s.Explicit():
			plan.settled = append(plan.settled, i.with(LeftOut, "the source keeps %q: with the target's default, %s; "+
				"set it on the target's topic to return it", was, risk.Text))
		default:
			i = i.with(Changed, "the source gets the target's %q instead of %q", s.Value, was)
			if risk.Harm != configrules.Harmless {
				i.Reason += "; warning: " + risk.Text
			}
			plan.changes[s.Key] = &s.Value
			plan.after = append(plan.after, i)
		}
	}
	return plan
}

// returnRisk judges giving the source the target's value of a setting.
func (p *pair) returnRisk(key string) configrules.Risk {
	return configrules.Topic(key).RiskIn(p.source.Settings.Values(), p.target.Settings.Values())
}

// endangered reports the returning settings that would delete records that only the source still has.
func (r *rollback) endangered(n *lane, common int64) (out Items) {
	if n.pair.phase() == RollingBack || min(n.Target.Start, common) <= n.Source.Start {
		return nil
	}
	for key := range r.sourceSettings(n.pair).changes {
		if risk := n.pair.returnRisk(key); risk.Harm == configrules.Deletes {
			out = append(out, item(KindSetting, n.pair.name+"/"+key).with(Failed, "on the source, %s, and the target "+
				"no longer has them all; restore the value on the target, or accept that", risk.Text))
		}
	}
	return out
}
