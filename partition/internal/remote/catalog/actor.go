package catalog

import (
	"errors"
	"time"

	"github.com/troupe-broker/troupe/actors"
	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/partition/internal/remote/bucket"
	"github.com/troupe-broker/troupe/partition/internal/remote/tiering"
)

const (
	// startTick is the time between looks at the metadata until the node is ready.
	startTick = 20 * time.Millisecond
	// readPatience is how long a new leader waits for the catalog before it accepts records without it.
	readPatience = 5 * time.Second
	// retryMax bounds the backoff after a failure.
	retryMax = 10 * time.Second
	// controllerTimeout bounds a request to the controller.
	controllerTimeout = 5 * time.Second
)

// The tasks that problems are reported for.
const (
	taskRead  = "catalog read"
	taskWrite = "catalog write"
	taskCheck = "access check"
	taskOwner = "ownership"
)

type (
	tick     struct{}
	readLate struct{ read int64 }
)

// actor does one thing at a time with the store.
type actor struct {
	Config
	*bucket.Problems
	ctx   *actors.Context
	store bucket.Client

	// Invariant: at most one read or write of the catalog is in flight, and none while activity is idle.
	activity activity
	access   access
	reading
	ownership
	placement
	switching

	// Invariant: a request stays queued or in flight until its Done is called, which happens once.
	commits   []*Commit
	claims    []*Claim
	conflicts int // races for an entry that were lost in a row

	epochs []protocol.UsedEpoch
	// Invariant: replies has one callback for each request to the controller that is in flight.
	replies map[uint64]func(error)

	// writeFailed says that the last write has failed. Only another one ends that problem.
	writeFailed bool

	checkAt time.Duration        // monotonic; the earliest next access check
	writeAt time.Duration        // monotonic; the earliest next write
	beatAt  time.Duration        // monotonic; the last heartbeat of any node
	noted   protocol.RemoteStore // in the metadata, as of beatAt
}

// New returns the actor's Spec. Its name must be that of Handle.PID.
func New(name string, c Config) actors.Spec {
	return actors.Spec{Name: name, New: func() actors.Actor {
		return &actor{Config: c, Problems: &c.Handle.Problems, replies: map[uint64]func(error){}}
	}}
}

// Receive implements actors.Actor.
func (a *actor) Receive(ctx *actors.Context, msg any) {
	switch m := msg.(type) {
	case actors.Started:
		a.ctx = ctx
		a.store = bucket.NewClient(ctx, a.Bucket)
		a.target = bucket.NewClient(ctx, a.Own)
		a.previous = bucket.NewClient(ctx, a.Previous)
		ctx.After(startTick, tick{})
	case tick:
		if a.Metadata().Ready {
			ctx.After(Tick(a.Interval), tick{})
		} else {
			ctx.After(startTick, tick{})
		}
	case *bucket.Step:
		m.Run()
	case *refresh:
		a.wanted = max(a.wanted, m.read)
	case readLate:
		a.attempted = max(a.attempted, m.read)
	case *Commit:
		a.commits = append(a.commits, m)
	case *Claim:
		a.claims = append(a.claims, m)
	case *MoveProgress:
		a.noteProgress(m, 0)
	case *RaiseEpoch:
		a.epochs = append(a.epochs, m.UsedEpoch)
	case *protocol.RemoteStoreNoted:
		a.replied(m.ID, m.Fault)
	case actors.RequestTimedOut:
		a.replied(m.ID, protocol.Fault{Code: protocol.RequestTimedOut})
	}
}

// EndTurn publishes the state, and begins what is due.
func (a *actor) EndTurn(ctx *actors.Context) {
	meta := a.Metadata()
	if !meta.Ready || a.ctx == nil {
		return
	}
	now := ctx.Mono()
	state := a.publish(meta)
	if a.access.needsCheck() && now >= a.checkAt {
		a.check()
	}
	a.followMove(meta)
	if len(a.epochs) > 0 {
		a.note(&protocol.NoteRemoteStore{Epochs: a.epochs}, func(error) {}) // replicas ask again
		a.epochs = nil
	}
	if a.activity != idle {
		a.awaitRead()
		return
	}
	if !state.Writable {
		a.finish(a.take(), nil, a.Handle.WhyReadOnly())
	}
	switch writes := now >= max(a.writeAt, a.pausedUntil); {
	case len(a.claims) > 0:
		a.claim(meta)
	case a.readOutdated(meta):
		a.read(nil, func(error) {})
	case a.dropDue(meta):
		a.dropTarget(meta)
	case a.switchDue(meta):
		a.switchStore(meta)
	case writes && len(a.commits) > 0:
		a.write(a.take(), false)
	case a.readDue(meta):
		a.read(nil, func(error) {})
	case writes && a.mayCreate(meta):
		a.create(meta)
	case writes && a.incomplete && state.Writable: // the next snapshot needs none of the lost entries
		if (a.catalog.Sequence+1)%a.SnapshotEvery == 0 {
			ctx.Logger().Warn("catalog entries were deleted from the object store: writing a new snapshot",
				"next", "remove any lifecycle rule that expires objects")
		}
		a.write(nil, true)
	case writes && a.mayWrite(meta) && a.heartbeatDue(meta):
		a.heartbeat()
	}
}

// publish derives the state from the last read and the metadata.
func (a *actor) publish(meta Metadata) *State {
	s := State{Unused: meta.Store.ID == "" && a.catalog == nil, Attempted: a.attempted}
	if c := a.catalog; c != nil && (meta.Store.ID == "" || meta.Store.ID == c.Store) {
		s.Catalog = c
		s.Read = a.lastRead
		s.Owned = a.mismatch == nil && owns(meta, c) && a.isRecorded(meta, c)
		if !owns(meta, c) {
			s.Fork = c.ForkSince(meta.Active.Claim, meta.Active.ForkEpoch)
		}
		s.Writable = a.mayWrite(meta) && meta.Store.ID == c.Store
	}
	a.reportOwner(meta)
	s.Ahead = !a.foreign && (meta.MayLag || s.Catalog != nil && !owns(meta, s.Catalog))
	if *a.Handle.State() != s {
		a.Handle.state.Store(&s)
		a.Published()
	}
	return &s
}

func (a *actor) check() {
	if a.access == accessNoDelete {
		a.access = accessRechecking
	} else {
		a.access = accessChecking
	}
	a.store.Check(func(usable bool, err error) {
		a.Report(a.ctx, taskCheck, err)
		a.checkAt = a.ctx.Mono() + min(a.Interval, retryMax)
		switch {
		case err == nil:
			a.access = accessComplete
		case usable:
			a.access = accessNoDelete
			a.checkAt += 100 * a.Interval // each run leaves an object that cannot be deleted
		default:
			a.access = accessUnproven
		}
	})
}

// errConflict is the error of a change that another one has overtaken. It can be repeated at once.
var errConflict = errors.New("the active store has just changed")

// note sends a request to the controller.
func (a *actor) note(m *protocol.NoteRemoteStore, then func(error)) {
	a.replies[a.ctx.Request(a.Controller(), m, controllerTimeout)] = then
}

func (a *actor) replied(id uint64, fault protocol.Fault) {
	then := a.replies[id]
	delete(a.replies, id)
	if !fault.Failed() {
		then(nil)
		return
	}
	if fault.Code == protocol.InvalidUpdateVersion {
		then(errConflict)
		return
	}
	then(&bucket.Error{Kind: bucket.Unavailable, Reason: "the controller: " + fault.Code.Name() + " " + fault.Reason})
}

func positionOf(p protocol.MetadataPosition) tiering.Position { return tiering.Position(p) }
