package link

import (
	"cmp"
	"context"
	"errors"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/connect/mirror/link/internal/clusterapi"
	"github.com/troupe-broker/troupe/actors/record"
)

// createTopics creates the missing copies, which then follow. It reports those that are still missing.
func (l *Link) createTopics(ctx context.Context, v *view, apply bool) (out Items, _ error) {
	pairs := slices.DeleteFunc(v.in(missing), func(p *pair) bool { return p.target != nil })
	if len(pairs) == 0 {
		return nil, nil
	}
	drafts, err := l.drafts(ctx, v, pairs)
	if err != nil {
		return nil, err
	}
	stale := map[string]any{}
	for i, p := range pairs {
		if d := drafts[i]; d.Err == nil {
			plan := l.planCopy(v, p, d.Result, func(s clusterapi.Setting) error {
				return l.refusal(ctx, s, d.Name, false)
			})
			d.Settings, d.Result, stale[keyTopic+p.name] = plan.changes, nil, nil
			d.Settings[record.MirrorSource] = new(mark(l.Alias, p.source))
			if !apply {
				out = append(out, plan.items(false, nil)...)
			}
		}
	}
	if apply {
		if err := l.store.commit(ctx, stale); err != nil {
			return nil, err
		}
	}
	valid := slices.DeleteFunc(slices.Clone(drafts), func(d *clusterapi.Draft) bool { return d.Err != nil })
	if err := l.target.Create(ctx, valid, !apply); err != nil {
		return nil, err
	}
	created := map[string]int{}
	for i, p := range pairs {
		switch d := drafts[i]; {
		case errors.Is(d.Err, kerr.TopicAlreadyExists):
			out = append(out, p.item().with(Pending, "it was just created or deleted on the target"))
		case d.Err != nil:
			if !clusterapi.Transient(d.Err) {
				p.relation = refused
			}
			out = append(out, p.item().orFailed(d.Err))
		case apply:
			created[p.remote] = d.Partitions
		default:
			out = append(out, p.item().with(Pending, notOnTarget))
			out = append(out, Items{p.replicasItem(int(d.Replicas))}.In(Changed)...)
		}
	}
	if len(created) == 0 {
		return out, nil
	}
	topics, err := l.target.Await(ctx, created)
	for _, p := range pairs {
		if t := topics[p.remote]; t != nil && err == nil {
			p.target, p.transfer, v.target.Topics[p.remote] = t, Transfer{}, t
			p.relation = p.relate(l.Alias, false)
		}
	}
	return out, err
}

const notOnTarget = "not on the target"

// drafts validates the copies without settings, which yields the target's defaults and a replication factor.
func (l *Link) drafts(ctx context.Context, v *view, pairs []*pair) ([]*clusterapi.Draft, error) {
	var all, smaller []*clusterapi.Draft
	var names []string
	for _, p := range pairs {
		names = append(names, p.name)
		all = append(all, &clusterapi.Draft{Name: p.remote, Partitions: len(p.source.Leaders),
			Replicas: cmp.Or(l.Replicas, int16(p.source.Replicas))})
	}
	if err := l.target.Create(ctx, all, true); err != nil {
		return nil, err
	}
	for _, d := range all {
		if l.Replicas == 0 && errors.Is(d.Err, kerr.InvalidReplicationFactor) {
			d.Replicas, smaller = int16(len(v.target.Brokers)), append(smaller, d)
		}
	}
	if err := l.target.Create(ctx, smaller, true); err != nil {
		return nil, err
	}
	source, err := l.source.Metadata(ctx, names)
	if err != nil {
		return nil, err
	}
	for i, d := range all {
		if d.Err == nil && len(d.Result) == 0 {
			d.Err = clusterapi.BrokerError{Code: kerr.TopicAuthorizationFailed, Message: "DESCRIBE_CONFIGS is required"}
		}
		d.Err = l.target.Wrap("creating it", d.Err)
		if t := source.Topics[names[i]]; t != nil && t.Denies(kmsg.ACLOperationRead) {
			d.Err = errors.New("no READ permission on the source")
		}
	}
	return all, nil
}

// refusal returns the target's reason to reject a setting, or nil. It validates each value once, on the given topic.
func (l *Link) refusal(ctx context.Context, s clusterapi.Setting, name string, exists bool) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	key, one := [2]string{s.Key, s.Value}, map[string]*string{s.Key: &s.Value}
	err, known := l.refusals[key]
	if known {
		return err
	}
	if exists {
		changes := map[string]map[string]*string{name: one}
		err = errors.Unwrap(l.target.AlterConfigs(ctx, kmsg.ConfigResourceTypeTopic, changes, true)[name])
	} else {
		d := &clusterapi.Draft{Name: name, Partitions: 1, Replicas: 1, Settings: one}
		if err = l.target.Create(ctx, []*clusterapi.Draft{d}, true); err == nil {
			err = d.Err
		}
	}
	if err != nil && !errors.Is(err, kerr.InvalidConfig) && !errors.Is(err, kerr.UnsupportedVersion) {
		return nil // the change itself reports it
	}
	l.refusals[key] = err
	return err
}
