package instance

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/actors/streams"
)

const (
	// prepareWait bounds what Start asks of the brokers.
	prepareWait = time.Minute
	// restMin and restMax are how long a worker waits after it has lost the brokers, or the group.
	restMin, restMax = 100 * time.Millisecond, 10 * time.Second
)

// Instance is one of the running instances of an application. They share the work, wherever they are.
type Instance struct {
	Stats     Stats
	Topology  *streams.Topology
	site      *site
	shelf     *shelf
	endpoint  string
	transport http.RoundTripper
	globals   *globals
	patience  time.Duration // how long a commit may take before the instance counts as blocked
	doors     []*door       // by worker
	cancel    context.CancelFunc
	done      chan struct{}
	err       error
}

// Stats count since the start.
type Stats struct {
	Tasks      atomic.Int64 // active ones, now
	Restored   atomic.Int64 // records read from changelogs, by tasks and by copies
	Failed     atomic.Int64 // tasks that ended by an error of the application
	Records    atomic.Int64 // processed, those that were done again included
	Written    atomic.Int64
	Dropped    atomic.Int64 // without a key where one is needed, or too late
	Lag        atomic.Int64 // offsets that are not processed yet, as far as is known
	Unread     atomic.Int64 // left out, since they could not be read
	Skipped    atomic.Int64 // processing and production errors that a handler has skipped
	Deleted    atomic.Int64 // input offsets that were deleted before they were read
	Commits    atomic.Int64
	Committing atomic.Int64 // nanoseconds that they took
	Aborts     atomic.Int64 // times that something was done again
	Renewed    atomic.Int64 // times that the group was joined again after an error
}

// Start runs an application until Stop. It returns an error if the application is wrong, or a topic that it reads or writes is not there; from then on
// troubles with the brokers are in the log, and pass. ctx bounds the start only.
func Start(ctx context.Context, b *streams.Builder, c Config) (*Instance, error) {
	topology, err := b.Build()
	if err != nil {
		return nil, err
	}
	if _, _, err := splitEndpoint(c.Endpoint); err != nil && c.Endpoint != "" {
		return nil, err
	}
	if c = c.filled(); !c.AtLeastOnce && c.CommitInterval >= c.TransactionTimeout {
		return nil, fmt.Errorf("Config.CommitInterval is %v, but the brokers abort a transaction after %v: increase Config.TransactionTimeout", c.CommitInterval, c.TransactionTimeout)
	}
	options := append([]kgo.Opt{kgo.SeedBrokers(c.Brokers...)}, c.Client...)
	ctx, cancel := context.WithTimeout(ctx, prepareWait)
	defer cancel()
	cl, err := kgo.NewClient(options...)
	if err != nil {
		return nil, err
	}
	defer cl.Close()
	if topology.HasPatterns() {
		if c.Protocol == Streams {
			return nil, errors.New("streams groups do not support topic patterns: leave Config.Protocol empty")
		}
		c.Protocol = or(c.Protocol, Classic)
	}
	protocols, err := protocolsFor(ctx, cl, topology.Name, c)
	if err != nil {
		return nil, fmt.Errorf("starting %s: %w", topology.Name, err)
	}
	site, era, err := prepare(ctx, kadm.NewClient(cl), topology, c.ReplicationFactor)
	if err == nil {
		err = configureTopics(ctx, kadm.NewClient(cl), topology, c.Log)
	}
	if err != nil {
		return nil, fmt.Errorf("starting %s: %w", topology.Name, err)
	}
	var stores Stores
	if c.Stores != nil {
		if stores, err = c.Stores(topology, era); err != nil {
			return nil, err
		}
	}
	shelf, err := newShelf(topology, stores)
	if err != nil {
		return nil, err
	}
	i := &Instance{Topology: topology, site: site, shelf: shelf, endpoint: c.Endpoint, transport: c.Transport, done: make(chan struct{})}
	i.launch(c, options, protocols)
	if c.OnStatus != nil {
		go i.watchStatus(c.OnStatus)
	}
	return i, nil
}

// launch starts the workers, and who reads the global tables.
func (i *Instance) launch(c Config, options []kgo.Opt, protocols []Protocol) {
	topology, shelf, process := i.Topology, i.shelf, or(c.InstanceID, unique())
	running, stop := context.WithCancel(context.Background())
	i.cancel, i.patience = stop, c.TransactionTimeout
	errs := make([]error, c.Workers)
	var working sync.WaitGroup
	i.globals = &globals{topics: topology.Globals, stats: &i.Stats, whole: make(chan struct{})}
	if len(topology.Globals) == 0 {
		i.globals.use(streams.GlobalRows{})
	} else {
		working.Go(func() { // which has nothing to commit, and so no error for Stop
			_ = persist(running, func() error { return i.globals.run(running, options) }, func(err error, rest time.Duration) {
				i.globals.trouble.Store(new("cannot read the global tables: " + err.Error()))
				c.Log.Warn("cannot read the global tables; retrying", "application", topology.Name, "after", rest, "error", err)
			})
		})
	}
	for n := range c.Workers {
		at := &door{questions: make(chan *question, doorSize)}
		i.doors = append(i.doors, at)
		working.Go(func() {
			errs[n] = i.run(running, func() *worker {
				m := &member{Config: c, shelf: shelf, topology: topology, process: process}
				if c.InstanceID != "" {
					m.instance = new(fmt.Sprintf("%s-%d", c.InstanceID, n+1))
				}
				return &worker{Config: c, topology: topology, stats: &i.Stats, options: options, protocols: protocols, site: i.site, shelf: shelf, globals: i.globals, member: m, door: at}
			})
		})
	}
	go func() {
		defer close(i.done)
		working.Wait()
		i.err = errors.Join(errors.Join(errs...), shelf.close())
	}()
}

// run has a worker work until ctx is done. After an error another one takes its place.
func (i *Instance) run(ctx context.Context, begin func() *worker) error {
	var w *worker
	err := persist(ctx, func() error { w = begin(); return w.run(ctx) }, func(err error, rest time.Duration) {
		i.Stats.Renewed.Add(1)
		w.door.state.Store(&WorkerState{Trouble: err.Error()})
		if rest > restMin { // it keeps failing, and is not healthy between two errors
			w.door.failing.Store(&failing{err.Error(), time.Now().Add(rest + unreachableMost)})
		}
		w.Log.Warn("rejoining the group", "application", i.Topology.Name, "after", rest, "error", err)
	})
	if !w.open { // whatever has ended it, nothing is left to do again
		return nil
	}
	return err
}

// persist calls do again and again until it has no error or ctx is done, with a rest in between that failed is told of. Its error is that of the call during which ctx ended.
func persist(ctx context.Context, do func() error, failed func(err error, rest time.Duration)) error {
	for rest := restMin; ; rest = min(2*rest, restMax) {
		began := time.Now()
		err := do()
		if err == nil || ctx.Err() != nil {
			return err
		}
		if time.Since(began) > restMax {
			rest = restMin
		}
		failed(err, rest)
		select {
		case <-ctx.Done():
			return nil
		case <-time.After(rest):
		}
	}
}

// Stop commits what is done and leaves the work to the other instances. Its error says what could not be committed: that is done again.
func (i *Instance) Stop(ctx context.Context) error {
	i.cancel()
	select {
	case <-i.done:
		return i.err
	case <-ctx.Done():
		return errors.Join(errors.New("the application has not finished stopping"), ctx.Err())
	}
}
