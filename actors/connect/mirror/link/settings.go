package link

import (
	"context"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/configrules"
	"github.com/troupe-broker/troupe/actors/connect/mirror/link/internal/clusterapi"
	"github.com/troupe-broker/troupe/actors/connect/mirror/link/internal/topicconfig"
)

// decidesRetention reports whether a setting decides which records stay. It is always explicit on a copy, so that a
// later change of the target's defaults deletes nothing, and a topic fails if the target rejects it.
func decidesRetention(key string) bool { return configrules.Topic(key).Retention }

// userOwns is false for the settings that are the state of one cluster.
func userOwns(key string) bool { return configrules.Topic(key).Owner == configrules.OwnerUser }

// settingsPlan gives a copy the effective settings of its source.
type settingsPlan struct {
	changes map[string]*string // nil removes a setting
	settled Items
	after   Items // the changed settings, once the changes are made
	before  Items // and until then
}

func (p settingsPlan) items(applied bool, err error) Items {
	if !applied {
		return slices.Concat(p.settled, p.before, p.after.In(Changed))
	}
	for _, i := range p.after {
		p.settled = append(p.settled, i.orFailed(err))
	}
	return p.settled
}

// planSettings omits the settings that are the same default on both clusters from its items.
func (l *Link) planSettings(p *pair, target clusterapi.Settings, refusal func(clusterapi.Setting) error) settingsPlan {
	plan := settingsPlan{changes: map[string]*string{}}
	source, notes := topicconfig.ForKafka4(p.source.Settings)
	for _, s := range source {
		has, known := target.Find(s.Key)
		retention, builtIn := decidesRetention(s.Key), s.Origin == kmsg.ConfigSourceDefaultConfig
		same, pinned := known && has.Value == s.Value, s.Explicit() || retention
		if same && !pinned && notes[s.Key] == "" || !known && builtIn || !userOwns(s.Key) {
			continue
		}
		i := Item{Kind: KindSetting, Name: p.name + "/" + s.Key, State: Copied, Detail: s.Value}
		if note := notes[s.Key]; note != "" {
			i = i.with(Changed, "%s", note)
		}
		differs := i.with(Pending, "%q on the source, %q on the target", s.Value, has.Value)
		inherited := l.TargetDefaults && !retention && (builtIn || s.Origin == kmsg.ConfigSourceStaticBrokerConfig)
		switch exclusion := l.ExcludeSetting(s.Key); {
		case same && (has.Explicit() || exclusion != ""):
		case exclusion != "":
			i = i.with(LeftOut, "%s: %s", exclusion, differs.Reason)
		case !known:
			i = i.with(LeftOut, "the target has no such setting")
		case inherited && builtIn && has.Explicit():
			plan.changes[s.Key] = nil
		case inherited:
			i = i.with(LeftOut, "a broker default: %s", differs.Reason)
		case !same && !retention && refusal(s) != nil:
			i = i.with(LeftOut, "the target rejects it and uses %q: %v", has.Value, refusal(s))
		default:
			plan.changes[s.Key] = &s.Value
		}
		if _, changed := plan.changes[s.Key]; changed && !same {
			plan.before, plan.after = append(plan.before, differs), append(plan.after, i)
		} else if !same || !builtIn {
			plan.settled = append(plan.settled, i)
		}
	}
	return plan
}

// syncSettings gives the copies the effective settings of their source topics.
func (l *Link) syncSettings(ctx context.Context, v *view, apply bool) (out Items, _ error) {
	plans, changes := map[string]settingsPlan{}, map[string]map[string]*string{}
	for _, p := range v.in(following) {
		plan := l.planCopy(v, p, p.target.Settings, func(s clusterapi.Setting) error {
			return l.refusal(ctx, s, p.remote, true)
		})
		plans[p.remote] = plan
		if apply && len(plan.changes) > 0 {
			changes[p.remote] = plan.changes
		}
	}
	failures := l.target.AlterConfigs(ctx, kmsg.ConfigResourceTypeTopic, changes, false)
	for name, plan := range plans {
		out = append(out, plan.items(apply, failures[name])...)
	}
	return out, nil
}
