package cluster

import (
	"sync/atomic"
	"time"

	"github.com/troupe-broker/troupe/actors/invariant"
	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/cluster/config"
	"github.com/troupe-broker/troupe/cluster/image"
)

// Images holds the image that is in force on this node, and the broker's settings as that image makes them. Anybody may load them;
// only the controller stores them.
type Images struct {
	current atomic.Pointer[inForce]
	inTouch atomic.Bool
	observe func(image.Delta)

	isolation atomic.Uint64 // counts the starts and ends of isolation
	balancer  atomic.Pointer[BalancerStats]

	progress         atomic.Pointer[Progress]
	outdated         atomic.Bool
	leaseEnd         atomic.Int64 // see LeaseEnd
	metadataFlushAge atomic.Int64 // of the running flush of the metadata log, as a time.Duration

	syncRequested, synced atomic.Uint64
}

type inForce struct {
	image  *image.Image
	broker *config.Broker
}

// NewImages holds an empty image and a broker on defaults, until the node is ready.
func NewImages() *Images {
	broker, err := config.NewBroker(config.Values{})
	invariant.Check(err == nil, "the defaults of a broker's settings are not valid: %v", err)
	i := &Images{}
	i.current.Store(&inForce{image.Empty(), broker})
	return i
}

// Load returns the image in force, never nil.
func (i *Images) Load() *image.Image { return i.current.Load().image }

// Broker returns the settings of this broker, dynamic ones included, never nil.
func (i *Images) Broker() *config.Broker { return i.current.Load().broker }

// InTouch reports whether the node would know if something else had been agreed: it hears the controller, and has everything that was agreed when it
// began to. One that is not goes on with the image it has, and others may have been told to lead in its place.
func (i *Images) InTouch() bool { return i.inTouch.Load() }

// MayLag reports whether the node may lack changes that others have acted on, because it is cut off or its disk hangs.
// What they have stored then proves nothing about this node's cluster or logs.
func (i *Images) MayLag() bool {
	return !i.InTouch() || i.Outdated() || time.Duration(i.metadataFlushAge.Load()) > time.Second
}

// RequestSync asks for every change that the cluster has committed so far, and returns the number of the request. A
// node that is InTouch can still be seconds behind. It does not block.
func (i *Images) RequestSync() uint64 { return i.syncRequested.Add(1) }

// Synced returns the latest request of RequestSync whose changes are in every image that is loaded afterwards. It takes
// a few ticks of the controller, and does not advance without a quorum.
func (i *Images) Synced() uint64 { return i.synced.Load() }

// OnChange has f hear of every image from the first on, with what changed; of the first everything did, and the delta is empty. It is
// called on the controller's turn, after the image is in force and before any command that made it so is answered; it may only send.
// To be called once, before the controller is spawned.
func (i *Images) OnChange(f func(image.Delta)) { i.observe = f }

// ledBy changes who the controller is in the image in force. Nobody is told: nothing was agreed.
func (i *Images) ledBy(node protocol.NodeID) {
	now := i.current.Load()
	i.current.Store(&inForce{now.image.WithController(node), now.broker})
}

// lost says which nodes were lost a moment ago, in the image in force and those that follow. Nobody is told.
func (i *Images) lost(nodes []protocol.NodeID) {
	now := i.current.Load()
	i.current.Store(&inForce{now.image.WithLost(nodes), now.broker})
}

func (i *Images) store(m *image.Image, b *config.Broker, changed image.Delta) {
	i.current.Store(&inForce{m.WithLost(i.Load().Lost), b})
	if i.observe != nil {
		i.observe(changed)
	}
}
