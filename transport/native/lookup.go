package native

import (
	"fmt"

	"github.com/troupe-broker/troupe/actors"
	"github.com/troupe-broker/troupe/actors/protocol"
)

func (r *router) findOffset(ctx *actors.Context, m *protocol.FindOffset, by *caller) {
	reader, code := r.routes.Reader(m.Partition, false)
	if code != protocol.None {
		fail(ctx, m, protocol.Fault{Code: code})
		return
	}
	if routes, ok := r.routes.(meteredRoutes); ok && by != nil {
		m.Unpacking = routes.UnpackingOf(by.address)
	}
	m.Reader = m.ReplyTo.ID()
	r.relay(ctx, reader, m, &m.Head, by)
}

// explainTopic responds for a topic that the client may describe.
func (r *router) explainTopic(ctx *actors.Context, m *protocol.ExplainTopic) {
	fault := protocol.CheckTopicName(m.Topic)
	if _, exists := r.routes.Topic(m.Topic); !exists && !fault.Failed() {
		fault.Code = protocol.UnknownTopicOrPartition
		fault.Reason = fmt.Sprintf("topic %q does not exist", m.Topic)
	}
	ctx.Send(m.ReplyTo, &protocol.TopicExplained{Answer: protocol.Answer{ID: m.ID}, Fault: fault})
}
