package node

import (
	"slices"

	"github.com/troupe-broker/troupe/actors"
	"github.com/troupe-broker/troupe/cluster/config"
	"github.com/troupe-broker/troupe/partition"
	"github.com/troupe-broker/troupe/transport/native"
)

func (n *Node) applicationTerms() *native.Terms {
	return &native.Terms{
		Principal: n.settings.String("peer.client.principal"), Policy: n.settings.Rights, Image: n.images.Load,
		Usage: n.server.Usage, Audit: n.audit.sink, Incidents: n.incidents.Add, Traffic: n.server.Traffic(),
		Denied: func() { n.server.Metrics.Denied.Add(1) }, Throttled: n.server.Metrics.Throttle,
	}
}

// spawnApplicationRouter spawns a router with a reader of its own. Listeners that open later announce its features.
func (n *Node) spawnApplicationRouter(name string, terms *native.Terms) (actors.PID, error) {
	if !slices.Contains(n.self.Features, native.FeatureExtended) {
		n.self.Features = append(n.self.Features, native.FeatureExtended)
	}
	reader := partition.NewReader(n.table)
	reader.Name = name + "-reader"
	reads, err := n.system.Spawn(reader)
	if err != nil {
		return actors.PID{}, err
	}
	rackAware := n.settings.String("replica.selector.class") == config.RackAwareSelector
	return n.system.Spawn(native.NewRouter(name, outside{(*routes)(n), reads}, rackAware, terms))
}
