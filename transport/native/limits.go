package native

import (
	"maps"
	"net/netip"
	"time"

	"github.com/troupe-broker/troupe/actors"
	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/cluster/incident"
	"github.com/troupe-broker/troupe/transport/peer"
)

// The clients of a node's Kafka listeners share one router and one reader, so each may take only a part of them.
const (
	// readsPerClientMax is a quarter of the reader's slots.
	readsPerClientMax = 5000
	// A client may use one in routerShare parts of the router's time, after a burst that takes routerBurst to pay off.
	routerShare = 2
	routerBurst = 2 * time.Second
	// shareSessionsMax bounds those of one connection, as on a Kafka connection.
	shareSessionsMax = 100
)

// clientKey outlasts connections, as waiting fetches do.
type clientKey struct {
	principal string
	address   netip.Addr
}

// clientLoad is what one client takes of the router and the reader.
type clientLoad struct {
	reads  int
	paidAt time.Duration // when its time in the router is paid off
}

func (l *clientLoad) charge(now, took time.Duration) {
	l.paidAt = max(l.paidAt, now-took) + routerShare*took
}

// exceeded returns the limit that a request would exceed, or "".
func (l *clientLoad) exceeded(now time.Duration, request any) string {
	switch {
	case l.paidAt-now > routerBurst:
		return "its share of the time for native requests"
	case isRead(request) && l.reads >= readsPerClientMax:
		return "its limit of waiting fetches"
	}
	return ""
}

func isRead(request any) bool {
	switch request.(type) {
	case *protocol.FetchRecords, *protocol.FindOffset:
		return true
	}
	return false
}

// loadOf returns the load of a client. Now and then it forgets those that have none.
func (r *router) loadOf(now time.Duration, by *caller) *clientLoad {
	if now >= r.forgetAt {
		r.forgetAt = now + time.Minute
		maps.DeleteFunc(r.loads, func(_ clientKey, l *clientLoad) bool { return l.reads == 0 && l.paidAt < now })
	}
	key := clientKey{by.principal, by.address}
	if r.loads[key] == nil {
		r.loads[key] = &clientLoad{}
	}
	return r.loads[key]
}

// overLimit refuses a request of a client that takes too much. Quotas do not delay what keeps a member in its group.
func (r *router) overLimit(ctx *actors.Context, m peer.Question, by *caller) bool {
	if limit := r.loadOf(ctx.Mono(), by).exceeded(ctx.Mono(), m); limit != "" {
		by.happened(ctx, incident.Incident{Case: incident.Case{
			Kind: incident.Refused, What: requestName(m), Why: "the client has reached " + limit,
		}})
		ctx.Send(m.Refused(actors.RefusedOverload))
		return true
	}
	switch m.(type) {
	case *protocol.HeartbeatConsumer, *protocol.HeartbeatShare, *protocol.HeartbeatStreams, *protocol.FollowRoutes:
		return false
	}
	return by.hold(ctx, protocol.QuotaRequests, m, ctx.Mono()+time.Second)
}

// charge counts the router's time since began.
func (r *router) charge(ctx *actors.Context, by *caller, began time.Duration) {
	if by != nil {
		now := ctx.System().Clock().Mono()
		r.loadOf(now, by).charge(now, now-began)
		by.use(ctx, protocol.QuotaRequests, 100*(now-began).Seconds())
	}
}

// admitShareSession counts the share sessions of a connection, and reports whether the request's is within the limit.
func (c *connection) admitShareSession(m *protocol.ShareFetch) bool {
	key := [2]string{m.GroupID, m.MemberID}
	switch {
	case m.Epoch < 0:
		delete(c.shareSessions, key)
	case c.shareSessions[key]:
	case len(c.shareSessions) >= shareSessionsMax:
		return false
	default:
		c.shareSessions[key] = true
	}
	return true
}
