package main

import (
	"cmp"
	"encoding/binary"
	"fmt"
	"hash/crc32"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// Special timestamps of ListOffsets.
const (
	latestOffset, earliestOffset, localStartOffset, lastUploadedOffset = -1, -2, -4, -5
)

const tieredBatchBytes = 256 << 10

// offsets looks a timestamp up in the first partitions of a topic.
func (c *client) offsets(topic string, partitions int32, timestamp int64) ([]int64, error) {
	t := kmsg.ListOffsetsRequestTopic{Topic: topic}
	for partition := range partitions {
		p := kmsg.NewListOffsetsRequestTopicPartition()
		p.Partition, p.Timestamp = partition, timestamp
		t.Partitions = append(t.Partitions, p)
	}
	req := kmsg.NewPtrListOffsetsRequest()
	req.Version, req.Topics = 9, []kmsg.ListOffsetsRequestTopic{t}
	resp, err := c.do(req)
	if err != nil {
		return nil, err
	}
	out := make([]int64, partitions)
	for _, p := range resp.(*kmsg.ListOffsetsResponse).Topics[0].Partitions {
		if err := kerr.ErrorForCode(p.ErrorCode); err != nil {
			return nil, fmt.Errorf("ListOffsets %d of %s-%d: %w", timestamp, topic, p.Partition, err)
		}
		out[p.Partition] = p.Offset
	}
	return out, nil
}

// expectOffset fails unless a lookup in partition 0 gives an offset in [low, high].
func (c *client) expectOffset(topic string, timestamp, low, high int64) error {
	got, err := c.offsets(topic, 1, timestamp)
	if err == nil && (got[0] < low || got[0] > high) {
		err = fmt.Errorf("ListOffsets %d of %s is %d, expected %d to %d", timestamp, topic, got[0], low, high)
	}
	return err
}

// filledLog is partition 0 of a topic, with equal batches from offset 0 on.
type filledLog struct {
	topic                             string
	batches, batchBytes, batchRecords int64
}

func (l filledLog) end() int64 { return l.batches * l.batchRecords }

// fillLog writes about the given bytes to an empty partition 0 that c's broker leads.
func (c *client) fillLog(topic string, bytes int64) (filledLog, error) {
	batch, records := encodeBatch(tieredBatchBytes)
	l := filledLog{topic, bytes / int64(len(batch)), int64(len(batch)), int64(records)}
	if err := c.fill(topic, [][]byte{produceFrame(topic, 0, batch)}, l.batches); err != nil {
		return l, err
	}
	return l, c.expectOffset(topic, latestOffset, l.end(), l.end())
}

// fill sends a number of produce requests, cycling through the frames, and waits for their acknowledgements.
func (c *client) fill(topic string, frames [][]byte, requests int64) error {
	inFlight := min(64, requests)
	for i := range requests + inFlight {
		err := c.conn.SetDeadline(time.Now().Add(time.Minute))
		if err == nil && i < requests {
			_, err = c.conn.Write(frames[i%int64(len(frames))])
		}
		if err == nil && i >= inFlight {
			var body []byte
			if body, err = readFrame(c.r, nil); err == nil {
				err = kerr.ErrorForCode(produceError(body, len(topic)))
			}
		}
		if err != nil {
			return fmt.Errorf("filling %s: %w", topic, err)
		}
	}
	return nil
}

// awaitTail waits until at most the given bytes of the log are local.
func (c *client) awaitTail(l filledLog, bytes int64) error {
	limit := time.Minute + time.Duration(l.batches*l.batchBytes/50e6)*time.Second
	return poll(limit, 100*time.Millisecond, func() error {
		return c.expectOffset(l.topic, localStartOffset, l.end()-bytes/l.batchBytes*l.batchRecords, l.end())
	})
}

// logReader consumes a partition with one request in flight. It checks the offsets and the CRC of every batch.
type logReader struct {
	*client
	topic      string
	partition  int32
	fetchBytes int32 // 0 means 8 MiB
	next       int64 // the base offset of a batch
	bytes      int64 // read so far
	buffer     []byte
}

// advance fetches until it has at least one batch. It ignores those from end on.
func (l *logReader) advance(end int64) error {
	deadline := time.Now().Add(time.Minute)
	if err := l.conn.SetDeadline(deadline); err != nil {
		return err
	}
	for from := l.next; l.next == from; {
		batches, err := l.fetch()
		if err == nil {
			err = l.consume(batches, end)
		}
		if err != nil {
			return fmt.Errorf("reading %s at offset %d: %w", l.topic, l.next, err)
		}
	}
	return nil
}

func (l *logReader) fetch() (_ []byte, err error) {
	if _, err := l.conn.Write(fetchFrame(l.topic, l.partition, l.next, cmp.Or(l.fetchBytes, 8<<20))); err != nil {
		return nil, err
	}
	l.buffer, err = readFrame(l.r, l.buffer)
	if err != nil {
		return nil, err
	}
	resp := kmsg.FetchResponse{Version: 11}
	if err := resp.ReadFrom(l.buffer[4:]); err != nil {
		return nil, err
	}
	if len(resp.Topics) != 1 || len(resp.Topics[0].Partitions) != 1 {
		return nil, fmt.Errorf("the response lacks the partition, with error code %d", resp.ErrorCode)
	}
	p := resp.Topics[0].Partitions[0]
	return p.RecordBatches, kerr.ErrorForCode(p.ErrorCode)
}

func (l *logReader) consume(batches []byte, end int64) error {
	const lengthAt, crcAt, attributesAt, countAt, headerBytes = 8, 17, 21, 57, 61
	for be := binary.BigEndian; len(batches) >= headerBytes && l.next < end; {
		size := lengthAt + 4 + int(be.Uint32(batches[lengthAt:]))
		if size > len(batches) { // a response may end within a batch
			break
		}
		if base := int64(be.Uint64(batches)); base != l.next {
			return fmt.Errorf("the batch has offset %d", base)
		}
		if size < headerBytes || crc32.Checksum(batches[attributesAt:size], castagnoli) != be.Uint32(batches[crcAt:]) {
			return kerr.CorruptMessage
		}
		l.next, l.bytes, batches = l.next+int64(be.Uint32(batches[countAt:])), l.bytes+int64(size), batches[size:]
	}
	return nil
}
