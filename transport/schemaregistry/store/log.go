package store

import (
	"github.com/troupe-broker/troupe/actors"
	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/partition"
)

// chunkBytes bounds one read, except for its first batch.
const chunkBytes = 1 << 20

// logServer serves the followers' reads on the leader; each follower has one in flight. A leader that was paused or
// partitioned may have been replaced without knowing it. Its successor comes from the ISR, so every read waits until
// the other members have confirmed that they know no later leader epoch.
type logServer struct {
	store *Store
	reads map[uint64]*pendingRead // by request for confirmation
}

type pendingRead struct {
	*protocol.ReadSchemas
	unconfirmed int
	failed      bool
}

// Receive implements actors.Actor.
func (l *logServer) Receive(ctx *actors.Context, msg any) {
	switch m := msg.(type) {
	case *protocol.ReadSchemas:
		l.confirm(ctx, m)
	case *protocol.ReplicaLogsDescribed:
		l.confirmed(ctx, m.ID, m.Logs)
	case actors.RequestTimedOut:
		l.confirmed(ctx, m.ID, nil)
	}
}

func (l *logServer) confirm(ctx *actors.Context, m *protocol.ReadSchemas) {
	at, fault := l.store.locate()
	read := &pendingRead{ReadSchemas: m}
	read.failed = fault.Failed() || at.partition.Topic != m.Topic || at.epoch != m.LeaderEpoch
	for _, node := range at.isr {
		if node == l.store.config.Node || read.failed {
			continue
		}
		replica := l.store.reach(node, protocol.ReplicasRouter, actors.PID{})
		read.failed = replica.IsZero()
		if !read.failed {
			request := &protocol.DescribeReplicaLogs{Partitions: []protocol.TopicPartition{at.partition}}
			l.reads[ctx.Request(replica, request, requestTimeout)] = read
			read.unconfirmed++
		}
	}
	if read.unconfirmed == 0 {
		l.serve(ctx, read)
	}
}

func (l *logServer) confirmed(ctx *actors.Context, request uint64, logs []protocol.ReplicaLog) {
	read := l.reads[request]
	delete(l.reads, request)
	if len(logs) == 0 || logs[0].Offline || logs[0].LeaderEpoch > read.LeaderEpoch {
		read.failed = true
	}
	read.unconfirmed--
	if read.unconfirmed == 0 {
		l.serve(ctx, read)
	}
}

func (l *logServer) serve(ctx *actors.Context, read *pendingRead) {
	s, m := l.store, read.ReadSchemas
	out := &protocol.SchemasRead{Answer: protocol.Answer{ID: m.ID}, Next: m.Offset, LastEpoch: m.LastEpoch}
	switch _, v := s.leading(m.Topic, m.LeaderEpoch); {
	case read.failed || v == nil || v.HighWatermark < v.EpochStartOffset: // a new leader's may be behind (KIP-207)
		out.Fault = notLeader
	case mustReload(v, m):
		out.Code = protocol.OffsetOutOfRange
	case m.Offset < v.HighWatermark:
		ctx.Offload(func() any {
			readChunk(v, out)
			s.system.Send(m.ReplyTo, out)
			return nil
		})
		return
	default:
		out.HighWatermark = v.HighWatermark
	}
	ctx.Send(m.ReplyTo, out)
}

// mustReload reports whether the log has lost records that a follower has, or may have lost tombstones that it lacks.
func mustReload(v *partition.View, m *protocol.ReadSchemas) bool {
	if m.Offset == 0 {
		return false
	}
	truncated := m.Offset < v.LogStartOffset || m.Offset > v.LogEndOffset || epochBefore(v, m.Offset) != m.LastEpoch
	return truncated || m.Offset < v.HighWatermark && m.Age > v.Config.DeleteRetention
}

func epochBefore(v *partition.View, offset int64) protocol.LeaderEpoch {
	return protocol.LeaderEpoch(v.Log.Epochs().At(offset - 1))
}

// readChunk fills out with the batches from out.Next on. It reads from the disk.
func readChunk(v *partition.View, out *protocol.SchemasRead) {
	from := max(out.Next, v.LogStartOffset)
	read, bound := partition.Read(v, &protocol.FetchRecords{Offset: from, MaxBytes: chunkBytes})
	out.Fault, out.Batches, out.Next = read.Fault, read.Batches, max(read.Next, bound)
	out.LastEpoch, out.HighWatermark = epochBefore(v, out.Next), v.HighWatermark
}
