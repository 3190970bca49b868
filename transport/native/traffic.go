package native

import (
	"reflect"
	"slices"

	"github.com/troupe-broker/troupe/actors"
	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/actors/record"
	"github.com/troupe-broker/troupe/cluster/audit"
	"github.com/troupe-broker/troupe/cluster/incident"
	"github.com/troupe-broker/troupe/transport/internal/activity"
)

// This file records the traffic of applications in Terms.Traffic.

// connection is what the router knows about one connection of an application.
type connection struct {
	*activity.Connection
	shareSessions map[[2]string]bool // by group and member
	producer      *int64             // the last one that it has started
}

// requestSummary is what the router keeps of a request, which belongs to another actor once it is passed on.
type requestSummary struct {
	api            string
	resource       protocol.ACLResource
	name           string // of the resource
	partition      int32
	records, bytes int64 // produced
	commits        []protocol.CommitOffset
}

func requestName(request any) string { return reflect.TypeOf(request).Elem().Name() }

// noteRequest records any request of an application.
func (r *router) noteRequest(ctx *actors.Context, request any, by *caller) {
	m, ok := request.(interface{ Sender() actors.PID })
	if !ok || by.Traffic == nil || m.Sender().IsZero() {
		return
	}
	who := by.requester()
	c := r.connections[m.Sender().ID()]
	if c == nil {
		c = &connection{Connection: by.Traffic.Open(ctx.Mono()), shareSessions: map[[2]string]bool{}}
		r.connections[m.Sender().ID()] = c
		ctx.Watch(m.Sender())
	}
	identity := activity.Identity{Client: who.Client, User: who.Principal, Host: "/" + who.Address}
	c.Requested(identity, requestName(request), false, ctx.Mono())
	if _, fetch := request.(*protocol.FetchRecords); fetch {
		c.Fetched(ctx.Mono()) // it counts even if it is throttled
	}
}

func (r *router) noteClosed(connection actors.PID) {
	if c := r.connections[connection.ID()]; c != nil {
		delete(r.connections, connection.ID())
		r.terms.Traffic.Close(c.Connection)
	}
}

// summarize is called before a request is passed on.
func (r *router) summarize(request any) requestSummary {
	s := requestSummary{api: requestName(request), resource: protocol.ACLGroup}
	switch m := request.(type) {
	case *protocol.Produce:
		s.resource, s.name = protocol.ACLTopic, r.topicName(m.Partition)
		if len(m.Batch) >= record.HeaderSize {
			s.records, s.bytes = int64(record.Batch(m.Batch).NumRecords()), int64(len(m.Batch))
		}
	case *protocol.FetchRecords:
		s.resource, s.name, s.partition = protocol.ACLTopic, r.topicName(m.Partition), m.Partition.Partition
	case *protocol.CommitOffsets:
		s.name, s.commits = m.GroupID, slices.Clone(m.Offsets)
	case *protocol.HeartbeatConsumer:
		s.name = m.GroupID
	case *protocol.HeartbeatShare:
		s.name = m.GroupID
	case *protocol.InitTransactions:
		s.resource, s.name = protocol.ACLTransaction, m.TransactionalID
	case *protocol.EndTransaction:
		s.resource, s.name = protocol.ACLTransaction, m.TransactionalID
	}
	return s
}

func (r *router) topicName(tp protocol.TopicPartition) string {
	if t, ok := r.terms.Image().TopicByID(tp.Topic); ok {
		return t.Name
	}
	return ""
}

// noteResponse records the outcome of a relayed request.
func (request *relayed) noteResponse(ctx *actors.Context, response any) {
	var fault protocol.Fault
	traffic, c := request.by.Traffic, request.connection
	switch m := response.(type) {
	case *protocol.Produced:
		fault = m.Fault
		if !m.Failed() {
			traffic.Produced(request.records, request.bytes)
		}
	case *protocol.RecordsFetched:
		fault = m.Fault
		traffic.Fetched(int64(m.Size()))
		c.AddFetches(-1, ctx.Mono())
		if !m.Failed() {
			c.Reached(activity.Partition{Topic: request.name, Partition: request.partition}, m.Next, ctx.Mono())
		}
	case *protocol.ShareFetched:
		traffic.Fetched(int64(m.Size()))
	case *protocol.OffsetsCommitted:
		for i, row := range request.commits[:min(len(request.commits), len(m.Codes))] {
			if m.Codes[i] != protocol.None {
				fault.Code = m.Codes[i]
			} else if request.name != "" && len(request.name) <= traffic.GroupMax {
				at := activity.Partition{Group: request.name, Topic: row.Topic, Partition: row.Partition}
				c.Reached(at, row.Offset, ctx.Mono())
			}
		}
	case *protocol.ConsumerHeartbeat:
		fault = m.Fault
	case *protocol.TransactionsInitialized:
		fault = m.Fault
	case *protocol.TransactionEnded:
		fault = m.Fault
	}
	request.by.noteFault(ctx, request.requestSummary, fault)
}

// noteFault records an error response, unless it is routine.
func (c *caller) noteFault(ctx *actors.Context, s requestSummary, f protocol.Fault) {
	if c.Traffic != nil && c.Traffic.Notable(f.Code) {
		c.happened(ctx, incident.Incident{Detail: f.Reason, Case: incident.Case{
			Kind: incident.Refused, Of: s.resource, Name: audit.Legible(s.name), What: s.api, Why: f.Code.Name(),
		}})
	}
}
