package workload

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"slices"
	"strconv"
	"time"

	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/simulations/internal/check"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// Queue is the settings of one share group.
type Queue struct {
	check.Queue
	Copied bool // its dead letters have key and value
	// Made says that its dead-letter topic is there from the beginning, with letterPartitions; else the brokers make it, with one.
	Made bool
}

const letterPartitions = 2

func shareGroup(number int) string { return fmt.Sprint("sharing-", number) }

// SetQueues says what settings the share groups are to have, before the administrator begins: one for each of ShareGroups, if there are sharers.
func (s *Stage) SetQueues(queues []Queue) {
	s.queued, s.queues.Of = queues, map[string]check.Queue{}
	for i, q := range queues {
		s.queues.Of[shareGroup(i)] = q.Queue
	}
}

// settle gives the share groups their settings and dead-letter topics, a request at a time. That is before there are other topics, so that every node that leads
// a partition knows of them.
func (a *Admin) settle() {
	number := a.settled / 2
	q, group := a.stage.queued[number], shareGroup(number)
	var req kmsg.Request
	switch {
	case a.settled%2 == 0:
		req = q.settings(group)
	case q.DeadLetters && q.Made:
		req = q.topic(group, a.stage)
	default:
		a.settled++
		return
	}
	a.busy = true
	a.call(req, func(r kmsg.Response, err error) {
		a.busy = false
		switch r := r.(type) {
		case *kmsg.IncrementalAlterConfigsResponse:
			if err == nil && r.Resources[0].ErrorCode == 0 {
				a.settled++
			}
		case *kmsg.CreateTopicsResponse:
			if err == nil && (r.Topics[0].ErrorCode == 0 || r.Topics[0].ErrorCode == int16(protocol.TopicAlreadyExists)) {
				a.settled++
			}
		}
	})
}

func (q Queue) settings(group string) kmsg.Request {
	r := kmsg.IncrementalAlterConfigsRequestResource{ResourceType: kmsg.ConfigResourceTypeGroupConfig, ResourceName: group}
	set := func(name string, value any) {
		r.Configs = append(r.Configs, kmsg.IncrementalAlterConfigsRequestResourceConfig{Name: name, Value: kmsg.StringPtr(fmt.Sprint(value))})
	}
	set("share.delivery.count.limit", q.Deliveries)
	set("share.partition.max.record.locks", 100)
	set("share.key.order.enable", q.KeyOrder)
	set("share.retry.backoff.ms", time.Duration(q.Backoff).Milliseconds())
	set("share.retry.backoff.max.ms", time.Duration(q.BackoffMax).Milliseconds())
	if q.DeadLetters {
		set("errors.deadletterqueue.topic.name", "dlq."+group)
		set("errors.deadletterqueue.copy.record.enable", q.Copied)
	}
	return &kmsg.IncrementalAlterConfigsRequest{Version: 1, Resources: []kmsg.IncrementalAlterConfigsRequestResource{r}}
}

// topic takes small batches, so that letters need several.
func (q Queue) topic(group string, s *Stage) kmsg.Request {
	return &kmsg.CreateTopicsRequest{Version: 7, TimeoutMillis: 5000, Topics: []kmsg.CreateTopicsRequestTopic{{
		Topic: "dlq." + group, NumPartitions: letterPartitions, ReplicationFactor: int16(max(1, s.Replicas)), Configs: []kmsg.CreateTopicsRequestTopicConfig{
			{Name: "errors.deadletterqueue.group.enable", Value: kmsg.StringPtr("true")}, {Name: "max.message.bytes", Value: kmsg.StringPtr(strconv.Itoa(1000 + s.PadMax))},
		},
	}}}
}

// letterReader reads one partition of a dead-letter topic, for ever.
type letterReader struct {
	client
	Queue
	group     string
	partition int32
	offset    int64
}

// startLetterReaders begins those of a group.
func startLetterReaders(s *Stage, group string, q Queue) {
	for i := range q.partitions() {
		(&letterReader{client: newClient(s, fmt.Sprint("letters-", group, "-", i)), Queue: q, group: group, partition: i}).read()
	}
}

func (q Queue) partitions() int32 {
	if q.Made {
		return letterPartitions
	}
	return 1
}

func (l *letterReader) read() {
	l.stage.env.After(l.pause(200*time.Millisecond), func() {
		if l.stage.halted {
			return
		}
		req := kmsg.NewPtrFetchRequest()
		req.Version, req.MaxBytes, req.SessionEpoch = 12, 1<<20, -1
		part := kmsg.NewFetchRequestTopicPartition()
		part.Partition, part.FetchOffset, part.PartitionMaxBytes = l.partition, l.offset, 1<<20
		req.Topics = []kmsg.FetchRequestTopic{{Topic: "dlq." + l.group, Partitions: []kmsg.FetchRequestTopicPartition{part}}}
		l.call(req, func(r kmsg.Response, err error) {
			defer l.read()
			if err != nil || len(r.(*kmsg.FetchResponse).Topics) != 1 {
				return
			}
			p := &r.(*kmsg.FetchResponse).Topics[0].Partitions[0]
			if p.ErrorCode != 0 {
				l.refresh()
			}
			l.took(p.RecordBatches)
		})
	})
}

func (l *letterReader) took(raw []byte) {
	for size, err := batchSize(raw); err == nil; size, err = batchSize(raw) {
		var b kmsg.RecordBatch
		err := b.ReadFrom(raw[:size])
		for rest := b.Records; len(rest) > 0 && err == nil; {
			length, n := binary.Varint(rest)
			var r kmsg.Record
			if err = r.ReadFrom(rest[:n+int(length)]); err == nil {
				err = l.open(&r)
			}
			rest = rest[n+int(length):]
		}
		if err != nil && !l.stage.shareDoubt[l.group] {
			l.stage.violate("%s: batch at %d: %v", l.name, b.FirstOffset, err)
		}
		raw, l.offset = raw[size:], b.FirstOffset+int64(b.NumRecords)
	}
}

// open reads a letter.
func (l *letterReader) open(r *kmsg.Record) error {
	said := map[string]string{}
	for _, h := range r.Headers {
		said[h.Key] = string(h.Value)
	}
	number := func(of string) int64 {
		n, _ := strconv.ParseInt(said["__dlq.errors."+of], 10, 64)
		return n
	}
	i := slices.IndexFunc(l.stage.topics, func(t *Topic) bool { return t.Name == said["__dlq.errors.topic"] })
	if i < 0 || said["__dlq.errors.group"] != l.group || int32(number("partition"))%l.partitions() != l.partition || l.Copied != (len(r.Value) >= recordHead) {
		return fmt.Errorf("a letter of %d bytes with %v", len(r.Value), said)
	}
	letter := check.Letter{
		Group: l.group, Partition: protocol.TopicPartition{Topic: l.stage.topics[i].ID, Partition: int32(number("partition"))}, Offset: number("offset"), Value: -1,
		Count: int16(number("delivery.count")), Rejected: said["__dlq.errors.message"] == "Offset rejected by client.",
	}
	if l.Copied {
		letter.Value = int64(binary.BigEndian.Uint64(r.Value))
		if !bytes.Equal(r.Key, keyOf(letter.Value)) || !bytes.Equal(r.Value, valueOf(letter.Value, letter.Partition, l.stage.PadMax)) {
			return fmt.Errorf("the letter %+v has other bytes than were sent", letter)
		}
	}
	l.stage.sometimes("dead letter of a rejected record", letter.Rejected)
	l.stage.sometimes("dead letter of a record delivered too often", !letter.Rejected)
	l.stage.shares.Perhaps(l.group, letter.Partition, letter.Offset)
	if wrong := l.stage.queues.Read(letter); wrong != "" {
		return fmt.Errorf("%v: %s", letter.Partition, wrong)
	}
	return nil
}
