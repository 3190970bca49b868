package worker

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"net"
	"net/url"
	"os"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/actors/connect/secret"
	"github.com/troupe-broker/troupe/actors/connect/task"
	"github.com/troupe-broker/troupe/actors/mutation"
)

// sayWait bounds how long a task that has stopped waits for everybody to know.
const sayWait = 5 * time.Second

// Worker runs its share of the connectors and tasks of a group. It is a Herder.
type Worker struct {
	Config
	name    string // host:port of URL: the worker_id of statuses
	host    string // the machine
	cluster string
	secrets secret.Providers
	notes   *notes
	offsets *task.Offsets
	group   *group
	beside  context.Context // of everything that runs beside tasks
	end     context.CancelFunc
	running sync.WaitGroup // all of that
	begun   chan struct{}  // closed by the first assignment
	wake    chan struct{}  // has one when something has changed here

	deciding chan struct{} // has one while somebody changes configurations, from looking to having written
	unread   bool          // guarded by deciding: who wrote last has not waited until it was read

	mu       sync.Mutex
	member   string // guarded by mu, as is all that follows
	gone     string // the member that this worker was last, and is no more
	leader   string // the member that is it
	peers    []peer
	leases   map[lease]bool // what the group has given
	tasks    map[lease]*taskUnit
	stopping bool
	office   *office // nil unless this worker leads
	// connectors are the units of all of them while this worker leads.
	connectors map[string]*connectorUnit
	shared     sharing // as the leader decided last
	watched    map[string]context.CancelFunc
}

var _ Herder = (*Worker)(nil)

// Start has a worker join its group. It returns when it has been given its share, or an error that says what to change. Stop ends it.
func Start(ctx context.Context, c Config) (*Worker, error) {
	c.Settings = Settings.Filled(c.Settings)
	if wrong := Settings.Check(c.Settings); len(wrong) > 0 {
		var all []string
		for _, name := range slices.Sorted(maps.Keys(wrong)) {
			all = append(all, wrong[name]...)
		}
		return nil, fmt.Errorf("worker configuration: %s", strings.Join(all, "; "))
	}
	if c.Log == nil {
		c.Log = slog.Default()
	}
	if c.dial == nil {
		c.dial = (&net.Dialer{Timeout: time.Second}).DialContext
	}
	w := &Worker{
		Config: c, name: hostOf(c.URL), begun: make(chan struct{}), wake: make(chan struct{}, 1), deciding: make(chan struct{}, 1),
		leases: map[lease]bool{}, tasks: map[lease]*taskUnit{}, connectors: map[string]*connectorUnit{}, watched: map[string]context.CancelFunc{},
	}
	w.host, _ = os.Hostname() // without a name nobody is taken for a former self
	w.Client = slices.Concat([]kgo.Opt{kgo.ClientID(w.self().clientID())}, w.Client)
	var err error
	if w.secrets, err = secret.New(c.Settings); err != nil {
		return nil, err
	}
	if w.notes, err = openNotes(ctx, &w.Config, w.wished); err != nil {
		return nil, err
	}
	if w.offsets, err = task.OpenOffsets(ctx, c.Settings, w.client(), c.Log); err != nil {
		w.notes.close()
		return nil, err
	}
	if found, err := kadm.NewClient(w.notes.client).BrokerMetadata(ctx); err == nil {
		w.cluster = found.Cluster
	}
	if err := w.join(ctx); err != nil {
		return nil, err
	}
	return w, nil
}

// join begins everything that runs beside tasks.
func (w *Worker) join(ctx context.Context) error {
	w.group = &group{
		id: w.Settings["group.id"], client: w.notes.client, log: w.Log, generation: -1,
		session: w.Settings.Millis("session.timeout.ms"), rebalance: w.Settings.Millis("rebalance.timeout.ms"), between: w.Settings.Millis("heartbeat.interval.ms"),
		self: w.self, lead: w.lead, given: w.given, lost: w.lost, again: make(chan struct{}, 1), refused: make(chan error, 1),
	}
	w.beside, w.end = context.WithCancel(context.Background())
	if err := w.group.succeed(ctx, w.self()); err != nil {
		w.Log.Warn("cannot check for a previous instance of this worker; if there is one, the rebalance waits for its session timeout", "group", w.group.id, "error", err)
	}
	w.running.Go(func() { w.group.run(w.beside) })
	w.running.Go(func() { w.tend(w.beside) })
	w.running.Go(func() { w.restate(w.beside) })
	var err error
	select {
	case <-w.begun:
		return nil
	case err = <-w.group.refused:
	case <-ctx.Done():
		err = fmt.Errorf("joining group %s: %w", w.group.id, context.Cause(ctx))
	}
	return errors.Join(err, w.Stop(context.WithoutCancel(ctx)))
}

// Stop ends all tasks, commits what they did, and leaves them to others. Its error says which have not ended when ctx does: the group waits for them until the session
// of this worker has ended.
func (w *Worker) Stop(ctx context.Context) error {
	w.mu.Lock()
	w.stopping, w.leases = true, map[lease]bool{}
	w.arrange()
	ending := map[string]<-chan struct{}{}
	for l, u := range w.tasks {
		ending["task "+l.String()] = u.ended
	}
	for name, u := range w.connectors {
		ending["connector "+name] = u.ended
	}
	w.mu.Unlock()
	if mutation.Is(mutation.LeaveFirst) {
		w.end()
	}
	var late []string
	for name, ended := range ending {
		select {
		case <-ended:
		case <-ctx.Done():
			late = append(late, name)
		}
	}
	w.group.stay.Store(len(late) > 0)
	w.end()
	w.running.Wait()
	if w.office != nil {
		w.office.leave()
	}
	_ = w.notes.client.Flush(ctx)
	w.notes.close()
	w.offsets.Close()
	if len(late) > 0 {
		slices.Sort(late)
		return fmt.Errorf("timed out stopping: %s", strings.Join(late, ", "))
	}
	return nil
}

// tend does what has to be done whenever something has changed, here or in the configurations. Statuses decide nothing, and each task that moves writes some.
func (w *Worker) tend(ctx context.Context) {
	for {
		w.mu.Lock()
		w.arrange()
		w.mu.Unlock()
		select {
		case <-w.notes.configured:
		case <-w.wake:
		case <-ctx.Done():
			return
		}
	}
}

func (w *Worker) stir() { signal(w.wake) }

// arrange has exactly that run which this worker was given, and which the topics know. Called with mu held.
func (w *Worker) arrange() {
	for l, u := range w.tasks {
		if !w.leases[l] && (w.stopping || !mutation.Is(mutation.RevokedGoesOn)) {
			u.stop(nil)
		}
	}
	for l := range w.leases {
		if w.tasks[l] == nil && w.free(l) {
			w.begin(l)
		}
	}
	for l, u := range w.tasks {
		u.pause.Set(look(w.notes, func(known *ledger) bool {
			e := known.find(l.Connector)
			return e != nil && e.goal() == StatePaused && !mutation.Is(mutation.PauseUnheard)
		}))
	}
	w.conduct()
}

// free reports whether nothing of a connector is left here that was taken away.
func (w *Worker) free(l lease) bool {
	for has := range w.tasks {
		if has.Connector == l.Connector && (!w.leases[has] && !mutation.Is(mutation.MixOwnConfigurations) || has.Task == l.Task) {
			return false
		}
	}
	return true
}

// self is how this worker describes itself to the leader. What it was given counts as running from then on, also before it has begun.
func (w *Worker) self() member {
	w.mu.Lock()
	defer w.mu.Unlock()
	m := member{URL: w.URL, Host: w.host, Running: slices.Collect(maps.Keys(w.leases))}
	for l := range w.tasks {
		if !w.leases[l] && !mutation.Is(mutation.GiveWhileEnding) {
			m.Ending = append(m.Ending, l)
		}
	}
	return m
}

// given takes what the leader has decided.
func (w *Worker) given(id string, a assignment) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.stopping || id == w.gone {
		return
	}
	before := w.leases
	w.member, w.leader, w.peers, w.leases = id, a.Leader, a.Members, map[lease]bool{}
	for _, l := range a.Leases {
		w.leases[l] = true
	}
	for l := range before {
		if !w.leases[l] && w.tasks[l] == nil {
			w.group.rejoin() // it had not begun, so that nobody has to stop
		}
	}
	if w.leader != w.member {
		w.resign()
	}
	w.arrange()
	w.watch()
	select {
	case <-w.begun:
	default:
		close(w.begun)
	}
}

// lost stops everything: others may have it soon, or already.
func (w *Worker) lost(id string, reason error) {
	w.Log.Warn("this worker is no longer a member of its group: stopping its tasks and rejoining", "group", w.group.id, "error", reason)
	w.mu.Lock()
	defer w.mu.Unlock()
	if mutation.Is(mutation.LostGoesOn) {
		return
	}
	w.gone, w.member, w.leader, w.leases = id, "", "", map[lease]bool{}
	w.resign()
	for _, u := range w.tasks {
		u.lost.Store(true)
		u.stop(nil)
		u.abandon()
	}
	w.arrange()
}

// watch has somebody notice for each other worker when its process ends. Called with mu held.
func (w *Worker) watch() {
	for id, stop := range w.watched {
		if !slices.ContainsFunc(w.peers, func(p peer) bool { return p.ID == id }) {
			stop()
			delete(w.watched, id)
		}
	}
	for _, p := range w.peers {
		if p.ID == w.member || w.watched[p.ID] != nil || p.Host != w.host && hidden(p.URL) {
			continue
		}
		ctx, stop := context.WithCancel(w.beside)
		w.watched[p.ID] = stop
		w.running.Go(func() {
			if !mourn(ctx, p, w.dial) {
				return
			}
			w.Log.Info("another worker has exited; reassigning its tasks", "worker", p.URL)
			if err := w.group.remove(ctx, p.ID); err != nil && ctx.Err() == nil {
				w.Log.Warn("cannot remove the worker from the group; the rebalance waits for its session timeout", "worker", p.URL, "error", err)
			}
			w.group.rejoin()
		})
	}
}

// hostOf is the host and port of a URL, by which statuses name a worker.
func hostOf(of string) string {
	u, err := url.Parse(of)
	if err != nil {
		return ""
	}
	return u.Host
}
