package tables

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"runtime/debug"
	"sync"
	"time"

	"github.com/troupe-broker/troupe/actors/connect"
	"github.com/troupe-broker/troupe/actors/env/sleep"
	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/cluster/config"
	"github.com/troupe-broker/troupe/cluster/image"
)

const (
	backoffMin, backoffMax = 100 * time.Millisecond, 5 * time.Second
	// stoppedBackoff is how often a stopped table looks whether an operator has removed the cause.
	stoppedBackoff = 15 * time.Second
	// pollMax bounds the time between two looks at the ends of the partitions.
	pollMax = time.Second
)

// runner keeps one topic's table up to date, with one set of settings.
type runner struct {
	service  *Service
	topic    string
	settings connect.Config
	interval time.Duration
	source   source
	log      *slog.Logger
	cancel   func()
	polled   chan struct{} // report has new ends
	report   report

	failed   bool          // the last session did, and there has been no flush since
	patience time.Duration // of its turns
}

func newRunner(s *Service, t *image.Topic, settings connect.Config) *runner {
	const year = 365 * 24 * 3600 * 1000
	interval := min(settings.Int("iceberg.commit.interval.ms"), year)
	r := &runner{
		service: s, topic: t.Name, settings: settings, interval: time.Duration(interval) * time.Millisecond,
		source: source{s.node, s.clock, t.ID, settings}, polled: make(chan struct{}, 1), patience: patienceMin,
		log: slog.New(&onceHandler{s.log.Handler(), new(sync.Map)}).With("topic", t.Name),
	}
	r.report.table = protocol.TableStatus{
		Topic: t.Name, Namespace: s.settings.String(config.IcebergNamespace), Name: settings[config.IcebergTable],
		State: protocol.TableStarting, Interval: interval,
	}
	r.report.table.Rebuild.ID = settings.Int(config.IcebergRebuild)
	return r
}

// run starts a session again whenever one fails.
func (r *runner) run(ctx context.Context) {
	var polling sync.WaitGroup
	defer polling.Wait()
	polling.Go(func() { r.poll(ctx) })
	for backoff := backoffMin; ; backoff = min(2*backoff, backoffMax) {
		began := time.Now()
		images := r.source.node.Images()
		start := images.Load()
		err := unlessLagging(ctx, r.session(ctx), images, r.source.id, start)
		if ctx.Err() != nil {
			return
		}
		r.report.update(func() { r.report.earlier = r.report.table })
		if !errors.Is(err, errStarting) {
			r.setProblem(err)
			r.failed = true
		}
		if errors.Is(err, errEvicted) {
			r.patience = min(2*r.patience, patienceMax)
		}
		if !isTransient(err) {
			backoff = stoppedBackoff
		} else if time.Since(began) > backoffMax {
			backoff = backoffMin
		}
		if !sleep.For(ctx, backoff) {
			return
		}
	}
}

// poll runs beside the session, so that the lag is current while that waits for the store.
func (r *runner) poll(ctx context.Context) {
	for ok := true; ok; ok = sleep.For(ctx, min(r.interval/2, pollMax)) {
		r.report.setEnds(r.source.stableOffsets(ctx))
		r.publishOffsets()
		select {
		case r.polled <- struct{}{}:
		default:
		}
	}
}

// setProblem logs when the table starts or stops having one.
func (r *runner) setProblem(err error) {
	var before error
	r.report.update(func() { before, r.report.problem = r.report.problem, err })
	switch {
	case err == nil && before != nil:
		r.log.Info("the Iceberg table continues")
	case err != nil && !isTransient(err) && (before == nil || before.Error() != err.Error()):
		r.log.Error("the Iceberg table has stopped", "error", err)
	case err != nil && before == nil:
		r.log.Warn("cannot write the Iceberg table; retrying", "error", describe(err))
	}
}

// session returns only with an error. A panic stops the table, and not the broker.
func (r *runner) session(ctx context.Context) (err error) {
	defer func() {
		if p := recover(); p != nil {
			r.log.Error("panic while writing an Iceberg table; this is a bug", "panic", p,
				"stack", string(debug.Stack()))
			err = fmt.Errorf("panic: %v", p)
		}
	}()
	lake, err := r.service.openLake()
	if err != nil {
		return err
	}
	if err := r.service.checkStore(); err != nil {
		return err
	}
	if err := r.checkBranch(); err != nil {
		return err
	}
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	s := &session{runner: r, lake: lake, sink: lake.NewSink(), evict: cancel}
	defer s.endTurn() // after the sink has released its memory
	defer s.sink.Stop()
	if err := s.sink.Start(ctx, connect.SinkTask{Config: r.settings, Log: r.log, Topics: &r.source}); err != nil {
		return err
	}
	err = s.run(ctx)
	return cmp.Or(context.Cause(ctx), err)
}

// onceHandler logs each message of connect.Warn once, as a Connect worker does.
type onceHandler struct {
	slog.Handler
	seen *sync.Map
}

func (h *onceHandler) WithAttrs(attrs []slog.Attr) slog.Handler {
	return &onceHandler{h.Handler.WithAttrs(attrs), h.seen}
}

func (h *onceHandler) Handle(ctx context.Context, r slog.Record) error {
	for a := range r.Attrs {
		if a.Key == connect.ResolvedAttribute {
			h.seen.Delete(a.Value.String())
		}
		if a.Key == connect.StatusAttribute {
			if _, seen := h.seen.LoadOrStore(r.Message, true); seen {
				return nil
			}
		}
	}
	return h.Handler.Handle(ctx, r)
}
