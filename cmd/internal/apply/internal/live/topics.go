package live

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/configrules"
	"github.com/troupe-broker/troupe/cluster/config"
	"github.com/troupe-broker/troupe/cmd/internal/apply/internal/manifest"
	"github.com/troupe-broker/troupe/cmd/internal/apply/internal/plan"
	"github.com/troupe-broker/troupe/transport/admin"
)

func topicID(name string) manifest.ID { return manifest.ID{Kind: manifest.KindTopic, Name: name} }

func (c *Cluster) readTopics(ctx context.Context, q Query, s *plan.State) error {
	s.Topics = map[string]plan.Topic{}
	listed, err := request[*kmsg.MetadataResponse](ctx, c, kmsg.NewPtrMetadataRequest())
	if err != nil {
		return err
	}
	if err := c.addTopics(ctx, listed.Topics, s); err != nil {
		return err
	}
	if err := c.checkAbsent(ctx, q, s); err != nil {
		return err
	}
	var ids []manifest.ID
	for _, name := range slices.Sorted(maps.Keys(s.Topics)) {
		if q.Want.Declares(topicID(name)) || q.All[manifest.KindTopic] && q.InScope(name) && !s.Topics[name].Internal {
			ids = append(ids, topicID(name))
		}
	}
	var errs []error
	for batch := range slices.Chunk(ids, batchMax) {
		described, err := c.describe(ctx, batch)
		if err != nil {
			return err
		}
		for i, r := range described {
			id, t := batch[i], s.Topics[r.ResourceName]
			switch err := brokerError(r.ErrorCode, r.ErrorMessage); {
			case err == nil:
				t.Config = ownSettings(manifest.KindTopic, r)
				t.Inherited = admin.ValuesWithout(r, kmsg.ConfigSourceDynamicTopicConfig)
				s.Topics[id.Name] = t
			case errors.Is(err, kerr.UnknownTopicOrPartition): // deleted, or not yet known to this broker
				delete(s.Topics, id.Name)
			case q.Want.Declares(id) || !denied(err):
				errs = append(errs, about(q.Want.Declared[id], "cannot read the settings of topic "+id.Name, err))
			}
		}
	}
	return errors.Join(append(errs, c.addBrokerDefaults(ctx, q, s))...)
}

// addBrokerDefaults reads a broker's settings if a topic is about to lose one that they explain. Kafka does not list
// the default of retention.ms with the topic if the brokers have it in hours, as they do by default.
func (c *Cluster) addBrokerDefaults(ctx context.Context, q Query, s *plan.State) error {
	var lacking []configrules.Values
	for _, t := range q.Want.Topics {
		now := s.Topics[t.Name]
		for key := range now.Config {
			_, declared := t.Config[key]
			_, known := now.Inherited[key]
			if !declared && (key == config.RemoteEnable || !known && configrules.Topic(key).Default != "") {
				lacking = append(lacking, now.Inherited)
				break
			}
		}
	}
	if len(lacking) == 0 {
		return nil
	}
	defaults, err := c.brokerValues(ctx)
	if err != nil {
		return err
	}
	s.TiersNewTopics = s.Level > 0 && !strings.EqualFold(defaults[config.RemoteNewTopics], "false")
	for _, k := range config.TopicKeys() {
		value, exists := defaults[configrules.Topic(k.Name).Default]
		for _, inherited := range lacking {
			if _, known := inherited[k.Name]; exists && !known {
				inherited[k.Name] = value
			}
		}
	}
	return nil
}

func (c *Cluster) addTopics(ctx context.Context, topics []kmsg.MetadataResponseTopic, s *plan.State) error {
	moves, err := c.reassignments(ctx, topics)
	if err != nil {
		return err
	}
	for _, t := range topics {
		if err := kerr.ErrorForCode(t.ErrorCode); err != nil && len(t.Partitions) == 0 {
			continue
		}
		topic := plan.Topic{Internal: t.IsInternal, Partitions: len(t.Partitions)}
		for i, p := range t.Partitions {
			move, moving := moves[admin.TopicPartition{Topic: *t.Topic, Partition: p.Partition}]
			factor := len(p.Replicas) - move.removing
			topic.Moving = topic.Moving || moving
			if move.adding != move.removing {
				topic.Before = len(p.Replicas) - move.adding
			}
			if i == 0 {
				topic.Replication = factor
			} else if factor != topic.Replication {
				topic.Replication = 0
			}
		}
		s.Topics[*t.Topic] = topic
	}
	return nil
}

// reassignment counts the replicas that a partition gains and loses. Until it ends, the metadata lists both.
type reassignment struct{ adding, removing int }

func (c *Cluster) reassignments(ctx context.Context, topics []kmsg.MetadataResponseTopic,
) (map[admin.TopicPartition]reassignment, error) {
	lags := func(p kmsg.MetadataResponseTopicPartition) bool { return len(p.ISR) < len(p.Replicas) }
	moves := func(t kmsg.MetadataResponseTopic) bool { return slices.ContainsFunc(t.Partitions, lags) }
	if !slices.ContainsFunc(topics, moves) {
		return nil, nil
	}
	req := kmsg.NewPtrListPartitionReassignmentsRequest()
	resp, err := request[*kmsg.ListPartitionReassignmentsResponse](ctx, c, req)
	if err != nil {
		return nil, err
	}
	// A caller that may not list them gets none. It may not start any either, which validation reports.
	out := map[admin.TopicPartition]reassignment{}
	for _, t := range resp.Topics {
		for _, p := range t.Partitions {
			at := admin.TopicPartition{Topic: t.Topic, Partition: p.Partition}
			out[at] = reassignment{len(p.AddingReplicas), len(p.RemovingReplicas)}
		}
	}
	return out, nil
}

// checkAbsent requests the declared topics that the list lacks by name, since it omits those that are hidden.
func (c *Cluster) checkAbsent(ctx context.Context, q Query, s *plan.State) error {
	req := kmsg.NewPtrMetadataRequest()
	places := map[string]manifest.Pos{}
	for _, t := range q.Want.Topics {
		if _, listed := s.Topics[t.Name]; !listed {
			req.Topics, places[t.Name] = append(req.Topics, kmsg.MetadataRequestTopic{Topic: &t.Name}), t.At
		}
	}
	if len(req.Topics) == 0 {
		return nil
	}
	resp, err := request[*kmsg.MetadataResponse](ctx, c, req)
	if err != nil {
		return err
	}
	slices.SortFunc(resp.Topics, func(a, b kmsg.MetadataResponseTopic) int { return cmp.Compare(*a.Topic, *b.Topic) })
	var errs []error
	for _, t := range resp.Topics {
		if err := kerr.ErrorForCode(t.ErrorCode); err != nil && !errors.Is(err, kerr.UnknownTopicOrPartition) {
			errs = append(errs, about(places[*t.Topic], "cannot tell whether topic "+*t.Topic+" exists", err))
		}
	}
	return errors.Join(append(errs, c.addTopics(ctx, resp.Topics, s))...)
}

func (c *Cluster) timeoutMillis() int32 { return int32(c.Kafka.Config().Timeout.Milliseconds()) }

func (c *Cluster) createTopics(ctx context.Context, changes []plan.Change, dry bool) []error {
	req := kmsg.NewPtrCreateTopicsRequest()
	req.ValidateOnly, req.TimeoutMillis = dry, c.timeoutMillis()
	for _, change := range changes {
		op := change.Op.(plan.CreateTopic)
		t := kmsg.CreateTopicsRequestTopic{
			Topic: op.Name, NumPartitions: int32(cmp.Or(op.Partitions, -1)),
			ReplicationFactor: int16(cmp.Or(op.Replication, -1)),
		}
		for _, key := range slices.Sorted(maps.Keys(op.Config)) {
			t.Configs = append(t.Configs,
				kmsg.CreateTopicsRequestTopicConfig{Name: key, Value: new(op.Config[key].Text)})
		}
		req.Topics = append(req.Topics, t)
	}
	resp, err := request[*kmsg.CreateTopicsResponse](ctx, c, req)
	if err != nil {
		return all(changes, err)
	}
	results := map[string]error{}
	for _, t := range resp.Topics {
		results[t.Topic] = brokerError(t.ErrorCode, t.ErrorMessage)
		if t.ErrorCode == kerr.TopicAlreadyExists.Code {
			results[t.Topic] = errors.New("it exists, but the broker did not list it yet; apply again")
		}
	}
	errs := byName(changes, results)
	for i, change := range changes {
		errs[i] = atSetting(change, change.Op.(plan.CreateTopic).Config, errs[i])
	}
	return errs
}

func (c *Cluster) addPartitions(ctx context.Context, changes []plan.Change, dry bool) []error {
	req := kmsg.NewPtrCreatePartitionsRequest()
	req.ValidateOnly, req.TimeoutMillis = dry, c.timeoutMillis()
	for _, change := range changes {
		total := int32(change.Op.(plan.AddPartitions).Total)
		req.Topics = append(req.Topics, kmsg.CreatePartitionsRequestTopic{Topic: change.Name, Count: total})
	}
	resp, err := request[*kmsg.CreatePartitionsResponse](ctx, c, req)
	if err != nil {
		return all(changes, err)
	}
	results := map[string]error{}
	for _, t := range resp.Topics {
		results[t.Topic] = brokerError(t.ErrorCode, t.ErrorMessage)
	}
	return byName(changes, results)
}

func (c *Cluster) deleteTopics(ctx context.Context, changes []plan.Change, dry bool) []error {
	if dry {
		return all(changes, nil)
	}
	req := kmsg.NewPtrDeleteTopicsRequest()
	req.TimeoutMillis = c.timeoutMillis()
	for _, change := range changes {
		req.TopicNames = append(req.TopicNames, change.Name)
		req.Topics = append(req.Topics, kmsg.DeleteTopicsRequestTopic{Topic: &change.Name})
	}
	resp, err := request[*kmsg.DeleteTopicsResponse](ctx, c, req)
	if err != nil {
		return all(changes, err)
	}
	results := map[string]error{}
	for _, t := range resp.Topics {
		name := *cmp.Or(t.Topic, new(string))
		results[name] = brokerError(t.ErrorCode, t.ErrorMessage)
		if t.ErrorCode == kerr.UnknownTopicOrPartition.Code {
			results[name] = nil
		}
	}
	return byName(changes, results)
}

// replicate reassigns topics that get the same replication factor, and waits for the moves.
func (c *Cluster) replicate(ctx context.Context, changes []plan.Change, dry bool) []error {
	if err := c.mayAlterCluster(); err != nil {
		return all(changes, err)
	}
	var topics []string
	for _, change := range changes {
		topics = append(topics, change.Name)
	}
	factor := changes[0].Op.(plan.Replicate).Factor
	moves, err := c.Kafka.PlanReassign(ctx, topics, admin.ReassignOptions{Replication: factor})
	if err != nil || dry {
		return all(changes, err)
	}
	limits := admin.MoveLimits{AtOnce: admin.MovesAtOnce, Throttle: c.Throttle}
	moves, err = c.Kafka.ReassignResumably(ctx, moves, limits)
	errs := all(changes, nil)
	for _, m := range moves {
		if m.State != admin.MoveDone {
			errs[slices.Index(topics, m.Topic)] = cmp.Or(err, errors.New("the reassignment is "+m.State))
		}
	}
	return errs
}
