package admin

import (
	"context"
	"sync"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/protocol"
)

const (
	markersMax      = 32   // a larger lag is assumed to include records
	markerSizeMax   = 96   // bytes; a batch with a transaction marker has 78
	markerProbesMax = 4096 // positions that one call checks; the others keep their lag in offsets
)

// markerProbe is one Fetch request. Positions of one partition with the same lag are at the same offset.
type markerProbe struct {
	leader int32
	lag    int64
}

// discountMarkers sets the lag to zero where only transaction markers follow the committed offset. Consumers never
// receive markers, so many never commit past them. A partition that cannot be read keeps its lag in offsets.
func discountMarkers(ctx context.Context, c *Client, all []Positions) {
	var near []*Position
	topics := kadm.TopicsSet{}
	for _, rows := range all {
		for i := range rows {
			if p := &rows[i]; p.Lag != nil && *p.Lag > 0 && *p.Lag <= markersMax && len(near) < markerProbesMax {
				near = append(near, p)
				topics.Add(p.Topic)
			}
		}
	}
	if len(near) == 0 {
		return
	}
	about, _ := c.Admin.ListTopicsWithInternal(ctx, topics.Topics()...)
	unreadable := c.forbiddenTopics(ctx, protocol.ACLRead, topics.Topics())
	probes := map[markerProbe]map[TopicPartition][]*Position{}
	for _, p := range near {
		partition, ok := about[p.Topic].Partitions[p.Partition]
		if ok && partition.Leader >= 0 && !unreadable[p.Topic] {
			probe, at := markerProbe{partition.Leader, *p.Lag}, TopicPartition{p.Topic, p.Partition}
			if probes[probe] == nil {
				probes[probe] = map[TopicPartition][]*Position{}
			}
			probes[probe][at] = append(probes[probe][at], p)
		}
	}
	var wait sync.WaitGroup
	for probe, positions := range probes {
		wait.Go(func() { probe.run(ctx, c, about, positions) })
	}
	wait.Wait()
}

func (m markerProbe) run(ctx context.Context, c *Client, about kadm.TopicDetails, of map[TopicPartition][]*Position) {
	req, names := kmsg.NewPtrFetchRequest(), map[kadm.TopicID]string{}
	partitions := map[string][]kmsg.FetchRequestTopicPartition{}
	for at, positions := range of {
		p := kmsg.NewFetchRequestTopicPartition()
		p.Partition, p.FetchOffset = at.Partition, *positions[0].Committed
		p.PartitionMaxBytes = int32(m.lag * markerSizeMax)
		partitions[at.Topic] = append(partitions[at.Topic], p)
	}
	for name, list := range partitions {
		names[about[name].ID] = name
		req.Topics = append(req.Topics, kmsg.FetchRequestTopic{Topic: name, TopicID: about[name].ID, Partitions: list})
	}
	resp, err := req.RequestWith(ctx, c.Broker(int(m.leader)))
	if err != nil {
		return
	}
	decompressor := kgo.DefaultDecompressor()
	for _, t := range resp.Topics {
		if t.Topic == "" {
			t.Topic = names[t.TopicID]
		}
		for _, fetched := range t.Partitions {
			for _, p := range of[TopicPartition{t.Topic, fetched.Partition}] {
				from := kgo.ProcessFetchPartitionOpts{Offset: *p.Committed}
				got, next := kgo.ProcessFetchPartition(from, &fetched, decompressor, nil)
				// An empty response alone proves nothing: the client may be throttled, or the next batch too large.
				if got.Err == nil && next >= p.End && (len(got.Records) == 0 || got.Records[0].Offset >= p.End) {
					*p.Lag = 0
				}
			}
		}
	}
}
