package admin

import (
	"context"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/troupe-broker/troupe/transport/admin/display"
)

// The timestamps of ListOffsets for tiered storage (KIP-405, KIP-1005).
const (
	localStartTimestamp = -4
	lastTieredTimestamp = -5
)

func isTiered(configs []kadm.Config) bool {
	return slices.ContainsFunc(configs, func(c kadm.Config) bool {
		return c.Key == "remote.storage.enable" && display.OrEmpty(c.Value) == "true"
	})
}

// addTiers adds the offsets of tiered topics. Their failure is no error, because older brokers lack them.
func (views TopicDescriptions) addTiers(ctx context.Context, all *offsetLister, configs kadm.ResourceConfigs) {
	l := &offsetLister{client: all.client, topics: kadm.TopicDetails{}, failed: maps.Clone(all.failed)}
	for _, rc := range configs {
		if isTiered(rc.Configs) {
			l.topics[rc.Name] = all.topics[rc.Name]
		}
	}
	local, last := l.list(ctx, localStartTimestamp, false), l.list(ctx, lastTieredTimestamp, false)
	offset := func(listed kadm.ListedOffsets, topic string, partition int32) *int64 {
		if o, _ := listed.Lookup(topic, partition); o.Timestamp > 0 { // an older broker has searched by time
			return new(int64(-1))
		}
		return new(offsetIn(listed, topic, partition))
	}
	for _, v := range views {
		if _, tiered := l.topics[v.Topic]; tiered {
			for i := range v.Parts {
				p := &v.Parts[i]
				p.LocalStart, p.LastTiered = offset(local, v.Topic, p.Partition), offset(last, v.Topic, p.Partition)
			}
		}
	}
}
