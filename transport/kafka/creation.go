package kafka

import (
	"net"
	"net/netip"
	"time"

	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/cluster/quota"
	"github.com/troupe-broker/troupe/transport/kafka/api"
)

// awayMax bounds the connections of a listener that were turned away and are still open. Further ones are closed at once.
const awayMax = 100

// created counts a connection for the quota of its address, or says how long it will be until that has room.
// Source: KIP-612, ConnectionQuotas.recordIpConnectionMaybeThrottle.
func created(s *api.Server, peer netip.Addr) (rate float64, wait time.Duration) {
	table, key := s.Images.Load().Quotas(), protocol.QuotaConnections
	if !table.Any(key) || s.Usage == nil {
		return 0, 0
	}
	address := peer.String()
	if table.Get(protocol.QuotaEntity{Address: quota.Named(quota.Address, address)}, key) == 0 { // one without a zone holds on every link
		address = peer.WithZone("").String()
	}
	rate, ok := table.OfAddress(address)
	if !ok {
		return 0, 0
	}
	of := quota.Limit{Rate: rate, Shared: quota.Share{User: address}}
	if wait = s.Usage.Take(key, of, s.Clock.Mono(), 1); wait > 0 {
		s.Metrics.Throttle(key, wait)
	}
	return rate, wait
}

// turnAway refuses a connection of an address that makes more than its quota lets it. It is closed a while later, so that a client that comes again at
// once comes no sooner.
func (l *Listener) turnAway(nc net.Conn, peer netip.Addr) bool {
	rate, wait := created(l.server, peer)
	if wait == 0 {
		return false
	}
	key := protocol.QuotaConnections
	l.server.Metrics.Ended(api.EndedRefused)
	l.limit.do(key.String(), func(more int) {
		l.log.Warn("refused a connection: "+key.String()+" is reached", "remote", nc.RemoteAddr().String(), "quota", rate, "unlogged", more)
	})
	if l.away.Add(1) > awayMax {
		wait = 0
	}
	time.AfterFunc(wait, func() {
		_ = nc.Close()
		l.away.Add(-1)
	})
	return true
}
