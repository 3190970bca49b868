package cluster

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/troupe-broker/troupe/actors"
	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/cluster/config"
	"github.com/troupe-broker/troupe/cluster/image"
	"github.com/troupe-broker/troupe/cluster/raft"
)

const (
	// registerWait is how long a node may take to answer a registration.
	registerWait = 2 * time.Second
	// refusedMax is how long a broker goes on to ask that is told that another one has its place: that one may just be ending.
	refusedMax = 10 * time.Second
)

// ErrNotTaken is in the error of a node that the cluster does not take. The rest of the text says why, and what to do.
var ErrNotTaken = errors.New("the cluster rejected this node")

// registrar is the broker that says it is there: it registers with the controller of the cluster and then sends heartbeats.
type registrar struct {
	cfg          *Config
	ctx          *actors.Context
	registration *protocol.Registration

	opened  bool            // the metadata log is open, and registration is complete
	asking  uint64          // request that is not answered; 0 is none
	hint    protocol.NodeID // the controller, as another node said
	tries   int
	pause   time.Duration // before it asks again who said not to be the controller
	refused time.Duration // since when on the monotonic clock; 0: it was not
	told    int64         // Applied of the last heartbeat
	leaving bool          // the node is about to stop
	stalled bool          // its metadata is frozen on a full or hung disk; without heartbeats the controller fences it
	// rolledBack is that of the response to the registration.
	rolledBack bool
	// forkedSince is when the responses began to say that the controller lacks what the broker has applied, or 0.
	forkedSince time.Duration
	// taken are the nodes that take another process for this one, with what they say, and displacedFor how long there have been such.
	taken        map[protocol.NodeID]string
	displacedFor time.Duration
}

func newRegistrar(cfg *Config, ctx *actors.Context) *registrar {
	return &registrar{cfg: cfg, ctx: ctx, hint: protocol.NoNode, taken: map[protocol.NodeID]string{}, registration: &protocol.Registration{
		Node: cfg.Node, Incarnation: cfg.Incarnation, Member: MemberID(cfg.Directory), Rack: cfg.Rack, Listeners: cfg.Listeners, Peer: cfg.Peer, Clean: cfg.Clean,
		Agreed: config.Agreed(cfg.Static), Build: cfg.Build, Level: cfg.Level, ShutDownBy: cfg.ShutDownBy,
		Former: cfg.Former, Empty: cfg.Empty, SecretTopics: config.NamedSecretTopics(cfg.Static),
		Stores: config.StoreLocations(cfg.Static), Profile: config.ProfileOf(cfg.Static),
	}}
}

// registered reports whether the broker of this very process is part of the cluster, as far as it knows.
func (r *registrar) registered(b *broker) bool {
	n, ok := b.image.Node(r.cfg.Node)
	return ok && n.Incarnation == r.cfg.Incarnation
}

// forked reports whether the broker has applied an entry that the controller lacks. Raft misses that if both histories
// have used the same term.
func (r *registrar) forked(b *broker) bool {
	return r.rolledBack && b.image.Includes(r.registration.Seen.Position)
}

// errForked ends a node whose metadata log must be replaced.
var errForked = fmt.Errorf("%w, or that of another voter: the controller lacks committed entries", raft.ErrLost)

// checkFork fails once a fork has lasted too long for a snapshot to end it. A broker whose log is longer than the
// controller's ignores snapshots, and never sees its own registration.
func (r *registrar) checkFork(forked bool) error {
	if !forked {
		r.forkedSince = 0
	} else if r.forkedSince = cmp.Or(r.forkedSince, r.ctx.Mono()); r.ctx.Mono()-r.forkedSince > refusedMax {
		return errForked
	}
	return nil
}

// beat registers, or says that the broker is there. The controller itself need not be told.
func (r *registrar) beat(b *broker) {
	to := b.controller()
	switch {
	case to == r.cfg.Node, r.stalled, !r.opened:
	case r.registered(b):
		r.heartbeat(b, to)
		r.repeatProfile(b.image, to)
	case r.asking == 0:
		if pid := r.controllerOr(to); !pid.IsZero() {
			r.asking = r.ctx.Request(pid, &protocol.RegisterBroker{
				Cluster: r.cfg.ClusterID, Broker: *r.registration, Applied: b.image.Term().MetadataPosition,
			}, registerWait)
		}
	}
}

// repeatProfile registers again if the controller of an earlier release has ignored the profile, and this one would not.
func (r *registrar) repeatProfile(img *image.Image, to protocol.NodeID) {
	noted := slices.Equal(img.Notes(image.ProfileResource(r.cfg.Node)), r.registration.Profile)
	if noted || len(img.Notes(image.ProfileResource(to))) == 0 {
		return
	}
	if pid := r.cfg.Peers.Router(to, protocol.ControllerRouter); !pid.IsZero() {
		r.ctx.Send(pid, &protocol.RegisterBroker{Cluster: r.cfg.ClusterID, Broker: *r.registration})
	}
}

func (r *registrar) heartbeat(b *broker, to protocol.NodeID) {
	pid := r.cfg.Peers.Router(to, protocol.ControllerRouter)
	if pid.IsZero() {
		return
	}
	r.told = b.applied
	r.ctx.Send(pid, &protocol.BrokerHeartbeat{Node: r.cfg.Node, Incarnation: r.cfg.Incarnation, Applied: b.applied, Ready: b.published != nil, Leaving: r.leaving})
}

// applied tells the controller at once that more is in force here: somebody may wait for it.
func (r *registrar) applied(b *broker) {
	if to := b.controller(); b.applied > r.told && to != protocol.NoNode && to != r.cfg.Node {
		r.heartbeat(b, to)
	}
}

// controllerOr is the controller's actor or, as long as it is not known or not linked, that of some node, which knows more.
func (r *registrar) controllerOr(to protocol.NodeID) actors.PID {
	for _, node := range []protocol.NodeID{to, r.hint} {
		if pid := r.cfg.Peers.Router(node, protocol.ControllerRouter); !pid.IsZero() {
			return pid
		}
	}
	linked := r.cfg.Peers.Linked()
	if len(linked) == 0 {
		return actors.PID{}
	}
	r.tries++
	return r.cfg.Peers.Router(linked[r.tries%len(linked)], protocol.ControllerRouter)
}

// answered takes the answer to a registration. The error is the end of the node: it may not be part of this cluster.
func (r *registrar) answered(m *protocol.BrokerRegistered) error {
	r.asking = 0
	switch m.Code {
	case protocol.None:
		r.refused, r.rolledBack = 0, m.RolledBack
		return r.checkFork(m.Forked)
	case protocol.NotController:
		if r.hint = m.Controller; m.Peer != "" {
			r.cfg.Peers.Connect(m.Controller, m.Peer)
		}
	case protocol.RequestTimedOut, protocol.ThrottlingQuotaExceeded:
	default:
		if r.refused == 0 {
			r.refused = r.ctx.Mono()
			r.ctx.Logger().Warn("the cluster rejected this broker's registration", "code", m.Code.Name(), "reason", m.Reason)
		}
		if m.Code != protocol.DuplicateBrokerRegistration || r.ctx.Mono()-r.refused > refusedMax {
			return fmt.Errorf("%w: %s", ErrNotTaken, m.Reason)
		}
	}
	return nil
}

// registerPause is how long who was told by one node that it is not the controller waits at first before it asks another one, and registerPauseMax when it leaves
// that to the next heartbeat.
const (
	registerPause    = 5 * time.Millisecond
	registerPauseMax = 100 * time.Millisecond
)

// again is when to ask again after an answer; 0: with the next heartbeat. Nodes that start together do not know yet who the controller is, and soon do.
func (r *registrar) again(m *protocol.BrokerRegistered) time.Duration {
	if m.Code != protocol.NotController {
		r.pause = 0
		return 0
	}
	if r.pause = max(2*r.pause, registerPause); r.pause > registerPauseMax {
		return 0
	}
	return r.pause
}

// linked heeds whether another node takes another process for this one.
func (r *registrar) linked(m *LinkChanged) {
	r.pause = 0
	if delete(r.taken, m.Node); m.Taken != "" {
		r.taken[m.Node] = m.Taken
	}
}

// displaced is the end of a node that is not part of the cluster, since another process has had its place for too long to be ending. It is asked once in every
// interval, which are counted: a process that stood still has not heard yet what became true meanwhile.
func (r *registrar) displaced(b *broker, interval time.Duration) error {
	if r.displacedFor += interval; len(r.taken) == 0 || r.registered(b) {
		r.displacedFor = 0
	}
	if r.displacedFor <= refusedMax {
		return nil
	}
	return fmt.Errorf("%w: %s", ErrNotTaken, r.taken[slices.Min(slices.Collect(maps.Keys(r.taken)))])
}

func (r *registrar) timedOut() { r.asking, r.hint = 0, protocol.NoNode }
