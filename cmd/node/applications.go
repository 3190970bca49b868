package node

import (
	"slices"
	"sync"

	"github.com/troupe-broker/troupe/actors"
	"github.com/troupe-broker/troupe/actors/client"
	"github.com/troupe-broker/troupe/cluster/config"
	"github.com/troupe-broker/troupe/cluster/image"
	"github.com/troupe-broker/troupe/partition"
	"github.com/troupe-broker/troupe/transport/native"
	"github.com/troupe-broker/troupe/transport/peer"
)

// ServeSwitched starts the router of native clients, and returns kafka.ListenerConfig.Native: nil if they are disabled.
// Start calls it. After Build, which opens no listeners, a simulation may call it once.
func (n *Node) ServeSwitched() (func(*peer.Switched), error) {
	if !n.settings.Bool("native.clients.enable") {
		return nil, nil
	}
	reader := partition.NewReader(n.table)
	reader.Name = "listener-applications-reader"
	reads, err := n.system.Spawn(reader)
	if err != nil {
		return nil, err
	}
	router, err := n.spawnNativeRouter("listener-applications", outside{(*routes)(n), reads})
	if err != nil {
		return nil, err
	}
	n.applications.mu.Lock()
	n.applications.router = router
	n.applications.mu.Unlock()
	n.notifyApplications(image.Delta{})
	self := n.self
	self.Features = append(slices.Clip(self.Features), native.FeatureExtended)
	return peer.ServeSwitched(n.system, self, router)
}

// applications is the router of the native clients on Kafka listeners.
type applications struct {
	mu     sync.Mutex // also keeps the router's images in order
	router actors.PID // zero before ServeSwitched
}

func (n *Node) notifyApplications(delta image.Delta) {
	a := &n.applications
	a.mu.Lock()
	defer a.mu.Unlock()
	if !a.router.IsZero() {
		n.system.Send(a.router, native.ImageChanged{Image: n.images.Load(), Delta: delta})
	}
}

func (n *Node) spawnNativeRouter(name string, routes client.Routes) (actors.PID, error) {
	rackAware := n.settings.String("replica.selector.class") == config.RackAwareSelector
	return n.system.Spawn(native.NewRouter(name, routes, rackAware, &native.Terms{
		Policy: n.settings.Rights, Image: n.images.Load,
		Usage: n.server.Usage, Audit: n.audit.sink, Incidents: n.incidents.Add, Traffic: n.server.Traffic(),
		Denied: func() { n.server.Metrics.Denied.Add(1) }, Throttled: n.server.Metrics.Throttle,
		AutoCreate: func() bool { return n.apiSettings().AutoCreateTopicsEnable },
	}))
}
