package native

import (
	"fmt"
	"slices"

	"github.com/troupe-broker/troupe/actors"
	"github.com/troupe-broker/troupe/actors/client"
	"github.com/troupe-broker/troupe/actors/protocol"
)

// FeatureExtended is in the peer.Identity of a broker that serves the requests of client.ExtendedRoutes. Other brokers
// are not sent them: their response would look like a transient failure.
const FeatureExtended = "native-extended"

var _ client.ExtendedRoutes = present{}

func (p present) OffsetFinder(tp protocol.TopicPartition) (actors.PID, protocol.Fault) {
	now := p.known.Load()
	pid, code := now.leader(tp)
	return now.supporting("offsets by time", pid, code)
}

func (p present) ShareCoordinator(group string) (actors.PID, protocol.Fault) {
	now := p.known.Load()
	pid, code := now.coordinator(protocol.OffsetsTopic, group)
	return now.supporting("share groups", pid, code)
}

func (p present) ShareLeader(tp protocol.TopicPartition) (actors.PID, protocol.Fault) {
	now := p.known.Load()
	pid, code := now.leader(tp)
	return now.supporting("share groups", pid, code)
}

func (p present) TopicExplainer() (actors.PID, protocol.Fault) {
	now := p.known.Load()
	pid, linked := now.router(now.home)
	if !linked {
		return actors.PID{}, protocol.Fault{Code: protocol.BrokerNotAvailable, Reason: "no broker is reachable"}
	}
	return now.supporting("ExplainTopic", pid, protocol.None)
}

// supporting passes on the result of a route lookup, unless its broker lacks FeatureExtended.
func (r *routes) supporting(what string, router actors.PID, code protocol.Code) (actors.PID, protocol.Fault) {
	if code != protocol.None {
		return actors.PID{}, protocol.Fault{Code: code}
	}
	for node, id := range r.linked { // in no order: one at most
		if !slices.Contains(id.Features, FeatureExtended) && id.Address() == router.Address() {
			reason := fmt.Sprintf("broker %d does not support %s for native clients: upgrade it", node, what)
			return actors.PID{}, protocol.Fault{Code: protocol.UnsupportedVersion, Reason: reason}
		}
	}
	return router, protocol.Fault{}
}
