package client

import (
	"fmt"
	"slices"
	"time"

	"github.com/troupe-broker/troupe/actors"
	"github.com/troupe-broker/troupe/actors/protocol"
)

// topicWait is how long records wait for a topic that is not known here: it may have been made a moment ago, by way of another node.
const topicWait = 2 * time.Second

// early is an order for a topic that is not known yet. It counts as buffered.
type early struct {
	*protocol.ProduceRecords
	until    time.Duration // the end of topicWait, on the monotonic clock
	deadline time.Duration // the end of DeliveryTimeout
}

// explaining is an ExplainTopic in flight.
type explaining struct {
	request uint64
	topic   string
}

type topicDue struct{}

// tooEarly keeps an order whose topic is not known, and those for the same topic that come after it, so that they stay in order.
func (p *producer) tooEarly(ctx *actors.Context, m *protocol.ProduceRecords, known bool) bool {
	if known && !p.awaits(m.Topic) {
		return false
	}
	if fault := protocol.CheckTopicName(m.Topic); fault.Failed() {
		ctx.Send(m.ReplyTo, m.Failed(fault))
		return true
	}
	if !p.looking {
		p.looking = true
		ctx.After(min(retryWait, p.DeliveryTimeout), topicDue{})
	}
	p.early = append(p.early, early{m, ctx.Mono() + topicWait, ctx.Mono() + p.DeliveryTimeout})
	p.buffered += m.Size()
	p.explain(ctx, m.Topic)
	return true
}

func (p *producer) awaits(topic string) bool {
	return slices.ContainsFunc(p.early, func(e early) bool { return e.Topic == topic })
}

// lookForTopics takes the orders whose topic has appeared, and refuses those that waited in vain.
func (p *producer) lookForTopics(ctx *actors.Context) {
	waiting := p.early
	p.early = nil
	_, explainer := topicExplainer(p.Routes)
	for _, e := range waiting {
		t, known := p.Routes.Topic(e.Topic)
		switch {
		case known && !p.awaits(e.Topic): // else it appeared between two looks
			p.buffered -= e.Size()
			p.place(ctx, e.ProduceRecords, t, e.deadline)
		case e.deadline <= ctx.Mono():
			p.failEarly(ctx, e, p.expired(missingTopic(e.Topic)))
		case !known && e.until <= ctx.Mono() && explainer.Code == protocol.UnsupportedVersion:
			p.failEarly(ctx, e, missingTopic(e.Topic))
		default:
			p.early = append(p.early, e)
			p.explain(ctx, e.Topic)
		}
	}
	p.looking = len(p.early) > 0
	if p.looking {
		ctx.After(min(retryWait, max(0, p.early[0].deadline-ctx.Mono())), topicDue{})
	}
}

func missingTopic(name string) protocol.Fault {
	reason := fmt.Sprintf("topic %q does not exist, or the principal is not authorized to describe it", name)
	return protocol.Fault{Code: protocol.UnknownTopicOrPartition, Reason: reason}
}

// explain asks a broker why a topic is unknown, unless that request is in flight.
func (p *producer) explain(ctx *actors.Context, topic string) {
	if slices.ContainsFunc(p.explaining, func(e explaining) bool { return e.topic == topic }) {
		return
	}
	if broker, ok := TopicExplainer(p.Routes); ok {
		request := ctx.Request(broker, &protocol.ExplainTopic{Topic: topic}, topicWait)
		p.explaining = append(p.explaining, explaining{request, topic})
	}
}

// explained fails a topic's orders: at once after a permanent error, and after topicWait if the topic does not exist.
func (p *producer) explained(ctx *actors.Context, request uint64, f protocol.Fault) {
	i := slices.IndexFunc(p.explaining, func(e explaining) bool { return e.request == request })
	if i < 0 {
		return
	}
	topic := p.explaining[i].topic
	p.explaining = slices.Delete(p.explaining, i, i+1)
	permanent := f.Code == protocol.TopicAuthorizationFailed || f.Code == protocol.InvalidTopic
	p.early = slices.DeleteFunc(p.early, func(e early) bool {
		fails := e.Topic == topic && (permanent || f.Code == protocol.UnknownTopicOrPartition && e.until <= ctx.Mono())
		if fails {
			p.failEarly(ctx, e, f)
		}
		return fails
	})
}

func (p *producer) failEarly(ctx *actors.Context, e early, f protocol.Fault) {
	p.buffered -= e.Size()
	ctx.Send(e.ReplyTo, e.Failed(f))
}

// refuseEarly answers for all that still wait.
func (p *producer) refuseEarly(ctx *actors.Context, f protocol.Fault) {
	for _, e := range p.early {
		p.failEarly(ctx, e, f)
	}
	p.early = nil
}
