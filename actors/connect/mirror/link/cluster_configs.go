package link

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"unique"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/record"
)

// setting is an effective value and where it comes from.
type setting struct {
	key, value string
	origin     kmsg.ConfigSource
}

func (s setting) explicit() bool {
	return s.origin == kmsg.ConfigSourceDynamicTopicConfig || s.origin == kmsg.ConfigSourceGroupConfig
}

// settings is a slice because a map for each of 10,000 topics costs several times the memory.
type settings []setting

func (all settings) find(key string) (setting, bool) {
	if i := slices.IndexFunc(all, func(s setting) bool { return s.key == key }); i >= 0 {
		return all[i], true
	}
	return setting{}, false
}

func (all settings) value(key string) string {
	s, _ := all.find(key)
	return s.value
}

func newSetting(key string, value *string, origin kmsg.ConfigSource) setting {
	return setting{unique.Make(key).Value(), text(value), origin}
}

// describeConfigs passes the settings of each resource to each: those in keys, or all if keys is nil.
func describeConfigs(ctx context.Context, broker kmsg.Requestor, kind kmsg.ConfigResourceType, names, keys []string,
	each func(name string, all settings, err error),
) error {
	for chunk := range slices.Chunk(names, resourcesPerRequest) {
		req := kmsg.NewPtrDescribeConfigsRequest()
		for _, name := range chunk {
			req.Resources = append(req.Resources,
				kmsg.DescribeConfigsRequestResource{ResourceType: kind, ResourceName: name, ConfigNames: keys})
		}
		resp, err := req.RequestWith(ctx, broker)
		if err != nil {
			return err
		}
		for _, r := range resp.Resources {
			all := make(settings, 0, len(r.Configs))
			for _, c := range r.Configs {
				if resp.Version == 0 && c.IsDefault { // that version has no source
					c.Source = kmsg.ConfigSourceDefaultConfig
				}
				if !c.IsSensitive {
					all = append(all, newSetting(c.Name, c.Value, c.Source))
				}
			}
			each(r.ResourceName, all, responseError(r.ErrorCode, r.ErrorMessage))
		}
	}
	return nil
}

// describe fills in the settings of topics, or their errors.
func (c *cluster) describe(ctx context.Context, topics map[string]*topic, keys ...string) error {
	return c.wrap("describing topic settings", describeConfigs(ctx, c, kmsg.ConfigResourceTypeTopic,
		sortedKeys(topics), keys, func(name string, all settings, err error) {
			if t := topics[name]; t != nil {
				t.settings, t.err = all, cmp.Or(t.err, c.wrap("describing its settings (DESCRIBE_CONFIGS)", err))
			}
		}))
}

// alterConfigs changes the settings of resources; a nil value removes one. It returns the error of each resource.
func (c *cluster) alterConfigs(ctx context.Context, kind kmsg.ConfigResourceType,
	changes map[string]map[string]*string, validateOnly bool,
) map[string]error {
	out := map[string]error{}
	for chunk := range slices.Chunk(sortedKeys(changes), resourcesPerRequest) {
		req := kmsg.NewPtrIncrementalAlterConfigsRequest()
		req.ValidateOnly = validateOnly
		for _, name := range chunk {
			r := kmsg.IncrementalAlterConfigsRequestResource{ResourceType: kind, ResourceName: name}
			for key, value := range changes[name] {
				change := kmsg.IncrementalAlterConfigsRequestResourceConfig{Name: key, Value: value}
				if value == nil {
					change.Op = kmsg.IncrementalAlterConfigOpDelete
				}
				r.Configs = append(r.Configs, change)
			}
			req.Resources = append(req.Resources, r)
		}
		resp, err := req.RequestWith(ctx, c)
		if err != nil {
			for _, name := range chunk {
				out[name] = c.wrap("changing settings", err)
			}
			continue
		}
		for _, r := range resp.Resources {
			out[r.ResourceName] = c.wrap("changing settings of "+r.ResourceName,
				responseError(r.ErrorCode, r.ErrorMessage))
		}
	}
	return out
}

// setMarks sets mirror.source of topics, or removes it where the mark is "". It waits until every broker has the
// change, because a leader that lags still accepts or rejects producers by the old value.
func (c *cluster) setMarks(ctx context.Context, marks map[string]string) error {
	changes := map[string]map[string]*string{}
	for name, mark := range marks {
		changes[name] = map[string]*string{record.MirrorSource: orNil(mark)}
	}
	for _, err := range c.alterConfigs(ctx, kmsg.ConfigResourceTypeTopic, changes, false) {
		if err != nil {
			return err
		}
	}
	return c.wrap("waiting for all brokers", retry(ctx, func() error {
		m, err := c.metadata(ctx, []string{})
		if err != nil {
			return err
		}
		return errors.Join(parallel(m.brokers, func(broker int32) (stale error) {
			err := describeConfigs(ctx, c.Broker(int(broker)), kmsg.ConfigResourceTypeTopic, sortedKeys(marks),
				[]string{record.MirrorSource}, func(name string, all settings, err error) {
					if err != nil || all.value(record.MirrorSource) != marks[name] {
						stale = cmp.Or(err, error(kerr.RequestTimedOut))
					}
				})
			return cmp.Or(err, stale)
		})...)
	}))
}

func orNil(s string) *string {
	if s == "" {
		return nil
	}
	return &s
}
