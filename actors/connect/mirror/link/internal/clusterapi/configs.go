package clusterapi

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"unique"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/configrules"
	"github.com/troupe-broker/troupe/actors/connect/mirror/link/internal/collect"
	"github.com/troupe-broker/troupe/actors/record"
)

// RemoteEnable is the topic setting that turns tiered storage on.
const RemoteEnable = "remote.storage.enable"

// Setting is an effective value and where it comes from.
type Setting struct {
	Key, Value string
	Origin     kmsg.ConfigSource
}

func (s Setting) Explicit() bool {
	return s.Origin == kmsg.ConfigSourceDynamicTopicConfig || s.Origin == kmsg.ConfigSourceGroupConfig
}

// Settings is a slice because a map for each of 10,000 topics costs several times the memory.
type Settings []Setting

func (all Settings) Find(key string) (Setting, bool) {
	if i := slices.IndexFunc(all, func(s Setting) bool { return s.Key == key }); i >= 0 {
		return all[i], true
	}
	return Setting{}, false
}

func (all Settings) Value(key string) string {
	s, _ := all.Find(key)
	return s.Value
}

func newSetting(key string, value *string, origin kmsg.ConfigSource) Setting {
	return Setting{unique.Make(key).Value(), Text(value), origin}
}

// DescribeConfigs passes the settings of each resource to each: those in keys, or all if keys is nil.
func DescribeConfigs(ctx context.Context, broker kmsg.Requestor, kind kmsg.ConfigResourceType, names, keys []string,
	each func(name string, all Settings, err error),
) error {
	for chunk := range slices.Chunk(names, ResourcesPerRequest) {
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
			all := make(Settings, 0, len(r.Configs))
			for _, c := range r.Configs {
				if resp.Version == 0 && c.IsDefault { // that version has no source
					c.Source = kmsg.ConfigSourceDefaultConfig
				}
				if !c.IsSensitive {
					all = append(all, newSetting(c.Name, c.Value, c.Source))
				}
			}
			each(r.ResourceName, all, ResponseError(r.ErrorCode, r.ErrorMessage))
		}
	}
	return nil
}

// Describe fills in the settings of topics, or their errors.
func (c *Cluster) Describe(ctx context.Context, topics map[string]*Topic, keys ...string) error {
	return c.Wrap("describing topic settings", DescribeConfigs(ctx, c, kmsg.ConfigResourceTypeTopic,
		collect.SortedKeys(topics), keys, func(name string, all Settings, err error) {
			if t := topics[name]; t != nil {
				t.Settings, t.Err = all, cmp.Or(t.Err, c.Wrap("describing its settings (DESCRIBE_CONFIGS)", err))
			}
		}))
}

// AlterConfigs changes the settings of resources; a nil value removes one. It returns the error of each resource.
func (c *Cluster) AlterConfigs(ctx context.Context, kind kmsg.ConfigResourceType,
	changes map[string]map[string]*string, validateOnly bool,
) map[string]error {
	out := map[string]error{}
	for chunk := range slices.Chunk(collect.SortedKeys(changes), ResourcesPerRequest) {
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
				out[name] = c.Wrap("changing settings", err)
			}
			continue
		}
		for _, r := range resp.Resources {
			out[r.ResourceName] = c.Wrap("changing settings of "+r.ResourceName,
				ResponseError(r.ErrorCode, r.ErrorMessage))
		}
	}
	return out
}

// SetMarks sets mirror.source of topics, or removes it where the mark is "". It waits until every broker has the
// change, because a leader that lags still accepts or rejects producers by the old value.
func (c *Cluster) SetMarks(ctx context.Context, marks map[string]string) error {
	changes := map[string]map[string]*string{}
	for name, mark := range marks {
		changes[name] = map[string]*string{record.MirrorSource: OrNil(mark)}
	}
	for _, err := range c.AlterConfigs(ctx, kmsg.ConfigResourceTypeTopic, changes, false) {
		if err != nil {
			return err
		}
	}
	return c.Wrap("waiting for all brokers", Retry(ctx, func() error {
		m, err := c.Metadata(ctx, []string{})
		if err != nil {
			return err
		}
		return errors.Join(collect.Parallel(m.Brokers, func(broker int32) (stale error) {
			err := DescribeConfigs(ctx, c.Broker(int(broker)), kmsg.ConfigResourceTypeTopic, collect.SortedKeys(marks),
				[]string{record.MirrorSource}, func(name string, all Settings, err error) {
					if err != nil || all.Value(record.MirrorSource) != marks[name] {
						stale = cmp.Or(err, error(kerr.RequestTimedOut))
					}
				})
			return cmp.Or(err, stale)
		})...)
	}))
}

func OrNil(s string) *string {
	if s == "" {
		return nil
	}
	return &s
}

func (all Settings) Values() configrules.Values {
	out := configrules.Values{}
	for _, s := range all {
		out[s.Key] = s.Value
	}
	return out
}

func (all Settings) Tiered() bool { return all.Value(RemoteEnable) == "true" }

// Marks returns mirror.source of the topics whose settings the client may describe.
func (c *Cluster) Marks(ctx context.Context, topics []*Topic) (map[string]string, error) {
	blank, out := map[string]*Topic{}, map[string]string{}
	for _, t := range topics {
		blank[t.Name] = &Topic{}
	}
	err := c.Describe(ctx, blank, record.MirrorSource)
	for name, t := range blank {
		out[name] = t.Settings.Value(record.MirrorSource)
	}
	return out, err
}
