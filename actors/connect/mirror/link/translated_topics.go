package link

import (
	"cmp"
	"context"
	"errors"
	"math"
	"strconv"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/connect/mirror/link/internal/clusterapi"
	"github.com/troupe-broker/troupe/actors/connect/mirror/link/internal/topicconfig"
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
		case len(p.target.Leaders) > len(p.source.Leaders):
			i = i.with(Changed, "the target has %d partitions, so keys map to other partitions", len(p.target.Leaders))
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

const adoptAdvice = "adopt.existing.topics=true or --adopt-existing-topics makes it a copy"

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
	drafts, err := t.drafts(ctx, pairs, len(v.target.Brokers))
	if err == nil {
		err = l.target.Create(ctx, drafts, !apply)
	}
	if err != nil {
		return out, err
	}
	created := map[string]int{}
	for i, p := range pairs {
		switch d := drafts[i]; {
		case d.Err != nil && !errors.Is(d.Err, kerr.TopicAlreadyExists):
			out = append(out, p.item().with(stateOf(d.Err), "%v", l.target.Wrap("creating it", d.Err)))
		case d.Err != nil || !apply:
			out = append(out, p.item().with(Pending, notOnTarget))
		default:
			created[p.remote] = d.Partitions
		}
	}
	if len(created) == 0 {
		return out, nil
	}
	topics, err := l.target.Await(ctx, created) // if this fails, the next survey adopts the empty topics
	for _, p := range pairs {
		if made := topics[p.remote]; made != nil && err == nil {
			p.target, v.target.Topics[p.remote] = made, made
			v.judge(p, ownTopic)
		}
	}
	return out, err
}

// drafts learns the target's defaults from a validation without settings.
func (t *Translated) drafts(ctx context.Context, pairs []*pair, brokers int) (out []*clusterapi.Draft, _ error) {
	l := t.Link
	replicas := func(p *pair) int16 { return cmp.Or(l.Replicas, int16(min(p.source.Replicas, brokers))) }
	for _, p := range pairs {
		out = append(out, &clusterapi.Draft{Name: p.remote, Partitions: len(p.source.Leaders), Replicas: replicas(p)})
	}
	if err := l.target.Create(ctx, out, true); err != nil {
		return nil, err
	}
	for i, p := range pairs {
		d := out[i]
		d.Replicas = replicas(p)
		if len(d.Result) == 0 {
			d.Result = topicconfig.AssumedDefaults(p.source.Settings)
		}
		plan, _ := t.planSettings(p, d.Result, int(d.Replicas), func(s clusterapi.Setting) error {
			return l.refusal(ctx, s, d.Name, false)
		})
		d.Settings = plan.changes
	}
	return out, nil
}

// untilPromotion has the values that let a producer write old records with their timestamps.
var untilPromotion = map[string]string{
	"message.timestamp.type": "CreateTime", "message.timestamp.before.max.ms": strconv.FormatInt(math.MaxInt64, 10),
}

// planSettings is Link.planSettings for a topic that a producer writes. It also returns the settings that must wait
// for the promotion.
func (t *Translated) planSettings(p *pair, target clusterapi.Settings, replicas int,
	refusal func(clusterapi.Setting) error,
) (_ settingsPlan, deferred map[string]*string) {
	source, notes := topicconfig.ForKafka4(p.source.Settings)
	deferred = map[string]*string{}
	var kept, inherited clusterapi.Settings
	for _, s := range source {
		minimum, _ := strconv.Atoi(s.Value)
		_, known := target.Find(s.Key)
		switch meanwhile, waits := untilPromotion[s.Key]; {
		case t.Link.ExcludeSetting(s.Key) != "" || !known || !userOwns(s.Key):
		case t.MirrorMaker && (s.Origin == kmsg.ConfigSourceStaticBrokerConfig ||
			s.Origin == kmsg.ConfigSourceDefaultConfig && t.Link.TargetDefaults):
			inherited = append(inherited, s)
			continue
		case t.MirrorMaker:
		case waits && s.Value != meanwhile:
			deferred[s.Key], s.Value = new(s.Value), meanwhile
			notes[s.Key] = "it is " + *deferred[s.Key] + " from the promotion on"
		case s.Key == "min.insync.replicas" && 0 < replicas && replicas < minimum:
			s.Value, notes[s.Key] = strconv.Itoa(replicas), "lowered from "+s.Value+" to the replication factor"
		}
		kept = append(kept, s)
	}
	plan := t.Link.planSettings(&pair{name: p.name, source: &clusterapi.Topic{Settings: kept}}, target, refusal)
	for _, s := range inherited {
		has, _ := target.Find(s.Key)
		delete(notes, s.Key)
		if s.Origin == kmsg.ConfigSourceDefaultConfig && has.Explicit() {
			plan.changes[s.Key] = nil
		} else if has.Value != s.Value {
			plan.settled = append(plan.settled, item(KindSetting, p.name+"/"+s.Key).with(LeftOut,
				"a broker default: %q on the source, %q on the target", s.Value, has.Value))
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
		plan, deferred := t.planSettings(p, p.target.Settings, p.target.Replicas, func(s clusterapi.Setting) error {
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
	failures := l.target.AlterConfigs(ctx, kmsg.ConfigResourceTypeTopic, changes, false)
	for name, plan := range plans {
		out = append(out, plan.items(apply, failures[name])...)
	}
	return out, err
}
