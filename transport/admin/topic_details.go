package admin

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
	"github.com/troupe-broker/troupe/transport/admin/display"
	"github.com/troupe-broker/troupe/transport/admin/problem"
)

// TopicSizes returns the bytes on the leaders' disks, for the topics of which every partition's size is known.
func (c *Client) TopicSizes(ctx context.Context, topics []string) (map[string]int64, error) {
	meta, err := c.Admin.ListTopicsWithInternal(ctx, topics...)
	if err != nil {
		return nil, err
	}
	sizes, out := sizesOf(ctx, c, topics), map[string]int64{}
	for name, t := range meta {
		for _, p := range t.Partitions {
			size := sizes.of(name, p.Partition, p.Leader)
			out[name] += size
			if size < 0 {
				delete(out, name)
				break
			}
		}
	}
	return out, nil
}

// TopicSetting is a setting with the broker's documentation of it.
type TopicSetting struct {
	Setting
	Doc      *string `json:"doc"`
	ReadOnly bool    `json:"read_only,omitempty" doc:"cannot be changed while the broker runs"`
	NoEffect bool    `json:"no_effect,omitempty" doc:"troupe accepts it only for compatibility"`
	Owner    string  `json:"owner,omitempty" doc:"broker or reassignment, if the setting is not the user's"`
}

// TopicSettings returns all settings of a topic, sorted by key.
func (c *Client) TopicSettings(ctx context.Context, topic string) ([]TopicSetting, error) {
	return c.documentedSettings(ctx, kmsg.ConfigResourceTypeTopic, topic)
}

// BrokerSettings is TopicSettings for a broker.
func (c *Client) BrokerSettings(ctx context.Context, broker int32) ([]TopicSetting, error) {
	if err := (Resource{Broker: broker}).reachable(ctx, c); err != nil {
		return nil, err
	}
	return c.documentedSettings(ctx, kmsg.ConfigResourceTypeBroker, display.Decimal(broker))
}

func (c *Client) documentedSettings(ctx context.Context, of kmsg.ConfigResourceType, name string,
) ([]TopicSetting, error) {
	req := kmsg.DescribeConfigsRequest{IncludeDocumentation: true}
	req.Resources = []kmsg.DescribeConfigsRequestResource{
		{ResourceType: of, ResourceName: name},
	}
	resp, err := req.RequestWith(ctx, c)
	if err != nil || len(resp.Resources) == 0 {
		return nil, cmp.Or(err, errors.New("the broker sent an empty response"))
	}
	var rows []TopicSetting
	for _, e := range resp.Resources[0].Configs {
		setting := Setting{e.Name, e.Value, sourceName(e.Source), e.IsSensitive}
		noEffect := strings.HasSuffix(display.OrEmpty(e.Documentation), "without effect in troupe.")
		row := TopicSetting{Setting: setting, Doc: e.Documentation, ReadOnly: e.ReadOnly, NoEffect: noEffect}
		if rule, _ := ruleOf(of, e.Name); rule.Owner != configrules.OwnerUser {
			row.Owner = rule.Owner.String()
		}
		rows = append(rows, row)
	}
	slices.SortFunc(rows, func(a, b TopicSetting) int { return cmp.Compare(a.Key, b.Key) })
	return rows, kerr.ErrorForCode(resp.Resources[0].ErrorCode)
}

// PlanTrimExactly is PlanTrim with a log start offset for each partition. Unlike "end" or a relative time, the
// offsets of an earlier plan never cover records that were produced since.
func (c *Client) PlanTrimExactly(ctx context.Context, topic string, offsets map[int32]int64) (Trims, error) {
	rows, err := c.PlanTrim(ctx, []string{topic}, slices.Sorted(maps.Keys(offsets)), Bound{Kind: BoundEnd})
	for i, r := range rows {
		to := offsets[r.Partition]
		if to < 0 || to > r.End {
			return nil, problem.Usage("plan the trim again", "partition %d has no offset %d", r.Partition, to)
		}
		rows[i].To, rows[i].Offsets = max(to, r.Start), max(to-r.Start, 0)
	}
	return rows, err
}
