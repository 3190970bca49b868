package native

import (
	"github.com/troupe-broker/troupe/actors"
	"github.com/troupe-broker/troupe/actors/client"
	"github.com/troupe-broker/troupe/actors/protocol"
)

// FeatureExtended is in the peer.Identity of every broker. Without it, clients of 0.5.0 would not send the requests of
// client.ExtendedRoutes.
const FeatureExtended = "native-extended"

var _ client.ExtendedRoutes = present{}

func (p present) OffsetFinder(tp protocol.TopicPartition) (actors.PID, protocol.Fault) {
	return route(p.known.Load().leader(tp))
}

func (p present) ShareCoordinator(group string) (actors.PID, protocol.Fault) {
	return route(p.known.Load().coordinator(protocol.OffsetsTopic, group))
}

func (p present) ShareLeader(tp protocol.TopicPartition) (actors.PID, protocol.Fault) {
	return route(p.known.Load().leader(tp))
}

func (p present) TopicExplainer() (actors.PID, protocol.Fault) {
	now := p.known.Load()
	pid, linked := now.router(now.home)
	if !linked {
		return actors.PID{}, protocol.Fault{Code: protocol.BrokerNotAvailable, Reason: "no broker is reachable"}
	}
	return pid, protocol.Fault{}
}

func route(router actors.PID, code protocol.Code) (actors.PID, protocol.Fault) {
	if code != protocol.None {
		return actors.PID{}, protocol.Fault{Code: code}
	}
	return router, protocol.Fault{}
}
