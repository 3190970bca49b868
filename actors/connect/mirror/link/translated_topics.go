package link

import (
	"cmp"
	"context"
	"errors"
	"math"
	"strconv"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// syncTopics creates, claims and extends copies.
func (t *Translated) syncTopics(ctx context.Context, v *claimView, apply bool) (Items, error) {
	out, err := t.createTopics(ctx, v, apply)
	if err != nil {
		out = append(out, item(KindTopic, "*").with(stateOf(err), "%v", err))
	}
	if apply {
		if err := t.storeClaims(ctx, v); err != nil {
			return nil, err
		}
	}
	for _, p := range v.in(excluded, unreadable, following, clashing, orphaned, transferred) {
		i := p.item()
		switch {
		case p.relation == excluded:
			i = i.with(LeftOut, "%s", t.Link.ExcludeTopic(p.name))
		case p.relation == unreadable:
			i = i.with(stateOf(p.err()), "%v", p.err())
		case p.relation == orphaned:
			i = i.with(Changed, "the topic was deleted on the source; its copy is kept")
		case p.relation == transferred:
			i = p.transferItem()
		case p.relation == clashing:
			i = v.verdicts[p.name].item(p)
		case len(p.target.leaders) > len(p.source.leaders):
			i = i.with(Changed, "the target has %d partitions, so keys map to other partitions", len(p.target.leaders))
		default:
			i = t.Link.extend(ctx, p, apply)
		}
		out = append(out, i)
	}
	return out, nil
}

func (v verdict) item(p *pair) Item {
	switch v {
	case sharedTopic:
		return p.item().with(Changed, "its records are appended to the target's own topic %s, "+
			"whose settings, ACLs and group offsets stay as they are; "+adoptAdvice, p.remote)
	case loopingTopic:
		return p.item().with(Failed, "another mirror copies it from the target, so records would loop; "+
			"promote that mirror, or exclude the topic")
	}
	return p.item().with(Failed, "topic %s on the target is not this mirror's; delete it there, or exclude "+
		"the topic; "+adoptAdvice, p.remote)
}

const adoptAdvice = "adopt.existing.topics=true or --adopt-existing-topics makes it a copy, as in earlier releases"

// createTopics creates the missing copies, which then follow. It reports those that are still missing.
func (t *Translated) createTopics(ctx context.Context, v *claimView, apply bool) (Items, error) {
	l := t.Link
	exposed, err := l.refuseExposed(ctx, v.view)
	if err != nil {
		return nil, err
	}
	pairs, out, err := t.described(ctx, v.in(missing))
	out = append(out, exposed...)
	if err != nil {
		return nil, err
	}
	drafts, err := t.drafts(ctx, pairs, len(v.target.brokers))
	if err == nil {
		err = l.target.create(ctx, drafts, !apply)
	}
	if err != nil {
		return out, err
	}
	created := map[string]int{}
	for i, p := range pairs {
		switch d := drafts[i]; {
		case d.err != nil && !errors.Is(d.err, kerr.TopicAlreadyExists):
			out = append(out, p.item().with(stateOf(d.err), "%v", l.target.wrap("creating it", d.err)))
		case d.err != nil || !apply:
			out = append(out, p.item().with(Pending, notOnTarget))
		default:
			created[p.remote] = d.partitions
		}
	}
	if len(created) == 0 {
		return out, nil
	}
	topics, err := l.target.await(ctx, created) // if this fails, the next survey adopts the empty topics
	for _, p := range pairs {
		if made := topics[p.remote]; made != nil && err == nil {
			p.target, v.target.topics[p.remote] = made, made
			v.judge(p, ownTopic)
		}
	}
	return out, err
}

// drafts learns the target's defaults from a validation without settings.
func (t *Translated) drafts(ctx context.Context, pairs []*pair, brokers int) (out []*draft, _ error) {
	l := t.Link
	replicas := func(p *pair) int16 { return cmp.Or(l.Replicas, int16(min(p.source.replicas, brokers))) }
	for _, p := range pairs {
		out = append(out, &draft{name: p.remote, partitions: len(p.source.leaders), replicas: replicas(p)})
	}
	if err := l.target.create(ctx, out, true); err != nil {
		return nil, err
	}
	for i, p := range pairs {
		d := out[i]
		d.replicas = replicas(p)
		if len(d.result) == 0 {
			d.result = assumedDefaults(p.source.settings)
		}
		plan, _ := t.planSettings(p, d.result, int(d.replicas), func(s setting) error {
			return l.refusal(ctx, s, d.name, false)
		})
		d.settings = plan.changes
	}
	return out, nil
}

// assumedDefaults stands for a target that does not report its defaults, as before Kafka 2.4.
func assumedDefaults(source settings) (out settings) {
	source, _ = forKafka4(source)
	for _, s := range source {
		if s.origin != kmsg.ConfigSourceDefaultConfig {
			s = setting{s.key, "", kmsg.ConfigSourceDefaultConfig}
		}
		out = append(out, s)
	}
	return out
}

// untilPromotion has the values that let a producer write old records with their timestamps.
var untilPromotion = map[string]string{
	"message.timestamp.type": "CreateTime", "message.timestamp.before.max.ms": strconv.FormatInt(math.MaxInt64, 10),
}

// planSettings is Link.planSettings for a topic that a producer writes. It also returns the settings that must wait
// for the promotion.
func (t *Translated) planSettings(p *pair, target settings, replicas int, refusal func(setting) error,
) (_ settingsPlan, deferred map[string]*string) {
	source, notes := forKafka4(p.source.settings)
	deferred = map[string]*string{}
	var kept, inherited settings
	for _, s := range source {
		minimum, _ := strconv.Atoi(s.value)
		_, known := target.find(s.key)
		switch meanwhile, waits := untilPromotion[s.key]; {
		case t.Link.ExcludeSetting(s.key) != "" || !known || !userOwns(s.key):
		case t.MirrorMaker && (s.origin == kmsg.ConfigSourceStaticBrokerConfig ||
			s.origin == kmsg.ConfigSourceDefaultConfig && t.Link.TargetDefaults):
			inherited = append(inherited, s)
			continue
		case t.MirrorMaker:
		case waits && s.value != meanwhile:
			deferred[s.key], s.value = new(s.value), meanwhile
			notes[s.key] = "it is " + *deferred[s.key] + " from the promotion on"
		case s.key == "min.insync.replicas" && 0 < replicas && replicas < minimum:
			s.value, notes[s.key] = strconv.Itoa(replicas), "lowered from "+s.value+" to the replication factor"
		}
		kept = append(kept, s)
	}
	plan := t.Link.planSettings(&pair{name: p.name, source: &topic{settings: kept}}, target, refusal)
	for _, s := range inherited {
		has, _ := target.find(s.key)
		delete(notes, s.key)
		if s.origin == kmsg.ConfigSourceDefaultConfig && has.explicit() {
			plan.changes[s.key] = nil
		} else if has.value != s.value {
			plan.settled = append(plan.settled, item(KindSetting, p.name+"/"+s.key).with(LeftOut,
				"a broker default: %q on the source, %q on the target", s.value, has.value))
		}
	}
	for key, note := range notes {
		plan.settled = append(plan.settled, item(KindSetting, p.name+"/"+key).with(Changed, "%s", note))
	}
	return closeRegistry(p, target, plan, refusal), deferred
}

func (t *Translated) syncSettings(ctx context.Context, v *view, apply bool) (Items, error) {
	l := t.Link
	pairs, out, err := t.described(ctx, v.in(following))
	plans, changes, records := map[string]settingsPlan{}, map[string]map[string]*string{}, map[string]any{}
	for _, p := range pairs {
		plan, deferred := t.planSettings(p, p.target.settings, p.target.replicas, func(s setting) error {
			return l.refusal(ctx, s, p.remote, true)
		})
		plans[p.remote] = plan
		if apply && len(plan.changes) > 0 {
			changes[p.remote] = plan.changes
		}
		records[keyDeferred+p.remote] = nil
		if len(deferred) > 0 {
			records[keyDeferred+p.remote] = deferred
		}
	}
	if apply && err == nil {
		err = l.store.commit(ctx, records)
	}
	failures := l.target.alterConfigs(ctx, kmsg.ConfigResourceTypeTopic, changes, false)
	for name, plan := range plans {
		out = append(out, plan.items(apply, failures[name])...)
	}
	return out, err
}
