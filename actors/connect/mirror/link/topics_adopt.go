package link

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/connect/mirror/link/internal/clusterapi"
	"github.com/troupe-broker/troupe/actors/env/sleep"
	"github.com/troupe-broker/troupe/actors/invariant"
	"github.com/troupe-broker/troupe/actors/record"
)

// adoptionMark closes a topic to producers, but does not make it a copy: no Copier writes to it or trims it.
func (l *Link) adoptionMark() string { return "adopting-" + l.Alias }

// findVacant finds the clashing target topics that can become copies, and says of the others why not.
func (l *Link) findVacant(ctx context.Context, v *view) error {
	if l.AdoptEmpty == nil {
		return nil
	}
	var pairs []*pair
	inService := l.inService() // a newer topic may then be that of an application that has moved
	for _, p := range v.pairs {
		if p.relation != clashing || p.source == nil || !l.AdoptEmpty(p.name) {
			continue
		}
		has := p.target.Settings.Value(record.MirrorSource)
		if has == l.adoptionMark() || has == "" && (!inService || l.store.has(keyForeign+p.remote)) {
			pairs = append(pairs, p)
		}
	}
	if len(pairs) == 0 {
		return nil
	}
	defer l.match(v, false)
	ends := l.target.Bounds(ctx, targets(pairs))
	for _, p := range pairs {
		p.target.Occupied, p.target.Err = p.occupation(ends)
		if brokerWrites(v.targetBroker, p.remote) {
			p.target.Occupied = "the target's brokers write to it"
		}
		p.target.Vacant = p.target.Occupied == "" && p.target.Err == nil
	}
	pairs = slices.DeleteFunc(pairs, func(p *pair) bool { return !p.target.Vacant })
	if len(pairs) == 0 {
		return nil
	}
	return l.eachOther(ctx, v.target, func(s *Store) {
		for _, p := range pairs {
			if s.has(keyTopic+p.remote) || s.has(keyClaim+p.remote) {
				p.target.Vacant, p.target.Occupied = false, "it comes from another migration or mirror"
			}
		}
	})
}

// occupation returns why the target topic cannot take the source's log, or "".
func (p *pair) occupation(ends map[Partition]clusterapi.Bounds) (why string, unknown error) {
	for i := range int32(len(p.target.Leaders)) {
		switch b := ends[Partition{Topic: p.remote, Partition: i}]; {
		case b.Err != nil:
			unknown = b.Err
		case b.Start < b.End:
			return "it has records", nil
		case b.End > 0:
			why = "its records were deleted, but their offsets cannot be used again"
		}
	}
	if has, want := len(p.target.Leaders), len(p.source.Leaders); why == "" && has > want {
		why = fmt.Sprintf("it has %d partitions instead of %d, so keys would map to other partitions", has, want)
	}
	if why != "" {
		return why, nil
	}
	return "", unknown
}

// adoptTopics makes copies of the vacant target topics.
func (l *Link) adoptTopics(ctx context.Context, v *view, apply bool) (out Items, err error) {
	pairs := slices.DeleteFunc(v.in(missing), func(p *pair) bool { return p.target == nil })
	changes := map[string]map[string]*string{}
	for _, p := range pairs {
		plan := l.planCopy(v, p, p.target.Settings, func(s clusterapi.Setting) error {
			return l.refusal(ctx, s, p.remote, true)
		})
		out = append(out, p.replacedSettings(plan)...)
		plan.changes[record.MirrorSource] = new(mark(l.Alias, p.source))
		changes[p.remote] = plan.changes
		if !apply {
			out = append(out, plan.items(false, nil)...)
			out = append(out, p.item().with(Pending, "the target's empty topic is not a copy yet"),
				p.item().with(Changed, "the target's empty topic becomes the copy, with replication factor %d",
					p.target.Replicas))
		}
	}
	failures := l.target.AlterConfigs(ctx, kmsg.ConfigResourceTypeTopic, changes, true)
	var valid []*pair
	for _, p := range pairs {
		if failures[p.remote] == nil {
			valid = append(valid, p)
		} else {
			p.relation = refused
			out = append(out, p.item().orFailed(failures[p.remote]))
		}
	}
	if !apply {
		return out, nil
	}
	if len(valid) > 0 {
		err = l.takeOver(ctx, valid, changes)
	}
	return out, cmp.Or(err, l.reopenUnadopted(ctx, v))
}

// replacedSettings lists the target topic's own settings that an adoption changes.
func (p *pair) replacedSettings(plan settingsPlan) (out Items) {
	for key, value := range plan.changes {
		if has, _ := p.target.Settings.Find(key); has.Explicit() && has.Value != clusterapi.Text(value) {
			out = append(out, item(KindSetting, p.name+"/"+key).with(Changed,
				"the source's %q replaces %q of the target's empty topic", clusterapi.Text(value), has.Value))
		}
	}
	return out
}

// takeOver closes the topics to producers, and changes only those that are still empty after that.
func (l *Link) takeOver(ctx context.Context, pairs []*pair, changes map[string]map[string]*string) error {
	marks := map[string]string{}
	for _, p := range pairs {
		invariant.Check(p.target.Vacant, "adopting topic %s, which is not vacant", p.remote)
		marks[p.remote] = l.adoptionMark()
	}
	if err := l.target.SetMarks(ctx, marks); err != nil {
		return err
	}
	sleep.For(ctx, pollInterval) // for writes that a leader has just accepted; a later one makes the logs diverge
	ends := l.target.Bounds(ctx, targets(pairs))
	empty, stale := map[string]map[string]*string{}, map[string]any{}
	for _, p := range pairs {
		why, err := p.occupation(ends)
		if err != nil {
			return err
		}
		p.target.Vacant, p.target.Occupied = false, why
		marks[p.remote] = ""
		if why == "" {
			empty[p.remote], marks[p.remote] = changes[p.remote], mark(l.Alias, p.source)
			stale[keyTopic+p.name], stale[keyForeign+p.remote] = nil, nil
			p.transfer = Transfer{}
		}
	}
	if err := l.store.commit(ctx, stale); err != nil {
		return err
	}
	for _, err := range l.target.AlterConfigs(ctx, kmsg.ConfigResourceTypeTopic, empty, false) {
		if err != nil {
			return err
		}
	}
	if err := l.target.SetMarks(ctx, marks); err != nil {
		return err
	}
	err := l.target.Describe(ctx, byTopicName(targets(pairs)))
	for _, p := range pairs {
		p.relation = p.relate(l.Alias, false)
	}
	return err
}

// reopenUnadopted opens the topics to producers whose adoption was interrupted and is no longer possible.
func (l *Link) reopenUnadopted(ctx context.Context, v *view) error {
	marks := map[string]string{}
	for name, t := range v.target.Topics {
		if !t.Vacant && t.Settings.Value(record.MirrorSource) == l.adoptionMark() {
			marks[name] = ""
		}
	}
	if len(marks) == 0 {
		return nil
	}
	return l.target.SetMarks(ctx, marks)
}
