package link

import (
	"context"
	"math"
	"slices"
	"strconv"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/configrules"
)

// decidesRetention reports whether a setting decides which records stay. It is always explicit on a copy, so that a
// later change of the target's defaults deletes nothing, and a topic fails if the target rejects it.
func decidesRetention(key string) bool { return configrules.Topic(key).Retention }

// userOwns is false for the settings that are the state of one cluster.
func userOwns(key string) bool { return configrules.Topic(key).Owner == configrules.OwnerUser }

const (
	timestampDifference = "message.timestamp.difference.max.ms"
	segmentBytesMin     = 1 << 20
)

// forKafka4 converts the settings of Kafka 3, and explains each conversion by key. Source: KIP-937, KIP-1030.
func forKafka4(source settings) (out settings, notes map[string]string) {
	out, notes = slices.Clone(source), map[string]string{}
	unlimited := strconv.FormatInt(math.MaxInt64, 10)
	if limit, ok := source.find(timestampDifference); ok {
		for _, key := range []string{"message.timestamp.before.max.ms", "message.timestamp.after.max.ms"} {
			if s, ok := source.find(key); !ok || s.value == unlimited && limit.value != unlimited {
				out = slices.DeleteFunc(out, func(s setting) bool { return s.key == key })
				out = append(out, setting{key, limit.value, limit.origin})
				if limit.value != unlimited {
					notes[key] = "it replaces " + timestampDifference
				}
			}
		}
	}
	for i, s := range out {
		if s.key != "segment.bytes" {
			continue
		}
		if n, err := strconv.Atoi(s.value); err == nil && n < segmentBytesMin {
			out[i].value, notes[s.key] = strconv.Itoa(segmentBytesMin), "raised from "+s.value+" to the minimum"
		}
	}
	return slices.DeleteFunc(out, func(s setting) bool { return s.key == timestampDifference }), notes
}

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
func (l *Link) planSettings(p *pair, target settings, refusal func(setting) error) settingsPlan {
	plan := settingsPlan{changes: map[string]*string{}}
	source, notes := forKafka4(p.source.settings)
	for _, s := range source {
		has, known := target.find(s.key)
		retention, builtIn := decidesRetention(s.key), s.origin == kmsg.ConfigSourceDefaultConfig
		same, pinned := known && has.value == s.value, s.explicit() || retention
		if same && !pinned && notes[s.key] == "" || !known && builtIn || !userOwns(s.key) {
			continue
		}
		i := Item{Kind: KindSetting, Name: p.name + "/" + s.key, State: Copied, Detail: s.value}
		if note := notes[s.key]; note != "" {
			i = i.with(Changed, "%s", note)
		}
		differs := i.with(Pending, "%q on the source, %q on the target", s.value, has.value)
		inherited := l.TargetDefaults && !retention && (builtIn || s.origin == kmsg.ConfigSourceStaticBrokerConfig)
		switch exclusion := l.ExcludeSetting(s.key); {
		case same && (has.explicit() || exclusion != ""):
		case exclusion != "":
			i = i.with(LeftOut, "%s: %s", exclusion, differs.Reason)
		case !known:
			i = i.with(LeftOut, "the target has no such setting")
		case inherited && builtIn && has.explicit():
			plan.changes[s.key] = nil
		case inherited:
			i = i.with(LeftOut, "a broker default: %s", differs.Reason)
		case !same && !retention && refusal(s) != nil:
			i = i.with(LeftOut, "the target rejects it and uses %q: %v", has.value, refusal(s))
		default:
			plan.changes[s.key] = &s.value
		}
		if _, changed := plan.changes[s.key]; changed && !same {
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
		plan := l.planCopy(v, p, p.target.settings, func(s setting) error { return l.refusal(ctx, s, p.remote, true) })
		plans[p.remote] = plan
		if apply && len(plan.changes) > 0 {
			changes[p.remote] = plan.changes
		}
	}
	failures := l.target.alterConfigs(ctx, kmsg.ConfigResourceTypeTopic, changes, false)
	for name, plan := range plans {
		out = append(out, plan.items(apply, failures[name])...)
	}
	return out, nil
}
