package native

import (
	"fmt"
	"reflect"
	"slices"
	"time"

	"github.com/troupe-broker/troupe/actors"
	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/cluster/acl"
	"github.com/troupe-broker/troupe/cluster/audit"
	"github.com/troupe-broker/troupe/cluster/image"
	"github.com/troupe-broker/troupe/cluster/incident"
)

// toldPause is how long the log hears of no other refusal.
const toldPause = time.Minute

// needs are the rights that a message takes, and the error of one of which that cannot be said: its topic may be there a moment later.
func needs(img *image.Image, msg any) (out []acl.Action, code protocol.Code) {
	need := func(what protocol.ACLOperation, of protocol.ACLResource, name string) {
		out = append(out, acl.Action{Operation: what, Resource: of, Name: name})
	}
	needTopic := func(what protocol.ACLOperation, id protocol.TopicID) {
		if t, ok := img.TopicByID(id); ok {
			need(what, protocol.ACLTopic, t.Name)
		} else {
			code = protocol.UnknownTopicID
		}
	}
	switch m := msg.(type) {
	case *protocol.Produce:
		if needTopic(protocol.ACLWrite, m.Partition.Topic); m.TransactionalID != "" {
			need(protocol.ACLWrite, protocol.ACLTransaction, m.TransactionalID)
		}
	case *protocol.FetchRecords:
		needTopic(protocol.ACLRead, m.Partition.Topic)
	case *protocol.HeartbeatConsumer:
		need(protocol.ACLRead, protocol.ACLGroup, m.GroupID)
		for _, topic := range m.Topics {
			need(protocol.ACLDescribe, protocol.ACLTopic, topic)
		}
	case *protocol.FindOffset:
		needTopic(protocol.ACLDescribe, m.Partition.Topic)
	case *protocol.ExplainTopic:
		need(protocol.ACLDescribe, protocol.ACLTopic, m.Topic)
	case *protocol.HeartbeatShare:
		need(protocol.ACLRead, protocol.ACLGroup, m.GroupID)
		for _, topic := range m.Topics {
			need(protocol.ACLDescribe, protocol.ACLTopic, topic)
		}
	case *protocol.ShareFetch:
		need(protocol.ACLRead, protocol.ACLGroup, m.GroupID)
		for _, id := range sharedTopics(m) {
			needTopic(protocol.ACLRead, id)
		}
		code = protocol.None // an unknown topic must not fail the others; the group checks again before it acquires
	case *protocol.HeartbeatStreams:
		need(protocol.ACLRead, protocol.ACLGroup, m.GroupID)
		for _, topic := range topicsOf(m.Topology) {
			need(protocol.ACLDescribe, protocol.ACLTopic, topic)
		}
	case *protocol.CreateTopics:
		for _, t := range m.Topics {
			need(protocol.ACLCreate, protocol.ACLTopic, t.Name)
		}
	case *protocol.DeleteRecords:
		needTopic(protocol.ACLDelete, m.Partition.Topic)
	case *protocol.FetchOffsets:
		if need(protocol.ACLDescribe, protocol.ACLGroup, m.GroupID); m.All { // which would name topics that it may not know of
			code = protocol.InvalidRequest
		}
		for _, o := range m.Wanted {
			need(protocol.ACLDescribe, protocol.ACLTopic, o.Topic)
		}
	case *protocol.CommitOffsets:
		need(protocol.ACLRead, protocol.ACLGroup, m.GroupID)
		if m.TransactionalID != "" || m.ProducerID >= 0 {
			need(protocol.ACLWrite, protocol.ACLTransaction, m.TransactionalID)
		}
		for _, o := range m.Offsets {
			need(protocol.ACLRead, protocol.ACLTopic, o.Topic)
		}
	case *protocol.TakeProducerID:
		need(protocol.ACLIdempotentWrite, protocol.ACLCluster, protocol.ACLClusterName)
	case *protocol.InitTransactions:
		need(protocol.ACLWrite, protocol.ACLTransaction, m.TransactionalID)
	case *protocol.EndTransaction:
		need(protocol.ACLWrite, protocol.ACLTransaction, m.TransactionalID)
	}
	return out, code
}

// deny answers a message whose sender lacks a right for it; false if there is nothing to deny.
func (r *router) deny(ctx *actors.Context, msg any, by *caller) bool {
	if by.Policy == nil {
		return false
	}
	img := by.Image()
	wants, code := needs(img, msg)
	fault := protocol.Fault{Code: code}
	if at := slices.IndexFunc(wants, func(want acl.Action) bool { return !by.decide(img, want).Allowed }); at >= 0 {
		fault = by.denial(img, msg, wants[at])
		r.tellDenied(ctx, requestName(msg), by, wants[at], by.decide(img, wants[at]))
	}
	if fault.Failed() {
		fail(ctx, msg, fault)
	}
	return fault.Failed()
}

// denial says which permission a request lacks. It does not reveal the name behind a topic ID without DESCRIBE.
func (c *caller) denial(img *image.Image, request any, want acl.Action) protocol.Fault {
	name := audit.Legible(want.Name)
	switch request.(type) {
	case *protocol.Produce, *protocol.FetchRecords, *protocol.FindOffset, *protocol.ShareFetch, *protocol.DeleteRecords:
		if t, ok := img.Topic(want.Name); ok && want.Resource == protocol.ACLTopic && !c.sees(t) {
			name = t.ID.String()
		}
	}
	reason := fmt.Sprintf("%s is not authorized for %s on %s %q", c.requester().Principal, want.Operation,
		want.Resource, name)
	return protocol.Fault{Code: acl.Denied(want.Resource), Reason: reason}
}

// fail responds to a request with a fault, including the reason if the response has a field for it.
func fail(ctx *actors.Context, request any, f protocol.Fault) {
	send := func(to actors.PID, response any) {
		if reason := reflect.ValueOf(response).Elem().FieldByName("Reason"); reason.IsValid() {
			reason.SetString(f.Reason)
		}
		ctx.Send(to, response)
	}
	switch m := request.(type) {
	case *protocol.Produce:
		refuse(ctx, m, f)
	case *protocol.FetchRecords:
		send(m.ReplyTo, m.Failed(f.Code))
	case *protocol.CreateTopics:
		ctx.Send(m.FailedWith(f))
	case *protocol.DeleteRecords:
		send(m.ReplyTo, notDeleted(m, f.Code))
	case *protocol.TakeProducerID:
		ctx.Send(m.ReplyTo, &protocol.ProducerIDTaken{Answer: protocol.Answer{ID: m.ID}, Fault: f})
	case interface {
		Sender() actors.PID
		Failed(protocol.Code) any
	}:
		send(m.Sender(), m.Failed(f.Code))
	}
}

// tellDenied has metrics, the audit trail and 'troupe why' know of a refusal, and now and then the log.
func (r *router) tellDenied(ctx *actors.Context, request string, by *caller, want acl.Action, v acl.Verdict) {
	name := audit.Legible(want.Name)
	by.Denied()
	by.happened(ctx, incident.Incident{
		Case: incident.Case{Kind: incident.Refused, Of: want.Resource, Name: name, What: request, Why: "no right to " + want.Operation.String()}, Detail: v.Why(),
	})
	if by.Audit != nil {
		by.Audit(audit.Request{
			Name: request, Operation: want.Operation, Resource: want.Resource, Names: []string{name},
			Errors: []string{acl.Denied(want.Resource).Name()}, By: by.requester(), Listener: by.listener,
			Why: []string{v.Why()},
		}.Entry(ctx.Now()))
	}
	if now := ctx.Mono(); r.told == 0 || now-r.told >= toldPause {
		r.told = now
		ctx.Logger().Info("authorization denied for a native application", "request", request, "operation", want.Operation.String(),
			"resource", want.Resource.String(), "name", name, "why", v.Why(), "by", by.requester())
	}
}

// changes tells the audit trail that the caller asks to change a topic. The answer does not come this way.
func (c *caller) changes(ctx *actors.Context, request string, what protocol.ACLOperation, topic string) {
	if c != nil && c.Audit != nil {
		c.Audit(audit.Request{
			Name: request, Operation: what, Resource: protocol.ACLTopic, Names: []string{audit.Legible(topic)}, Allowed: true, Errors: []string{}, By: c.requester(), Listener: c.listener,
		}.Entry(ctx.Now()))
	}
}

// sees reports whether the caller is told of a topic.
func (c *caller) sees(t *image.Topic) bool {
	return c == nil || c.Policy == nil || c.decide(c.Image(), acl.Action{Operation: protocol.ACLDescribe, Resource: protocol.ACLTopic, Name: t.Name}).Allowed
}
