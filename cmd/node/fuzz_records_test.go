package node

import (
	"encoding/binary"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/fuzztest"
	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/actors/record"
	"github.com/troupe-broker/troupe/partition"
)

// FuzzRecords is for what a node does with records long after it took them: their keys, times and offsets are a client's, too. They are compacted, deleted, looked
// up by time, and go through a queue into dead letters, on a node for which a minute is long. Whatever is left can be read.
func FuzzRecords(f *testing.F) {
	kinds := recordKinds()
	for _, names := range recordSeeds {
		f.Add(fuzztest.Seed(kinds, names), []byte("text"))
	}
	ofANode.Run(f, func(t *testing.T, input, text []byte) {
		c := playRequests(t, kinds, input, text, hasty...)
		c.node.table.Each(func(h *partition.Handle) bool {
			readAll(t, h)
			return true
		})
	})
}

var hasty = pairs(
	"log.retention.check.interval.ms", "20000", "log.cleaner.backoff.ms", "10000", "log.index.interval.bytes", "100", "log.roll.ms", "500",
	"offsets.retention.minutes", "1", "offsets.retention.check.interval.ms", "20000", "producer.id.expiration.ms", "50000", "transactional.id.expiration.ms", "50000",
	"errors.deadletterqueue.auto.create.topics.enable", "true",
)

var recordSeeds = []string{
	"compacted Produce Produce/many second Produce/tombstone second Produce minute ListOffsets/time Fetch Produce minute restart Fetch ListOffsets/newest",
	"retained Produce/many second InitProducerID/idempotent Produce/idempotent second Produce ListOffsets/time minute Produce/idempotent Fetch DeleteRecords restart minute",
	"compacted FindCoordinator/transaction InitProducerID Produce/transactional EndTxn/abort second Produce/transactional EndTxn second Produce minute Fetch/committed " +
		"Produce minute restart minute",
	"FindCoordinator queue Produce/many Produce ShareGroupHeartbeat/join ShareGroupHeartbeat ShareFetch/open ShareAcknowledge/reject ShareAcknowledge/release second ShareFetch " +
		"minute ShareFetch restart minute ShareFetch/open DescribeShareGroupOffsets",
	"mirrored Produce/mirrored second Produce/mirrored compacted second Produce/mirrored minute Fetch/committed ListOffsets/time restart DescribeProducers promoted Produce",
	"FindCoordinator FindCoordinator/transaction InitProducerID TxnOffsetCommit/alone EndTxn second TxnOffsetCommit/alone minute TxnOffsetCommit/alone minute restart OffsetFetch",
	"Produce/many second Produce AlterReplicaLogDirs compacted Produce minute restart Fetch",
}

// recordKinds are few of the requests, so that each meets the others often.
func recordKinds() []fuzztest.Kind {
	all := requestKinds()
	named := func(name string) fuzztest.Kind { return all[fuzztest.Seed(all, name)[0]] }
	var kinds []fuzztest.Kind
	for name := range strings.FieldsSeq(`second minute restart Produce Produce/idempotent Produce/transactional Fetch Fetch/committed ListOffsets ListOffsets/time DeleteRecords
		FindCoordinator FindCoordinator/transaction InitProducerID InitProducerID/idempotent EndTxn EndTxn/abort WriteTxnMarkers DescribeProducers TxnOffsetCommit/alone OffsetFetch
		ShareGroupHeartbeat/join ShareGroupHeartbeat ShareFetch/open ShareAcknowledge AlterShareGroupOffsets DescribeShareGroupOffsets
		IncrementalAlterConfigs AlterReplicaLogDirs DeleteTopics`) {
		kinds = append(kinds, named(name))
	}
	add := func(name, like string, change func(any)) { kinds = append(kinds, varied(named(like), name, change)) }
	set := func(name string, of kmsg.ConfigResourceType, whose string, settings ...string) {
		add(name, "IncrementalAlterConfigs", as(func(m *kmsg.IncrementalAlterConfigsRequest) {
			r := &m.Resources[0]
			r.ResourceType, r.ResourceName, r.Configs = of, whose, nil
			for _, s := range pairs(settings...) {
				r.Configs = append(r.Configs, kmsg.IncrementalAlterConfigsRequestResourceConfig{Name: s.Key, Value: &s.Value})
			}
		}))
	}
	acknowledge := func(name string, offset int64, how int8) {
		add(name, "ShareAcknowledge", as(func(m *kmsg.ShareAcknowledgeRequest) {
			b := &m.Topics[0].Partitions[0].AcknowledgementBatches[0]
			b.FirstOffset, b.LastOffset, b.AcknowledgeTypes[0] = offset, offset, how
		}))
	}
	add("Produce/many", "Produce", as(func(p *producing) { p.RecordKeys, p.Apart = []string{"k", "l", "k", "m"}, -100 }))
	add("Produce/tombstone", "Produce", as(func(p *producing) { p.Tombstones = true }))
	add("Produce/mirrored", "Produce", as(func(p *producing) { p.Mirrored, p.Gap = true, 2 }))
	add("ListOffsets/newest", "ListOffsets", as(func(m *kmsg.ListOffsetsRequest) { m.Topics[0].Partitions[0].Timestamp = -3 }))
	add("ShareFetch", "ShareFetch", as(func(m *kmsg.ShareFetchRequest) { m.Topics[0].Partitions[0].AcknowledgementBatches = nil }))
	acknowledge("ShareAcknowledge/reject", 0, 3)
	acknowledge("ShareAcknowledge/release", 1, 2)
	set("compacted", 2, "t", "cleanup.policy", "compact", "min.cleanable.dirty.ratio", "0", "delete.retention.ms", "1000", "min.compaction.lag.ms", "0", "max.compaction.lag.ms", "30000")
	set("retained", 2, "t", "cleanup.policy", "compact,delete", "retention.ms", "30000", "retention.bytes", "200", "message.timestamp.after.max.ms", "9223372036854775807")
	set("stamped", 2, "t", "message.timestamp.type", "LogAppendTime", "compression.type", "snappy")
	set("mirrored", 2, "t", "mirror.source", "elsewhere")
	set("promoted", 2, "t", "mirror.source", "")
	set("queue", 32, "g", "share.auto.offset.reset", "earliest", "share.key.order.enable", "true", "share.retry.backoff.ms", "500", "share.delivery.count.limit", "2",
		"errors.deadletterqueue.topic.name", "dlq.t", "errors.deadletterqueue.copy.record.enable", "true", "share.isolation.level", "read_committed")
	return kinds
}

// mirror makes a batch one of another cluster, which follows what this one has.
func (v *victim) mirror(to *kmsg.ProduceRequestTopicPartition, topic protocol.TopicID, gap int64) {
	end := int64(0)
	if h := v.node.table.Get(protocol.TopicPartition{Topic: topic, Partition: to.Partition}); h != nil {
		end = h.View().LogEndOffset
	}
	if to.UnknownTags.Set(record.MirrorTag, binary.BigEndian.AppendUint64(nil, uint64(end))); len(to.Records) > 0 {
		record.Batch(to.Records).SetBaseOffset(max(gap, end+gap))
	}
}

// readAll reads a log as both kinds of consumers do, who must get on with every answer.
func readAll(t *testing.T, h *partition.Handle) {
	view := h.View()
	for _, committed := range []bool{false, true} {
		for at := view.LogStartOffset; view.Err == protocol.None && at < view.Bound(committed); {
			got, _ := partition.Read(view, &protocol.FetchRecords{Offset: at, MaxBytes: 1, Committed: committed})
			if got.Failed() || got.Next <= at || len(got.Batches) > 0 && record.Batch(got.Batches).Verify() != nil {
				t.Fatalf("%s at %d, before %d: %+v", h.TopicName, at, view.Bound(committed), got)
			}
			at = got.Next
		}
	}
}
