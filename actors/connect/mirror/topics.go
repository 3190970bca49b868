package mirror

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/record"
)

// copied are the topics of the source that are copied, with their numbers of partitions.
func (f *flow) copied(ctx context.Context, source cluster) (map[string]int, error) {
	all, err := partitionsOf(ctx, source)
	if err != nil {
		return nil, f.away(atSource, "listing topics", err)
	}
	maps.DeleteFunc(all, func(topic string, _ int) bool { return !f.takes(topic) })
	return all, nil
}

func partitionsOf(ctx context.Context, adm cluster) (map[string]int, error) {
	topics, err := adm.ListTopics(ctx)
	out := map[string]int{}
	for name, t := range topics {
		if t.Err == nil {
			out[name] = len(t.Partitions)
		}
	}
	return out, err
}

// provide makes at the target what it lacks of these topics.
func (f *flow) provide(ctx context.Context, p pair, topics map[string]int) error {
	there, err := partitionsOf(ctx, p.target)
	if err != nil {
		return f.away(atTarget, "listing topics", err)
	}
	c := f.compare(topics, there)
	if len(c.create) > 0 {
		if err := f.create(ctx, p, c.create, topics); err != nil {
			return err
		}
	}
	for _, remote := range slices.Sorted(maps.Keys(c.grow)) {
		grown, err := p.target.UpdatePartitions(ctx, c.grow[remote], remote)
		if err = errors.Join(err, grown.Error()); err != nil && !errors.Is(err, kerr.InvalidPartitions) { // another worker was faster
			return f.away(atTarget, fmt.Sprintf("expanding topic %s to %d partitions", remote, c.grow[remote]), err)
		}
	}
	return nil
}

func (f *flow) create(ctx context.Context, p pair, names map[string]string, partitions map[string]int) error {
	settings, err := describe(ctx, p.source, slices.Collect(maps.Values(names)))
	if err != nil {
		return f.away(atSource, "describing topic configs", err)
	}
	ids, err := p.source.ListTopics(ctx, slices.Collect(maps.Values(names))...)
	if err != nil {
		return f.away(atSource, "listing topics", err)
	}
	req := kmsg.NewPtrCreateTopicsRequest()
	req.TimeoutMillis = int32(adminTimeout.Milliseconds())
	for _, remote := range slices.Sorted(maps.Keys(names)) {
		t := kmsg.NewCreateTopicsRequestTopic()
		t.Topic, t.NumPartitions, t.ReplicationFactor = remote, int32(partitions[names[remote]]), int16(f.config.Int("replication.factor"))
		for name, value := range f.settingsOf(settings[names[remote]]) {
			if value != nil {
				t.Configs = append(t.Configs, kmsg.CreateTopicsRequestTopicConfig{Name: name, Value: value})
			}
		}
		if f.keeps() {
			origin := f.origin(names[remote], ids[names[remote]].ID)
			t.Configs = append(t.Configs, kmsg.CreateTopicsRequestTopicConfig{Name: record.MirrorSource, Value: &origin})
		}
		req.Topics = append(req.Topics, t)
	}
	resp, err := req.RequestWith(ctx, p.target.raw)
	if err != nil {
		return f.away(atTarget, "creating topics", err)
	}
	for _, t := range resp.Topics {
		err := kerr.ErrorForCode(t.ErrorCode)
		switch {
		case errors.Is(err, kerr.InvalidReplicationFactor):
			return fmt.Errorf("cluster %s has too few brokers for replication.factor=%d: set it to the number of brokers, or to -1 for the broker default (%w)", f.target, f.config.Int("replication.factor"), err)
		case err != nil && !errors.Is(err, kerr.TopicAlreadyExists):
			return f.away(atTarget, "creating topic "+t.Topic, errors.Join(err, errors.New(value(t.ErrorMessage))))
		}
	}
	return nil
}

func value(text *string) string {
	if text == nil {
		return "no reason given"
	}
	return *text
}

func describe(ctx context.Context, adm cluster, topics []string) (map[string][]kadm.Config, error) {
	if len(topics) == 0 {
		return nil, nil
	}
	described, err := adm.DescribeTopicConfigs(ctx, topics...)
	out := map[string][]kadm.Config{}
	for _, d := range described {
		if d.Err == nil {
			out[d.Name] = d.Configs
		} else if err == nil && !errors.Is(d.Err, kerr.UnknownTopicOrPartition) { // who was deleted a moment ago has none
			err = fmt.Errorf("topic %s: %w", d.Name, d.Err)
		}
	}
	return out, err
}

// syncSettings gives copies the settings that their topics have now.
func (f *flow) syncSettings(ctx context.Context, p pair, topics map[string]int) error {
	remote := map[string]string{}
	for topic := range topics {
		remote[f.policy.Remote(f.source, topic)] = topic
	}
	want, err := describe(ctx, p.source, slices.Collect(maps.Values(remote)))
	if err != nil {
		return f.away(atSource, "describing topic configs", err)
	}
	has, err := describe(ctx, p.target, slices.Collect(maps.Keys(remote)))
	if err != nil {
		return f.away(atTarget, "describing topic configs", err)
	}
	req := kmsg.NewPtrIncrementalAlterConfigsRequest()
	for _, topic := range slices.Sorted(maps.Keys(has)) {
		if changes := amend(f.settingsOf(want[remote[topic]]), has[topic]); len(changes) > 0 {
			req.Resources = append(req.Resources, kmsg.IncrementalAlterConfigsRequestResource{ResourceType: kmsg.ConfigResourceTypeTopic, ResourceName: topic, Configs: changes})
		}
	}
	if len(req.Resources) == 0 {
		return nil
	}
	return f.alter(ctx, p.target, req, "rejected topic configs", "exclude them with config.properties.exclude")
}

// alter changes settings of topics at the target. what and next are for refused.
func (f *flow) alter(ctx context.Context, target cluster, req *kmsg.IncrementalAlterConfigsRequest, what, next string) error {
	resp, err := req.RequestWith(ctx, target.raw)
	if err != nil {
		return f.away(atTarget, "altering topic configs", err)
	}
	var refused []string
	for _, r := range resp.Resources {
		if err := kerr.ErrorForCode(r.ErrorCode); err != nil {
			refused = append(refused, fmt.Sprintf("%s: %v (%s)", r.ResourceName, err, value(r.ErrorMessage)))
		}
	}
	return f.refused(what, next, refused)
}

// syncRights lets those who may read topics read their copies.
func (f *flow) syncRights(ctx context.Context, p pair) error {
	ask := kmsg.NewPtrDescribeACLsRequest()
	ask.ResourceType, ask.ResourcePatternType = kmsg.ACLResourceTypeTopic, kmsg.ACLResourcePatternTypeAny
	ask.Operation, ask.PermissionType = kmsg.ACLOperationAny, kmsg.ACLPermissionTypeAny
	has, err := ask.RequestWith(ctx, p.source.raw)
	if err == nil {
		err = kerr.ErrorForCode(has.ErrorCode)
	}
	if errors.Is(err, kerr.SecurityDisabled) { // who has no rights to give has none to copy
		return nil
	}
	if err != nil {
		return f.away(atSource, "describing topic ACLs", err)
	}
	give := kmsg.NewPtrCreateACLsRequest()
	if give.Creations = f.allowed(has.Resources); len(give.Creations) == 0 {
		return nil
	}
	given, err := give.RequestWith(ctx, p.target.raw)
	if err != nil {
		return f.away(atTarget, "creating topic ACLs", err)
	}
	var refused []string
	for i, r := range given.Results {
		if err := kerr.ErrorForCode(r.ErrorCode); err != nil && !errors.Is(err, kerr.SecurityDisabled) {
			refused = append(refused, fmt.Sprintf("%s for %s: %v", give.Creations[i].ResourceName, give.Creations[i].Principal, err))
		}
	}
	return f.refused("rejected topic ACLs", "skip them with sync.topic.acls.enabled=false", refused)
}

func (f *flow) refused(what, next string, which []string) error {
	if len(which) == 0 {
		return nil
	}
	return fmt.Errorf("cluster %s %s: %s; %s", f.target, what, strings.Join(which, ", "), next)
}
