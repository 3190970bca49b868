package link

import (
	"cmp"
	"context"
	"errors"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/record"
)

// partitionsPerRequest keeps a CreateTopics request well below the controller's limit.
const partitionsPerRequest = 2000

// draft is a topic to create. After a request, result has the settings that it has or would have.
type draft struct {
	name       string
	partitions int
	replicas   int16
	settings   map[string]*string
	result     settings
	err        error
}

// create creates or validates topics, and sets the result or error of each.
func (c *cluster) create(ctx context.Context, drafts []*draft, validateOnly bool) error {
	for len(drafts) > 0 {
		req, sent := kmsg.NewPtrCreateTopicsRequest(), map[string]*draft{}
		req.TimeoutMillis, req.ValidateOnly = int32(requestTimeout.Milliseconds()), validateOnly
		for n := 0; len(drafts) > 0 && len(sent) < resourcesPerRequest; drafts = drafts[1:] {
			d := drafts[0]
			n += d.partitions
			if n > partitionsPerRequest && len(sent) > 0 {
				break
			}
			t := kmsg.CreateTopicsRequestTopic{Topic: d.name, NumPartitions: int32(d.partitions)}
			t.ReplicationFactor = d.replicas
			for key, value := range d.settings {
				t.Configs = append(t.Configs, kmsg.CreateTopicsRequestTopicConfig{Name: key, Value: value})
			}
			req.Topics, sent[d.name] = append(req.Topics, t), d
		}
		resp, err := req.RequestWith(ctx, c)
		if err != nil {
			return c.wrap("creating topics", err)
		}
		for _, t := range resp.Topics {
			d := cmp.Or(sent[t.Topic], &draft{})
			d.result, d.err = nil, responseError(t.ErrorCode, t.ErrorMessage)
			if d.err == nil && t.ReplicationFactor > 0 { // from version 5
				d.replicas = t.ReplicationFactor
			}
			for _, s := range t.Configs {
				d.result = append(d.result, newSetting(s.Name, s.Value, kmsg.ConfigSource(s.Source)))
			}
		}
	}
	return nil
}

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
		if d := drafts[i]; d.err == nil {
			plan := l.planCopy(v, p, d.result, func(s setting) error { return l.refusal(ctx, s, d.name, false) })
			d.settings, d.result, stale[keyTopic+p.name] = plan.changes, nil, nil
			d.settings[record.MirrorSource] = new(mark(l.Alias, p.source))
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
	valid := slices.DeleteFunc(slices.Clone(drafts), func(d *draft) bool { return d.err != nil })
	if err := l.target.create(ctx, valid, !apply); err != nil {
		return nil, err
	}
	created := map[string]int{}
	for i, p := range pairs {
		switch d := drafts[i]; {
		case errors.Is(d.err, kerr.TopicAlreadyExists):
			out = append(out, p.item().with(Pending, "it was just created or deleted on the target"))
		case d.err != nil:
			if !transient(d.err) {
				p.relation = refused
			}
			out = append(out, p.item().orFailed(d.err))
		case apply:
			created[p.remote] = d.partitions
		default:
			out = append(out, p.item().with(Pending, notOnTarget))
			out = append(out, Items{p.replicasItem(int(d.replicas))}.In(Changed)...)
		}
	}
	if len(created) == 0 {
		return out, nil
	}
	topics, err := l.target.await(ctx, created)
	for _, p := range pairs {
		if t := topics[p.remote]; t != nil && err == nil {
			p.target, p.transfer, v.target.topics[p.remote] = t, Transfer{}, t
			p.relation = p.relate(l.Alias, false)
		}
	}
	return out, err
}

const notOnTarget = "not on the target"

// drafts validates the copies without settings, which yields the target's defaults and a replication factor.
func (l *Link) drafts(ctx context.Context, v *view, pairs []*pair) ([]*draft, error) {
	var all, smaller []*draft
	var names []string
	for _, p := range pairs {
		names = append(names, p.name)
		all = append(all, &draft{name: p.remote, partitions: len(p.source.leaders),
			replicas: cmp.Or(l.Replicas, int16(p.source.replicas))})
	}
	if err := l.target.create(ctx, all, true); err != nil {
		return nil, err
	}
	for _, d := range all {
		if l.Replicas == 0 && errors.Is(d.err, kerr.InvalidReplicationFactor) {
			d.replicas, smaller = int16(len(v.target.brokers)), append(smaller, d)
		}
	}
	if err := l.target.create(ctx, smaller, true); err != nil {
		return nil, err
	}
	source, err := l.source.metadata(ctx, names)
	if err != nil {
		return nil, err
	}
	for i, d := range all {
		if d.err == nil && len(d.result) == 0 {
			d.err = brokerError{kerr.TopicAuthorizationFailed, "DESCRIBE_CONFIGS is required"}
		}
		d.err = l.target.wrap("creating it", d.err)
		if t := source.topics[names[i]]; t != nil && t.denies(kmsg.ACLOperationRead) {
			d.err = errors.New("no READ permission on the source")
		}
	}
	return all, nil
}

// refusal returns the target's reason to reject a setting, or nil. It validates each value once, on the given topic.
func (l *Link) refusal(ctx context.Context, s setting, name string, exists bool) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	key, one := [2]string{s.key, s.value}, map[string]*string{s.key: &s.value}
	err, known := l.refusals[key]
	if known {
		return err
	}
	if exists {
		changes := map[string]map[string]*string{name: one}
		err = errors.Unwrap(l.target.alterConfigs(ctx, kmsg.ConfigResourceTypeTopic, changes, true)[name])
	} else {
		d := &draft{name: name, partitions: 1, replicas: 1, settings: one}
		if err = l.target.create(ctx, []*draft{d}, true); err == nil {
			err = d.err
		}
	}
	if err != nil && !errors.Is(err, kerr.InvalidConfig) && !errors.Is(err, kerr.UnsupportedVersion) {
		return nil // the change itself reports it
	}
	l.refusals[key] = err
	return err
}
