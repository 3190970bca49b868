package migrate

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"net"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/troupe-broker/troupe/actors/connect/mirror/link"
	"github.com/troupe-broker/troupe/actors/env/sleep"
	"github.com/troupe-broker/troupe/actors/invariant"
	"github.com/troupe-broker/troupe/transport/admin/problem"
)

const (
	// syncInterval is the shortest pause between two synchronizations. A large cluster gets a longer one.
	syncInterval = 2 * time.Second
	// storedRows bounds the topics and the items of a stored status, which is written at most every statusInterval.
	storedRows     = 200
	statusInterval = 5 * time.Second
	// rateWindow is the time over which the rate and the estimate are averaged.
	rateWindow = 30 * time.Second
)

// RunOptions configure Run.
type RunOptions struct {
	// Once ends the run when the target has all that the source had at its start.
	Once bool
	// CopyAgain also copies the topics that were cut over and then deleted on the target.
	CopyAgain bool
	// Report, unless nil, is given each new status.
	Report func(*Status)
}

// Run stores the options and copies until ctx ends. It returns the last status. Problems of single topics or groups are
// items of the status, and unreachable clusters are retried.
func (m *Migration) Run(ctx context.Context, opts RunOptions) (*Status, error) {
	err := m.begin(ctx)
	if err == nil && opts.CopyAgain {
		err = m.link.CopyAgain(ctx)
	}
	if err != nil {
		return nil, err
	}
	r := &runner{Migration: m, RunOptions: opts, goal: goal{}, wake: make(chan struct{}, 1)}
	r.copier = m.link.Copier(link.CopyOptions{BytesPerSecond: m.options.Throttle})
	running, stop := context.WithCancel(ctx)
	var wg sync.WaitGroup
	wg.Go(func() { r.beat(running) })
	status, err := r.synchronize(running, sync.OnceFunc(func() { wg.Go(func() { r.copy(running) }) }))
	stop()
	wg.Wait()
	last, cancel := context.WithTimeout(context.WithoutCancel(ctx), syncInterval)
	defer cancel()
	_ = m.link.Store().Put(last, map[string]any{keyHeartbeat: nil}) // it expires anyway
	if status != nil {
		status.Running, status.SecondsLeft = false, nil
		m.publish(last, status)
	}
	return status, err
}

// begin refuses to start if the plan fails for the whole cluster, such as for lack of space or of an authorizer.
func (m *Migration) begin(ctx context.Context) error {
	plan, err := m.Plan(ctx)
	if plan == nil {
		return err
	}
	err = unhealthy("cannot start the migration", slices.DeleteFunc(plan.Items.In(link.Failed), func(i link.Item) bool {
		harms := i.Kind == link.KindACL && (i.Name == "*" || strings.HasPrefix(i.Name, ownTopicsPrefix))
		return i.Kind != link.KindCluster && !harms
	}))
	if err != nil {
		return err
	}
	brokers, err := m.config.Source.Admin.ListBrokers(ctx)
	if err = cmp.Or(err, m.link.Bind(ctx)); err != nil {
		return err
	}
	addresses := slices.Clone(m.config.Source.Config().Brokers)
	for _, b := range brokers {
		if address := net.JoinHostPort(b.Host, strconv.Itoa(int(b.Port))); !slices.Contains(addresses, address) {
			addresses = append(addresses, address)
		}
	}
	if err := m.link.Reserve(ctx); err != nil {
		return err
	}
	err = m.link.Store().Put(ctx, map[string]any{keyOptions: m.options, keyBrokers: addresses})
	m.stored = m.stored || err == nil
	return err
}

// runner is one call of Run.
type runner struct {
	*Migration
	RunOptions
	copier *link.Copier
	goal   goal
	wake   chan struct{} // the copier has caught up
	// Invariant: they are in the order of their times, and only synchronize uses them.
	samples []sample
	checked atomic.Bool // a round has ended, so diverged logs are known

	mu        sync.Mutex
	copying   link.Items // the failures of the last round
	heartbeat heartbeat
}

func (r *runner) copy(ctx context.Context) {
	for ctx.Err() == nil {
		round, before := r.copier.Follow, r.copier.Bytes()
		if r.Once {
			round = r.copier.CatchUp
		}
		items, err := round(ctx, syncInterval)
		if err != nil {
			items = clusterItem("copy", link.Pending, "%v", err)
		}
		r.mu.Lock()
		r.copying = items
		r.mu.Unlock()
		r.checked.Store(true)
		if idle := r.Once && r.copier.Bytes() == before; idle || err != nil {
			select {
			case r.wake <- struct{}{}:
			default:
			}
			sleep.For(ctx, time.Second)
		}
	}
}

func (r *runner) beat(ctx context.Context) {
	for ok := true; ok; ok = sleep.For(ctx, syncInterval) {
		r.mu.Lock()
		h := r.heartbeat
		r.mu.Unlock()
		h.Time = time.Now().UTC()
		_ = r.link.Store().Put(ctx, map[string]any{keyHeartbeat: h}) // synchronize reports the same error
	}
}

// stallMax is how long a run with Once continues without progress.
const stallMax = time.Minute

// synchronize copies everything but records, and reports. It calls created when the topics exist.
func (r *runner) synchronize(ctx context.Context, created func()) (status *Status, _ error) {
	var published time.Time
	var progress []link.PartitionProgress
	var missing link.Items
	for progressed := time.Now(); ; {
		began, checked := time.Now(), r.checked.Load()
		now, problems, err := r.link.Progress(ctx, nil, false) // first, so that the groups are not behind it
		var items link.Items
		if err == nil {
			progress = now
			items, err = r.link.Sync(ctx, link.Scope{})
		}
		created()
		if ctx.Err() != nil {
			break
		} else if errors.Is(err, link.ErrWrongCluster) {
			return status, explain(err)
		} else if err != nil {
			items = clusterItem("sync", link.Pending, "%v", err)
		}
		if r.replaced() {
			return nil, &problem.Error{What: "another troupe migrate start has changed the options, so this one stops"}
		}
		status = r.measure(progress, items, problems)
		if time.Since(published) > statusInterval {
			r.publish(ctx, status)
			published = time.Now()
		}
		if now := r.goal.missing(progress); !slices.Equal(now, missing) {
			progressed, missing = time.Now(), now
		}
		all := r.report(status.Items, missing)
		if r.Once && (settled(all) && checked || time.Since(progressed) > stallMax) {
			return status, unhealthy("the copy is incomplete", all.Differences())
		}
		select {
		case <-ctx.Done():
		case <-r.wake:
		case <-time.After(min(max(syncInterval, 4*time.Since(began)), heartbeatAge)):
		}
	}
	if r.Once {
		return status, ctx.Err()
	}
	return status, nil
}

func (r *runner) replaced() bool {
	var stored json.RawMessage
	own, _ := json.Marshal(r.options) // this type cannot fail
	return r.link.Store().Get(keyOptions, &stored) && !bytes.Equal(stored, own)
}

// sample is the state of the copy at one time.
type sample struct {
	time    time.Time
	copied  int64
	amounts Amounts
}

// estimate returns the rate, and the time until the lag is zero if it keeps shrinking as it has.
func estimate(first, last sample) (bytesPerSecond int64, secondsLeft *float64) {
	seconds := last.time.Sub(first.time).Seconds()
	if seconds <= 0 {
		return 0, nil
	}
	before, left := first.amounts.BytesLeft, last.amounts.BytesLeft
	if first.amounts.Bytes == 0 {
		before, left = first.amounts.Lag, last.amounts.Lag
	}
	if left < before && left > 0 {
		secondsLeft = new(seconds * float64(left) / float64(before-left))
	}
	return int64(float64(last.copied-first.copied) / seconds), secondsLeft
}

func (r *runner) measure(progress []link.PartitionProgress, items, problems link.Items) *Status {
	r.mu.Lock()
	s := r.status(progress, items, problems, r.copying)
	r.samples = append(r.samples, sample{time.Now(), r.copier.Bytes(), s.Amounts})
	for len(r.samples) > 2 && time.Since(r.samples[0].time) > rateWindow {
		r.samples = r.samples[1:]
	}
	s.addHeartbeat(r.link.Store())
	s.Running = true
	s.BytesPerSecond, s.SecondsLeft = estimate(r.samples[0], r.samples[len(r.samples)-1])
	failures := slices.CompactFunc(s.Items.In(link.Failed), func(a, b link.Item) bool {
		return a.Kind == b.Kind && a.Name == b.Name
	})
	r.heartbeat = heartbeat{s.Time, s.BytesPerSecond, s.SecondsLeft, s.Time, failures[:min(len(failures), storedRows)]}
	r.mu.Unlock()
	if r.Report != nil {
		r.Report(s)
	}
	return s
}

// publish stores the topics with the most lag and the worst items for List. A failure leaves an older status.
func (m *Migration) publish(ctx context.Context, status *Status) {
	invariant.Check(m.stored, "storing the status of a migration that has not started")
	s := *status
	s.Topics = slices.SortedStableFunc(slices.Values(s.Topics), func(a, b TopicStatus) int {
		return cmp.Compare(b.Lag, a.Lag)
	})
	s.Items = slices.Concat(s.Items.In(link.Failed), s.Items.In(link.Pending), s.Items.In(link.Changed, link.LeftOut))
	s.Omitted = max(0, len(s.Topics)-storedRows) + max(0, len(s.Items)-storedRows)
	s.Topics = append([]TopicStatus{}, s.Topics[:min(len(s.Topics), storedRows)]...)
	s.Items = append(link.Items{}, s.Items[:min(len(s.Items), storedRows)]...)
	_ = m.link.Store().Put(ctx, map[string]any{keyStatus: s})
}
