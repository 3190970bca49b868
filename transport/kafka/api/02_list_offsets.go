package api

import (
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/actors/record"
	"github.com/troupe-broker/troupe/partition"
)

// ListOffsets: v1-11.
//
// Behaviour:
//   - Answered from the partition's view; a timestamp is looked up in the log, to the record, on the connection, whose other requests wait,
//     and nobody else's. A batch is unpacked for it as far as the record, at the pace of Conn.Unpacking, and no further than the client stays.
//   - A partition that is asked for twice is INVALID_REQUEST both times.
//   - The highest timestamp is that of the first record which has it, among those that a reader may read: Kafka may name one below the
//     log start, and with read_committed none while it lies in an open transaction. Markers have timestamps, and count, as in Kafka.
//   - Only leaders answer, also consumers that read from followers (KIP-392): where a follower's log starts and ends is its own affair.
//   - The exception is replica id -2, which reads the local replica in any role (debugging.go).
//   - "Latest" is not answered while a new leader may not know all that is committed (KIP-207): OFFSET_NOT_AVAILABLE, below v5
//     LEADER_NOT_AVAILABLE.
//
// Version history:
//   - v2: isolation level (KIP-98); v4: leader epochs (KIP-320); v6: flexible; v7: -3, the highest timestamp (KIP-734)
//   - v8: -4, the earliest local offset (KIP-405); v9: -5, the last tiered one (KIP-1005); v11: -6, the first that waits to be
//     tiered (KIP-1023)
//
// A lookup that needs data from the object store is repeated until that is downloaded, for at most
// remote.list.offsets.request.timeout.ms. The connection does not wait for the store.
//
// Source: KafkaApis.handleListOffsetRequest, ReplicaManager.fetchOffset, UnifiedLog.fetchOffsetByTimestamp.

// The timestamps that are none. Source: ListOffsetsRequest.
const (
	latestTimestamp          = -1
	earliestTimestamp        = -2
	maxTimestamp             = -3
	earliestLocalTimestamp   = -4
	latestTieredTimestamp    = -5
	earliestPendingTimestamp = -6
)

// timestampSince is the first version that knows a special timestamp, by its negated value.
var timestampSince = [...]int16{-latestTimestamp: 1, -earliestTimestamp: 1, -maxTimestamp: 7, -earliestLocalTimestamp: 8, -latestTieredTimestamp: 9, -earliestPendingTimestamp: 11}

// listOffsets is one ListOffsets request under way.
type listOffsets struct {
	err error // the request is malformed
	req *kmsg.ListOffsetsRequest
	out *kmsg.ListOffsetsResponse

	pending   [][2]int // the topic and partition indexes of the rows that wait for a download
	abandoned bool
}

// remotePollMax bounds the time between looks at rows that wait.
const remotePollMax = 50 * time.Millisecond

// prepare looks everything up. It runs outside the session's lock.
func (l *listOffsets) prepare(c *Call) {
	req := kmsg.NewPtrListOffsetsRequest()
	if l.err = c.decode(req); l.err != nil {
		return
	}
	type key struct {
		topic     string
		partition int32
	}
	asked := map[key]int{}
	for i := range req.Topics {
		for j := range req.Topics[i].Partitions {
			asked[key{req.Topics[i].Topic, req.Topics[i].Partitions[j].Partition}]++
		}
	}
	l.req, l.out = req, kmsg.NewPtrListOffsetsResponse()
	for i := range req.Topics {
		t := &req.Topics[i]
		rows := kmsg.NewListOffsetsResponseTopic()
		rows.Topic = t.Topic
		for j := range t.Partitions {
			p := &t.Partitions[j]
			at, code := nowhere, protocol.InvalidRequest
			if asked[key{t.Topic, p.Partition}] == 1 {
				at, code = c.listOffset(req, t.Topic, p)
			}
			row := kmsg.NewListOffsetsResponseTopicPartition()
			if row.Partition = p.Partition; code == partition.Downloading {
				l.pending = append(l.pending, [2]int{i, j})
			} else {
				c.setOffset(&row, at, code)
			}
			rows.Partitions = append(rows.Partitions, row)
		}
		l.out.Topics = append(l.out.Topics, rows)
	}
}

func (c *Call) setOffset(row *kmsg.ListOffsetsResponseTopicPartition, at partition.Position, code protocol.Code) {
	row.ErrorCode = c.failed(code)
	row.Offset, row.Timestamp, row.LeaderEpoch = at.Offset, at.Timestamp, int32(at.LeaderEpoch)
}

// respond replies when no row waits any more.
func (l *listOffsets) respond(c *Call) {
	if len(l.pending) == 0 {
		c.reply(l.out)
		return
	}
	limit := c.Conn.Settings().RemoteListOffsetsTimeout
	if c.Version >= 10 && l.req.TimeoutMillis > 0 {
		limit = timeout(l.req.TimeoutMillis)
	}
	waited := c.Conn.Clock.Mono() - c.Arrived
	c.Conn.Host.After(min(time.Millisecond+waited/16, remotePollMax), func() {
		if l.abandoned {
			return
		}
		l.pending = slices.DeleteFunc(l.pending, func(index [2]int) bool {
			t := &l.req.Topics[index[0]]
			at, code := c.listOffset(l.req, t.Topic, &t.Partitions[index[1]])
			if code == partition.Downloading && waited < limit {
				return false
			} else if code == partition.Downloading {
				code = protocol.RequestTimedOut
			}
			c.setOffset(&l.out.Topics[index[0]].Partitions[index[1]], at, code)
			return true
		})
		l.respond(c)
	})
}

// deliver and expire have nothing to do: nothing is asked of anybody.
func (*listOffsets) deliver(int, any)     {}
func (*listOffsets) expire(time.Duration) {}
func (l *listOffsets) abandon()           { l.abandoned = true }

func handleListOffsets(c *Call) {
	l := c.task.(*listOffsets)
	if l.err != nil {
		c.malformed()
		return
	}
	l.respond(c)
}

var nowhere = partition.Position{Offset: -1, Timestamp: -1, LeaderEpoch: protocol.NoLeaderEpoch}

func (c *Call) listOffset(req *kmsg.ListOffsetsRequest, topic string, p *kmsg.ListOffsetsRequestTopicPartition) (
	partition.Position, protocol.Code,
) {
	ts := p.Timestamp
	if ts < 0 && (-ts >= int64(len(timestampSince)) || -ts < 0 || c.Version < timestampSince[-ts]) {
		return nowhere, protocol.UnsupportedVersion
	}
	epoch := protocol.NoLeaderEpoch
	if c.Version >= 4 {
		epoch = protocol.LeaderEpoch(p.CurrentLeaderEpoch)
	}
	if req.ReplicaID == debuggingReplica {
		return c.listReplicaOffset(topic, p.Partition, epoch, ts)
	}
	h, code := c.leads(protocol.ACLDescribe, topic, p.Partition)
	if code != protocol.None {
		return nowhere, code
	}
	view := h.View()
	if code := view.Check(epoch); code != protocol.None {
		return nowhere, code
	}
	view = view.For(partition.RemoteReader{Name: c.Conn.Edge.ID()})
	at, code := lookUp(view, c.Conn.Unpacking, ts, req.IsolationLevel == 1)
	if code == protocol.OffsetNotAvailable && c.Version < 5 {
		code = protocol.LeaderNotAvailable
	}
	return at, code
}

// lookUp finds the offset that a timestamp, special or not, stands for.
func lookUp(view *partition.View, u record.Unpacking, ts int64, committed bool) (partition.Position, protocol.Code) {
	switch ts {
	case latestTimestamp:
		return view.Latest(committed)
	case earliestTimestamp:
		if code := view.CheckStart(); code != protocol.None {
			return nowhere, code
		}
		return view.Earliest(), protocol.None
	case earliestLocalTimestamp:
		return view.EarliestLocal(), protocol.None
	case maxTimestamp:
		return view.MaxTimestamp(u, committed)
	case latestTieredTimestamp:
		return view.LatestTiered()
	case earliestPendingTimestamp:
		return view.EarliestPending()
	}
	return view.OffsetForTimestamp(u, ts, committed)
}
