package link

import "github.com/troupe-broker/troupe/actors/configrules"

// sourceSettings returns the changes that the source's topic needs. A setting that was changed on the target since
// the cutover may be what the returned records rely on, such as a longer retention or a larger message size.
func (r *rollback) sourceSettings(p *pair) settingsPlan {
	plan := settingsPlan{changes: map[string]*string{}}
	converted, _ := forKafka4(p.source.settings)
	created := len(p.transfer.Ends) == 0 // on the target, so all its effective values count
	for _, s := range p.target.settings {
		_, known := p.source.settings.find(s.key)
		then, recorded := p.transfer.Settings[s.key]
		changed := then != s.value && (created || recorded || s.explicit() || decidesRetention(s.key))
		was := converted.value(s.key)
		if !known || !changed || was == s.value || !userOwns(s.key) {
			continue
		}
		i, risk := item(KindSetting, p.name+"/"+s.key), p.returnRisk(s.key)
		switch exclusion := r.ExcludeSetting(s.key); {
		case exclusion != "":
			plan.settled = append(plan.settled, i.with(LeftOut, "the source keeps %q: %s", was, exclusion))
		case risk.Harm != configrules.Harmless && !created && !s.explicit():
			plan.settled = append(plan.settled, i.with(LeftOut, "the source keeps %q: with the target's default, %s; "+
				"set it on the target's topic to return it", was, risk.Text))
		default:
			i = i.with(Changed, "the source gets the target's %q instead of %q", s.value, was)
			if risk.Harm != configrules.Harmless {
				i.Reason += "; warning: " + risk.Text
			}
			plan.changes[s.key] = &s.value
			plan.after = append(plan.after, i)
		}
	}
	return plan
}

// returnRisk judges giving the source the target's value of a setting.
func (p *pair) returnRisk(key string) configrules.Risk {
	return configrules.Topic(key).RiskIn(p.source.settings.values(), p.target.settings.values())
}

func (all settings) values() configrules.Values {
	out := configrules.Values{}
	for _, s := range all {
		out[s.key] = s.value
	}
	return out
}

// endangered reports the returning settings that would delete records that only the source still has.
func (r *rollback) endangered(n *lane, common int64) (out Items) {
	if n.pair.phase() == RollingBack || min(n.target.start, common) <= n.source.start {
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
