package native

import (
	"time"

	"github.com/troupe-broker/troupe/actors"
	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/cluster/acl"
	"github.com/troupe-broker/troupe/cluster/image"
)

// Rights hold the clients of a router to the ACLs, as Kafka's clients are for the same. They have one secret, so they are one principal.
type Rights struct {
	Policy    *acl.Policy
	Principal string // type:name; peer.client.principal
}

// toldPause is how long the log hears of no other refusal.
const toldPause = time.Minute

// may decides. Who may create in the cluster may create any topic.
func (r *Rights) may(img *image.Image, want acl.Action) bool {
	if want.Operation == protocol.ACLCreate && want.Resource == protocol.ACLTopic &&
		r.may(img, acl.Action{Operation: protocol.ACLCreate, Resource: protocol.ACLCluster, Name: protocol.ACLClusterName}) {
		return true
	}
	return r.Policy.Decide(img.ACLs(), acl.Client{Principal: r.Principal}, want).Allowed
}

// needs are the rights that a message takes. Of a topic that is not there is nothing to know.
func needs(img *image.Image, msg any) (out []acl.Action) {
	need := func(what protocol.ACLOperation, of protocol.ACLResource, name string) {
		out = append(out, acl.Action{Operation: what, Resource: of, Name: name})
	}
	needTopic := func(what protocol.ACLOperation, id protocol.TopicID) {
		if t, ok := img.TopicByID(id); ok {
			need(what, protocol.ACLTopic, t.Name)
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
		need(protocol.ACLDescribe, protocol.ACLGroup, m.GroupID)
		for _, o := range m.Wanted {
			need(protocol.ACLDescribe, protocol.ACLTopic, o.Topic)
		}
	case *protocol.CommitOffsets:
		need(protocol.ACLRead, protocol.ACLGroup, m.GroupID)
		if m.TransactionalID != "" {
			need(protocol.ACLWrite, protocol.ACLTransaction, m.TransactionalID)
		}
		for _, o := range m.Offsets {
			need(protocol.ACLRead, protocol.ACLTopic, o.Topic)
		}
	case *protocol.InitTransactions:
		need(protocol.ACLWrite, protocol.ACLTransaction, m.TransactionalID)
	case *protocol.EndTransaction:
		need(protocol.ACLWrite, protocol.ACLTransaction, m.TransactionalID)
	}
	return out
}

// deny answers a message whose sender lacks a right for it; false if there is nothing to deny.
func (r *router) deny(ctx *actors.Context, msg any) bool {
	for _, want := range needs(r.image, msg) {
		if r.rights.may(r.image, want) {
			continue
		}
		if now := ctx.Mono(); r.told == 0 || now-r.told >= toldPause {
			r.told = now
			ctx.Logger().Info("refused what applications have no right to", "principal", r.rights.Principal, "operation", want.Operation.String(),
				"resource", want.Resource.String(), "name", want.Name)
		}
		code := acl.Denied(want.Resource)
		switch m := msg.(type) {
		case *protocol.Produce:
			refuse(ctx, m, protocol.Fault{Code: code})
		case *protocol.FetchRecords:
			ctx.Send(m.ReplyTo, m.Failed(code))
		case *protocol.CreateTopics:
			ctx.Send(m.FailedWith(protocol.Fault{Code: code}))
		case *protocol.DeleteRecords:
			ctx.Send(m.ReplyTo, notDeleted(m, code))
		case interface {
			Sender() actors.PID
			Failed(protocol.Code) any
		}:
			ctx.Send(m.Sender(), m.Failed(code))
		}
		return true
	}
	if m, ok := msg.(*protocol.HeartbeatConsumer); ok {
		m.Principal = r.rights.Principal // for what its expression finds
	}
	return false
}

// shows reports whether clients are told of a topic.
func (r *router) shows(t *image.Topic) bool {
	return r.rights == nil || r.rights.may(r.image, acl.Action{Operation: protocol.ACLDescribe, Resource: protocol.ACLTopic, Name: t.Name})
}
