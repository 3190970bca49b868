package archiver

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/troupe-broker/troupe/actors"
	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/partition/internal/backup/points"
	"github.com/troupe-broker/troupe/partition/internal/remote/bucket"
	"github.com/troupe-broker/troupe/partition/internal/remote/tiering"
)

// uploadTimeout is how long an agent may take beyond its patience to finish a round.
const uploadTimeout = 10 * time.Minute

// written is the last entry of the cluster's series.
type written struct {
	series  string
	catalog *points.Catalog
}

// coordinator makes one attempt at a time.
type coordinator struct {
	task
	series Series
	// catalog is nil until the series is known. Invariant: its entry was read from the store or created there.
	catalog *points.Catalog
	checked bool // the store has passed its access check
	// lags has the series whose positions the metadata lacks, until one is chosen.
	lags map[string]tiering.LagCheck
	// doubted is the last audit whose damage to the entries was acted on.
	doubted *audited
	// lost says that the store lacks the series that the cluster remembers.
	lost error
	// key is the ID of the key that encrypts. rotation says why that is not the first one.
	key, rotation string
	// exclude has the patterns of the current or last attempt.
	exclude []string
	// lastPoint is the catalog of the latest restore point, or nil.
	lastPoint *points.Catalog
	// failingSince has the partitions that have failed in every attempt since a monotonic time.
	failingSince map[protocol.TopicPartition]time.Duration

	attempt *attempt      // nil between them
	failure error         // of the last attempt
	backoff time.Duration // Invariant: at most half of the interval, and 0 after a restore point.
	nextAt  time.Duration // monotonic; when the next attempt is due
	entryAt time.Duration // monotonic; when the last entry was written
}

func (s *Service) newCoordinator() actors.Actor {
	return &coordinator{task: task{Service: s}, key: s.keys.ID(), lags: map[string]tiering.LagCheck{}}
}

// Receive implements actors.Actor.
func (c *coordinator) Receive(ctx *actors.Context, msg any) {
	if !c.receive(ctx, msg) {
		return
	}
	meta := c.config.Metadata()
	switch a := c.attempt; {
	case a != nil:
		if a.cancel != nil && slices.ContainsFunc(a.nodes, func(n protocol.NodeID) bool {
			return a.waiting[n] && !slices.Contains(meta.Live, n)
		}) {
			a.cancel(errors.New("a node has left the cluster"))
		}
	case !meta.Ready || len(meta.Live) == 0 || meta.Live[0] != c.config.Node:
		c.catalog = nil
		c.lastPoint = nil
		c.failingSince = nil
		c.failure = nil
		c.nextAt = 0
		c.entryAt = 0
		c.backoff = 0
		c.latest.Store(nil)
	case ctx.Mono() >= c.nextAt:
		c.begin(meta)
	}
}

func (c *coordinator) begin(meta Metadata) {
	a := &attempt{coordinator: c, id: c.ctx.Rand(), began: c.ctx.Mono(), meta: meta, nodes: meta.Live}
	a.failing = map[protocol.TopicPartition]time.Duration{}
	c.exclude = meta.Exclude
	c.attempt = a
	mark := func(mark int, settle bool) func(func(error)) {
		return func(done func(error)) { a.ask(&request{Mark: mark, Settle: settle}, c.stepTimeout(), done) }
	}
	bucket.Steps(func(err error) { c.end(a, err) },
		a.check, a.open, a.awaitAudit, a.remember, a.loadLastPoint, a.checkLeaders, a.agreeOnKey,
		mark(points.MarkFirst, false), mark(points.MarkPlain, true), mark(points.MarkSeed, false),
		mark(points.MarkLimit, false), mark(-1, true), mark(points.MarkLast, false),
		a.awaitMetadata, a.flush, a.resolve, a.confirmUploads, a.storeSettings, a.write)
}

func (c *coordinator) end(a *attempt, err error) {
	c.attempt = nil
	err = cmp.Or(err, a.incomplete)
	switch now := c.ctx.Mono(); {
	case err == nil:
		c.nextAt = a.began + c.config.Interval - c.tickEvery()/2
		c.backoff = 0
		if c.failure != nil {
			c.ctx.Logger().Info("wrote a restore point again", "point", c.catalog.Latest.Point)
		}
	case a.outcome == behind || a.outcome == resolving:
		c.nextAt = now
	default:
		c.backoff = min(max(2*c.backoff, c.tickEvery()), c.config.Interval/2)
		c.nextAt = now + c.backoff
	}
	if err != nil && (c.failure == nil || isStoreError(err) != isStoreError(c.failure)) {
		c.ctx.Logger().Warn("cannot write a restore point; retrying", "error", err)
	}
	if err == nil && len(a.omitted.Lacking) > len(a.lacked) {
		c.ctx.Logger().Warn("wrote a partial restore point", "reason", a.omitted.Summary())
	}
	c.failure = err
	if c.catalog != nil {
		c.latest.Store(&written{c.series.Name, c.catalog})
	}
	body := encode(&request{Mark: -1, Report: c.report(), Discard: a.discard})
	for _, node := range c.config.Metadata().Live {
		if to := c.reach(node); !to.IsZero() {
			c.system.Ask(to, &protocol.BackupStep{Body: body}, c.stepTimeout(), func(any, error) {})
		}
	}
}

func isStoreError(err error) bool { return errors.As(err, &storeError{}) }

func (c *coordinator) report() report {
	r := report{Coordinator: c.config.Node, Key: c.key, Warning: c.rotation, Exclude: c.exclude}
	if known := c.catalog; known != nil {
		r.base = base{c.series.Name, known.Sequence, known.ID}
		r.Latest = known.Latest
		r.Oldest = known.Oldest
		r.Bytes = known.Bytes
	} else if was := c.heard.Load(); was != nil {
		r.Latest, r.Oldest, r.Bytes = was.Latest, was.Oldest, was.Bytes
	}
	if f := c.currentFindings(); f != nil {
		r.Pins = f.pins
		if f.err != nil {
			r.Problem = f.err.Error()
		}
	}
	if c.catalog != nil {
		c.reportDamage(&r)
	}
	c.reportOmissions(&r)
	if c.lost != nil {
		r.Problem = c.lost.Error()
	}
	if c.failure != nil {
		r.Failure = c.failure.Error()
		if isStoreError(c.failure) {
			r.Problem = r.Failure
		}
	}
	return r
}

// currentFindings returns the collector's for the series, or nil.
func (c *coordinator) currentFindings() *findings {
	if f := c.findings.Load(); f != nil && f.series == c.series.Name {
		return f
	}
	return nil
}

func (c *coordinator) reach(node protocol.NodeID) actors.PID {
	if node == c.config.Node {
		return c.agent
	}
	return c.config.Reach(node)
}

// ask sends a request to every agent, and keeps their responses.
func (a *attempt) ask(r *request, timeout time.Duration, then func(error)) {
	r.Attempt = a.id
	r.Extended = true
	r.Report = a.report()
	body, responses, waiting := encode(r), map[protocol.NodeID]*response{}, map[protocol.NodeID]bool{}
	ended := false
	finish := func(err error) {
		if !ended {
			ended = true
			a.cancel = nil
			a.responses = responses
			then(err)
		}
	}
	a.cancel = finish
	a.waiting = waiting
	for _, node := range a.nodes {
		if a.reach(node).IsZero() {
			finish(fmt.Errorf("there is no link to node %d", node))
			return
		}
		waiting[node] = true
	}
	loop := a.root
	for _, node := range a.nodes {
		a.system.Ask(a.reach(node), &protocol.BackupStep{Body: body}, timeout, func(reply any, err error) {
			loop.Resume(func() {
				out := &response{}
				loop.Offload(func() error { return decodeResponse(reply, err, out) }, func(err error) {
					delete(waiting, node)
					if err != nil {
						finish(fmt.Errorf("node %d: %w", node, err))
						return
					}
					responses[node] = out
					if len(waiting) == 0 {
						finish(nil)
					}
				})
			})
		})
	}
}

func decodeResponse(reply any, err error, into *response) error {
	m, ok := reply.(*protocol.BackupStepDone)
	switch {
	case err != nil:
		return err
	case !ok:
		return fmt.Errorf("unexpected response %T", reply)
	case m.Code == protocol.KafkaStorageError:
		return storeError{errors.New(m.Reason)}
	case m.Failed():
		return errors.New(m.Reason)
	}
	return json.Unmarshal(m.Body, into)
}
