package instance

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/batches"
)

const (
	// silenceMost is after how long without records catchUp looks whether any are left.
	silenceMost = time.Second
	// fetchByName is the last version of Fetch that names its topics.
	fetchByName = 12
)

// span is the offsets of a partition that are still to be read; end is exclusive.
type span struct{ next, end int64 }

// reader is a client for catchUp. It reads what is committed, and the markers of transactions too: the last offset of a partition may be one.
func reader(options []kgo.Opt) (*kgo.Client, error) {
	committed := []kgo.Opt{kgo.FetchIsolationLevel(kgo.ReadCommitted()), kgo.KeepControlRecords()}
	return newSizedClient(slices.Concat(options, committed))
}

// catchUp gives take what cl reads until nothing is left before the ends. A partition that has come to its end is deleted from left before take is called.
func catchUp(ctx context.Context, cl *kgo.Client, left map[partition]span, take func(kgo.Fetches) error) error {
	for len(left) > 0 {
		patient, cancel := context.WithTimeout(ctx, silenceMost)
		fetches := cl.PollFetches(patient)
		cancel()
		if errs := fetches.Errors(); ctx.Err() == nil && len(errs) == 1 && errs[0].Topic == "" && errors.Is(errs[0].Err, context.DeadlineExceeded) { // and nothing else
			fetches = nil
			if err := checkTopicsExist(ctx, cl, left); err != nil {
				return err
			}
			maps.DeleteFunc(left, func(p partition, s span) bool { return emptied(ctx, cl, p, s) })
		}
		if err := fetches.Err(); err != nil {
			return err
		}
		fetches.EachPartition(func(f kgo.FetchTopicPartition) {
			if p, n := (partition{f.Topic, f.Partition}), len(f.Records); n > 0 && f.Records[n-1].Offset+1 >= left[p].end {
				delete(left, p)
			} else if n > 0 {
				left[p] = span{f.Records[n-1].Offset + 1, left[p].end}
			}
		})
		if err := take(fetches); err != nil {
			return err
		}
	}
	return nil
}

// emptied reports whether the leader of a partition shows that compaction has left no record in a span. The client passes over empty batches, and does not say how far it has come.
func emptied(ctx context.Context, cl *kgo.Client, p partition, s span) bool {
	leader, epoch, err := cl.PartitionLeader(p.topic, p.number)
	if err != nil || leader < 0 {
		return s.next >= s.end
	}
	rest := batches.Span{Topic: p.topic, Partition: p.number, From: s.next, To: s.end}
	scan := batches.Scan{Span: rest, Markers: true}
	scan.Fetch = func(offset int64) (*kmsg.FetchResponseTopicPartition, error) {
		req, row := kmsg.NewPtrFetchRequest(), kmsg.NewFetchRequestTopicPartition()
		row.Partition, row.CurrentLeaderEpoch, row.FetchOffset, row.PartitionMaxBytes = p.number, epoch, offset, 64<<10
		req.Topics = []kmsg.FetchRequestTopic{{Topic: p.topic, Partitions: []kmsg.FetchRequestTopicPartition{row}}}
		resp, err := cl.Broker(int(leader)).Request(ctx, upTo{req, fetchByName})
		if err != nil {
			return nil, err
		}
		topics := resp.(*kmsg.FetchResponse).Topics
		if len(topics) != 1 || len(topics[0].Partitions) != 1 {
			return nil, errors.New("the Fetch response lacks the partition")
		}
		return &topics[0].Partitions[0], nil
	}
	_, _, err = scan.Read()
	return err == nil && scan.From >= scan.To
}

// checkTopicsExist fails if a topic that is left to read has been deleted. The client would wait for it in silence.
func checkTopicsExist(ctx context.Context, cl *kgo.Client, left map[partition]span) error {
	req := kmsg.NewPtrMetadataRequest()
	listed := map[string]bool{}
	for p := range left {
		if !listed[p.topic] {
			listed[p.topic] = true
			req.Topics = append(req.Topics, kmsg.MetadataRequestTopic{Topic: &p.topic})
		}
	}
	bounded, cancel := context.WithTimeout(ctx, silenceMost)
	defer cancel()
	resp, err := req.RequestWith(bounded, cl)
	if err != nil {
		return ctx.Err() // an outage is no reason to start again
	}
	for _, topic := range resp.Topics {
		if topic.ErrorCode == kerr.UnknownTopicOrPartition.Code && topic.Topic != nil {
			return fmt.Errorf("reading %s: %w", *topic.Topic, kerr.UnknownTopicOrPartition)
		}
	}
	return nil
}
