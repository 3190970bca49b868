package admin

import (
	"context"
	"maps"
	"slices"
	"sync"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/actors/record"
	"github.com/troupe-broker/troupe/transport/admin/display"
	"github.com/troupe-broker/troupe/transport/internal/tagged"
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

// inObjectStore returns the described topics that are tiered, or that have their history there after a restore. No
// setting shows the latter, so a broker of troupe is asked. After an error, only the former are returned.
func (c *Client) inObjectStore(ctx context.Context, configs kadm.ResourceConfigs) (topics []string, _ error) {
	var others []string
	for _, rc := range configs {
		if isTiered(rc.Configs) {
			topics = append(topics, rc.Name)
		} else if slices.ContainsFunc(rc.Configs, func(c kadm.Config) bool { return c.Key == record.MirrorSource }) {
			others = append(others, rc.Name) // only troupe has that key
		}
	}
	if len(others) == 0 {
		return topics, nil
	}
	restored, err := c.storedAmong(ctx, others)
	return append(topics, restored...), err
}

// storedAmong asks a broker which of some topics use the object store.
func (c *Client) storedAmong(ctx context.Context, topics []string) ([]string, error) {
	req := kmsg.NewPtrDescribeClusterRequest()
	tagged.TieringRequest.Set(&req.UnknownTags, tagged.TieringQuery{Among: topics})
	resp, err := req.RequestWith(ctx, c)
	if err != nil {
		return nil, err
	}
	result, err := tagged.TieringResponse.Get(&resp.UnknownTags)
	if result == nil {
		return nil, err
	}
	return result.InStore, nil
}

// addTiers adds the offsets and sizes of tiered topics. Their failure is no error, because Apache Kafka may lack them.
func (views TopicDescriptions) addTiers(ctx context.Context, all *offsetLister, configs kadm.ResourceConfigs) {
	l := &offsetLister{client: all.client, topics: kadm.TopicDetails{}, failed: maps.Clone(all.failed)}
	stored, _ := all.client.inObjectStore(ctx, configs)
	for _, name := range stored {
		l.topics[name] = all.topics[name]
	}
	local, last := l.list(ctx, localStartTimestamp, false), l.list(ctx, lastTieredTimestamp, false)
	offset := func(listed kadm.ListedOffsets, topic string, partition int32) *int64 {
		if o, _ := listed.Lookup(topic, partition); o.Timestamp > 0 { // an old Apache Kafka has searched by time
			return new(int64(-1))
		}
		return new(offsetIn(listed, topic, partition))
	}
	sizes := l.remoteSizes(ctx)
	for n := range views {
		v := &views[n]
		if _, tiered := l.topics[v.Topic]; tiered {
			for i := range v.Parts {
				p := &v.Parts[i]
				p.LocalStart, p.LastTiered = offset(local, v.Topic, p.Partition), offset(last, v.Topic, p.Partition)
			}
			v.measureRemote(sizes)
		}
	}
}

// measureRemote adds the sizes in the object store. Their sum is unknown if one of them is.
func (v *TopicDescription) measureRemote(sizes replicaSizes) {
	sum := int64(0)
	for i := range v.Parts {
		p := &v.Parts[i]
		size := sizes.of(v.Topic, p.Partition, p.Leader)
		p.RemoteBytes = &size
		if size < 0 || sum < 0 {
			sum = -1
		} else {
			sum += size
		}
	}
	v.RemoteBytes = &sum
}

// remoteSizes requests the bytes in the object store from the leaders that have listed their offsets. Apache Kafka
// does not report them.
func (l *offsetLister) remoteSizes(ctx context.Context) replicaSizes {
	if len(l.topics) == 0 || !l.client.MayOnCluster(ctx, protocol.ACLDescribe) {
		return nil
	}
	leaders := map[int32]bool{}
	l.topics.EachPartition(func(p kadm.PartitionDetail) {
		if l.failed[TopicPartition{p.Topic, p.Partition}] == nil && p.Leader >= 0 {
			leaders[p.Leader] = true
		}
	})
	nodes, query := slices.Collect(maps.Keys(leaders)), tagged.TieringQuery{Measure: l.topics.Names()}
	results := make([]tagged.TieringResult, len(nodes))
	var wait sync.WaitGroup
	for i, node := range nodes {
		wait.Go(func() { results[i], _ = l.client.askTiering(ctx, node, query) })
	}
	wait.Wait()
	sizes := replicaSizes{}
	for i, node := range nodes {
		for topic, partitions := range results[i].Sizes {
			for partition, size := range partitions {
				if l.topics[topic].Partitions[partition].Leader == node {
					sizes[TopicPartition{topic, partition}] = map[int32]int64{node: size}
				}
			}
		}
	}
	return sizes
}
