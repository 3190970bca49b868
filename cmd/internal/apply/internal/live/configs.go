package live

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/configrules"
	"github.com/troupe-broker/troupe/actors/connect"
	"github.com/troupe-broker/troupe/cluster/config"
	"github.com/troupe-broker/troupe/cmd/internal/apply/internal/manifest"
	"github.com/troupe-broker/troupe/cmd/internal/apply/internal/plan"
	"github.com/troupe-broker/troupe/transport/admin"
	"github.com/troupe-broker/troupe/transport/admin/display"
	"github.com/troupe-broker/troupe/transport/admin/problem"
)

// batchMax is the most resources in one request.
const batchMax = 250

// configKinds says how the API names each kind, and the source of the settings that are its own.
var configKinds = map[manifest.Kind]struct {
	resource kmsg.ConfigResourceType
	own      kmsg.ConfigSource
	keys     func() []config.Key
}{
	manifest.KindTopic:  {kmsg.ConfigResourceTypeTopic, kmsg.ConfigSourceDynamicTopicConfig, config.TopicKeys},
	manifest.KindGroup:  {kmsg.ConfigResourceTypeGroupConfig, kmsg.ConfigSourceGroupConfig, config.GroupKeys},
	manifest.KindBroker: {kmsg.ConfigResourceTypeBroker, kmsg.ConfigSourceDynamicBrokerConfig, config.BrokerKeys},
	manifest.KindCluster: {
		kmsg.ConfigResourceTypeBroker, kmsg.ConfigSourceDynamicDefaultBrokerConfig, config.BrokerKeys,
	},
}

// describe returns the settings of resources of one kind, in their order.
func (c *Cluster) describe(ctx context.Context, ids []manifest.ID) ([]kmsg.DescribeConfigsResponseResource, error) {
	var kind kmsg.ConfigResourceType
	var names []string
	for _, id := range ids {
		kind = configKinds[id.Kind].resource
		names = append(names, id.Name)
	}
	ctx, cancel := c.Kafka.WithTimeout(ctx)
	defer cancel()
	described, err := c.Kafka.DescribeResources(ctx, kind, names...)
	if err != nil {
		return nil, c.Kafka.Explain(err)
	}
	return described, nil
}

// ownSettings returns the settings that are set on the resource itself.
func ownSettings(kind manifest.Kind, r kmsg.DescribeConfigsResponseResource) plan.Config {
	out := plan.Config{}
	for _, e := range r.Configs {
		switch {
		case e.Source != configKinds[kind].own:
		case e.IsSensitive:
			out[e.Name] = plan.Setting{Value: connect.Hidden, Secret: true}
		case e.Value == nil:
		case storedAs(e):
			out[e.Name] = plan.Setting{Value: *e.Value, Type: config.Type(e.ConfigType)}
		}
	}
	return out
}

// storedAs is false for log.retention.hours if only its synonym log.retention.ms is set: Kafka gives it that source.
func storedAs(e kmsg.DescribeConfigsResponseResourceConfig) bool {
	return len(e.ConfigSynonyms) == 0 ||
		slices.ContainsFunc(e.ConfigSynonyms, func(s kmsg.DescribeConfigsResponseResourceConfigConfigSynonym) bool {
			return s.Name == e.Name && s.Source == e.Source
		})
}

func (c *Cluster) readSettings(ctx context.Context, q Query, s *plan.State) error {
	var ids []manifest.ID
	for _, declared := range q.Want.Settings {
		if id, _ := strconv.Atoi(declared.Name); declared.Kind == manifest.KindBroker &&
			!slices.Contains(c.brokers, int32(id)) {
			running := display.List(c.brokers)
			return located{declared.At.Errorf("broker %d is not running; the brokers are %s", id, running)}
		}
		ids = append(ids, declared.ID)
	}
	if q.All[manifest.KindCluster] {
		ids = append(ids, manifest.ID{Kind: manifest.KindCluster})
	}
	if q.All[manifest.KindBroker] {
		for _, id := range c.brokers {
			ids = append(ids, manifest.ID{Kind: manifest.KindBroker, Name: display.Decimal(id)})
		}
	}
	if q.All[manifest.KindGroup] {
		groups, err := c.configuredGroups(ctx, q)
		if err != nil {
			return err
		}
		ids = append(ids, groups...)
	}
	for _, kind := range []manifest.Kind{manifest.KindCluster, manifest.KindBroker, manifest.KindGroup} {
		ofKind := slices.DeleteFunc(slices.Clone(ids), func(id manifest.ID) bool { return id.Kind != kind })
		for batch := range slices.Chunk(ofKind, batchMax) {
			described, err := c.describe(ctx, batch)
			if err != nil {
				return err
			}
			for i, r := range described {
				if err := brokerError(r.ErrorCode, r.ErrorMessage); err != nil {
					return about(q.Want.Declared[batch[i]], batch[i], err)
				}
				s.Settings[batch[i]] = ownSettings(kind, r)
				s.Inherited[batch[i]] = admin.ValuesWithout(r, configKinds[kind].own)
			}
		}
	}
	var err error
	if id := (manifest.ID{Kind: manifest.KindCluster}); q.Want.Declares(id) { // its description has only its own values
		s.Inherited[id], err = c.brokerValues(ctx,
			kmsg.ConfigSourceDynamicBrokerConfig, kmsg.ConfigSourceDynamicDefaultBrokerConfig)
	}
	return err
}

// brokerValues returns the settings of one broker without those from some sources; none if they may not be read.
func (c *Cluster) brokerValues(ctx context.Context, without ...kmsg.ConfigSource) (configrules.Values, error) {
	if len(c.brokers) == 0 {
		return nil, nil
	}
	described, err := c.describe(ctx, []manifest.ID{c.anyBroker()})
	if err != nil {
		return nil, err
	}
	return admin.ValuesWithout(described[0], without...), nil
}

// configuredGroups returns the undeclared groups in scope that may have settings.
func (c *Cluster) configuredGroups(ctx context.Context, q Query) (ids []manifest.ID, _ error) {
	ctx, cancel := c.Kafka.WithTimeout(ctx)
	defer cancel()
	names, err := c.Kafka.ListResources(ctx, kmsg.ConfigResourceTypeGroupConfig)
	if errors.Is(err, errors.ErrUnsupported) {
		c.Warn("the brokers cannot list the groups that have settings; that needs Kafka 4.1")
		return nil, nil
	} else if err != nil {
		return nil, c.Kafka.Explain(err)
	}
	for _, name := range names {
		if id := (manifest.ID{Kind: manifest.KindGroup, Name: name}); q.InScope(name) && !q.Want.Declares(id) {
			ids = append(ids, id)
		}
	}
	return ids, nil
}

func (c *Cluster) alterConfigs(ctx context.Context, changes []plan.Change, dry bool) []error {
	var resources []admin.ResourceChange
	for _, change := range changes {
		op := change.Op.(plan.AlterConfig)
		r := admin.ResourceChange{Kind: configKinds[change.Kind].resource, Name: change.Name}
		for _, key := range slices.Sorted(maps.Keys(op.Set)) {
			r.Configs = append(r.Configs, kadm.AlterConfig{Op: kadm.SetConfig, Name: key, Value: new(op.Set[key].Text)})
		}
		for _, key := range op.Unset {
			r.Configs = append(r.Configs, kadm.AlterConfig{Op: kadm.DeleteConfig, Name: key})
		}
		resources = append(resources, r)
	}
	ctx, cancel := c.Kafka.WithTimeout(ctx)
	defer cancel()
	altered, err := c.Kafka.AlterResources(ctx, resources, dry)
	if err != nil {
		return all(changes, c.Kafka.Explain(err))
	}
	results := map[string]error{}
	for _, r := range altered {
		results[r.Name] = withMessage(r.Err, r.ErrMessage)
	}
	errs := byName(changes, results)
	for i, change := range changes {
		errs[i] = atSetting(change, change.Op.(plan.AlterConfig).Set, errs[i])
	}
	return errs
}

// atSetting moves an error to the line of the setting that it names, and suggests a key for an unknown one.
func atSetting(change plan.Change, set manifest.Config, err error) error {
	if !errors.Is(err, kerr.InvalidConfig) && !errors.Is(err, kerr.InvalidRequest) {
		return err
	}
	named := ""
	for _, key := range slices.Sorted(maps.Keys(set)) {
		if strings.Contains(err.Error(), key) && len(key) > len(named) {
			named = key
		}
	}
	p := *problem.Explain(err)
	var known []string
	for _, key := range configKinds[change.Kind].keys() {
		known = append(known, key.Name)
	}
	if near := display.Nearest(named, known); near != "" && !slices.Contains(known, named) {
		p.Next = fmt.Sprintf("did you mean %q?", near)
	}
	p.Kind = problem.Invalid
	return about(cmp.Or(set[named].At, change.At), change.ID, &p)
}
