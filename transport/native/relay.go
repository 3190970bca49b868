package native

import (
	"time"

	"github.com/troupe-broker/troupe/actors"
	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/cluster/acl"
)

// relayWait is how long the router waits for a response. By then the connection has told the client that none comes.
const relayWait = 10 * time.Minute

// relayed is an application's request whose response returns through the router, to be counted. Connections bound
// their number.
type relayed struct {
	protocol.Head // as the request came
	by            *caller
	connection    *connection // nil if traffic is not recorded
	load          *clientLoad // nil unless it counts as a read
	requestSummary
}

// response is any message that embeds protocol.Answer.
type response interface {
	actors.Reply
	SetCorrelationID(id uint64)
}

// relay passes on the request m, whose Head is head.
func (r *router) relay(ctx *actors.Context, to actors.PID, m actors.Command, head *protocol.Head, by *caller) {
	if by == nil {
		ctx.Send(to, m)
		return
	}
	request := relayed{Head: *head, by: by, connection: r.connections[head.ReplyTo.ID()]}
	request.requestSummary = r.summarize(m)
	if _, fetch := m.(*protocol.FetchRecords); fetch && request.connection != nil {
		request.connection.AddFetches(1, ctx.Mono())
	}
	if isRead(m) {
		request.load = r.loadOf(ctx.Mono(), by)
		request.load.reads++
	}
	r.relayed[ctx.Request(to, m, relayWait)] = request
}

func (r *router) endRelay(id uint64) (request relayed, ok bool) {
	request, ok = r.relayed[id]
	delete(r.relayed, id)
	if request.load != nil {
		request.load.reads--
	}
	return request, ok
}

// respond counts the response to a relayed request, and passes it on.
func (r *router) respond(ctx *actors.Context, m response) {
	request, ok := r.endRelay(m.CorrelationID())
	if !ok {
		return
	}
	if fetched, ok := m.(*protocol.RecordsFetched); ok && fetched.Size() > 0 && request.mustRepeat(ctx) {
		m = (&protocol.FetchRecords{Offset: fetched.Offset}).Failed(protocol.ThrottlingQuotaExceeded)
	}
	if batches, ok := m.(actors.Sized); ok {
		request.by.use(ctx, protocol.QuotaFetch, float64(batches.Size()))
	}
	if request.connection != nil {
		request.noteResponse(ctx, m)
	}
	m.SetCorrelationID(request.ID)
	ctx.Send(request.ReplyTo, m)
}

// mustRepeat reports whether a fetch has lost its permission or its quota while it waited. The client's next one is
// then denied or delayed.
func (request *relayed) mustRepeat(ctx *actors.Context) bool {
	by, read := request.by, acl.Action{Operation: protocol.ACLRead, Resource: protocol.ACLTopic, Name: request.name}
	return by.Policy != nil && !by.decide(by.Image(), read).Allowed || by.overFetchQuota(ctx)
}
