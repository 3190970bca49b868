package archiver

import (
	"encoding/json"
	"errors"
	"fmt"
	"time"

	"github.com/troupe-broker/troupe/actors"
	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/partition/internal/backup/points"
	"github.com/troupe-broker/troupe/partition/internal/remote/bucket"
)

const (
	// backoffMax bounds the pause after failed rounds.
	backoffMax = 10 * time.Second
	// pollEvery is the first pause while waiting for another actor's progress.
	pollEvery = 5 * time.Millisecond
)

var errNoSession = errors.New("the node has restarted, or another coordinator has begun an attempt")

// phase is the step of an agent's round. A round can end after any of them.
//
//	idle -> following -> planning -> uploading -> maintaining -> idle
type phase uint8

const (
	idle      phase = iota
	following       // loads the coordinator's last entry
	planning        // reads the views outside the actor; marks wait, so that no draft gets ahead of a first mark
	uploading
	maintaining // merges chunks and writes pages
)

// agent works in rounds, one at a time. It takes marks at once, also during a round.
type agent struct {
	task
	tiered bucket.Client
	quota  bucket.Quota
	pacer  bucket.Quota

	// wanted is the coordinator's last entry, and key the ID of its key.
	wanted  base
	key     string
	exclude []string
	series  Series
	catalog *points.Catalog // nil until one is loaded
	// Invariant: the basis of each draft is its log in catalog.
	drafts  map[protocol.TopicPartition]*draft
	discard bool                    // the next round drops them
	last    protocol.TopicPartition // large backlogs take turns

	session  *session // nil outside an attempt
	scans    map[protocol.TopicPartition]*scan
	scanning bool

	phase phase
	// Invariant: held is empty after a turn, unless the phase is planning.
	held    []*protocol.BackupStep
	due     bool          // a background round is wanted
	backoff time.Duration // Invariant: backoff <= backoffMax, and 0 after a successful round.
	retryAt time.Duration // monotonic
}

func (s *Service) newAgent() actors.Actor {
	return &agent{task: task{Service: s}, scans: map[protocol.TopicPartition]*scan{}}
}

// Receive implements actors.Actor.
func (a *agent) Receive(ctx *actors.Context, msg any) {
	if ticked := a.receive(ctx, msg); ticked {
		a.due = true
	}
	switch m := msg.(type) {
	case actors.Started:
		a.tiered = bucket.NewClient(ctx, &bucket.Bucket{Store: a.config.Tiered})
	case *protocol.BackupStep:
		a.held = append(a.held, m)
	case actors.Refusable:
		ctx.Send(m.Refused(actors.RefusedUnknown))
	}
}

// EndTurn serves the requests, and begins a round that is due.
func (a *agent) EndTurn(ctx *actors.Context) {
	if a.ctx == nil {
		return
	}
	for len(a.held) > 0 && a.phase != planning {
		m := a.held[0]
		a.held = a.held[1:]
		a.serve(m)
	}
	if s := a.session; s != nil && s.flush == nil && ctx.Mono() > s.expires {
		a.session = nil
	}
	switch s := a.session; {
	case a.phase != idle || a.wanted.Series == "":
	case s != nil && s.flush != nil:
		a.round(s)
	case s == nil && a.due && ctx.Mono() >= a.retryAt:
		a.due = false
		a.round(nil)
	}
}

func (a *agent) respond(m *protocol.BackupStep, r *response, err error) {
	out := &protocol.BackupStepDone{Answer: protocol.Answer{ID: m.ID}}
	switch {
	case isStoreError(err):
		out.Fault = protocol.Fault{Code: protocol.KafkaStorageError, Reason: err.Error()}
	case err != nil:
		out.Fault = protocol.Fault{Code: protocol.UnknownServerError, Reason: err.Error()}
	default:
		r.Offset = a.config.Metadata().Offset
		out.Body = encode(r)
	}
	a.ctx.Send(m.ReplyTo, out)
}

func (a *agent) serve(m *protocol.BackupStep) {
	r := &request{}
	if err := json.Unmarshal(m.Body, r); err != nil || r.Mark >= points.Marks {
		a.respond(m, nil, fmt.Errorf("invalid request: %v", err))
		return
	}
	if r.ListKeys {
		a.respond(m, &response{Keys: a.keys.IDs()}, nil)
		return
	}
	a.heard.Store(&r.Report)
	hasKey := len(a.keys.Using(r.Report.Key)) > 0
	if r.Report.Series != "" && hasKey {
		a.wanted = r.Report.base
		a.key = r.Report.Key
		a.exclude = r.Report.Exclude
	}
	if r.ends() || r.Mark == points.MarkFirst {
		a.endSession()
	}
	switch meta := a.config.Metadata(); {
	case r.ends():
		a.due = true
		a.discard = a.discard || r.Discard
		a.respond(m, &response{}, nil)
	case !meta.Ready || !meta.InTouch:
		a.respond(m, nil, errors.New("it is starting, or cannot reach the controller"))
	case !hasKey:
		a.respond(m, nil, storeError{errors.New("its backup.encryption.key lacks the key that the coordinator uses")})
	case r.Mark == points.MarkFirst:
		a.session = &session{attempt: r.Attempt, base: a.wanted, began: a.ctx.Now().UnixMilli()}
		fallthrough
	default:
		a.step(m, r)
	}
}

func (a *agent) step(m *protocol.BackupStep, r *request) {
	s := a.session
	if s == nil || s.attempt != r.Attempt {
		a.respond(m, nil, errNoSession)
		return
	}
	s.expires = a.ctx.Mono() + 3*a.stepTimeout()
	if r.Flush && a.config.Metadata().Offset < r.Offset {
		a.awaitMetadata(m, r, a.ctx.Mono()+a.stepTimeout())
		return
	}
	s.observe(a.config.Table, r.Mark)
	switch {
	case r.Settle:
		a.settle(s, func(err error) { a.respond(m, &response{}, err) })
	case r.Flush:
		s.flush = m
		s.redo = r.Redo
		s.patience = a.ctx.Mono() + a.config.Interval
	default:
		a.respond(m, &response{}, nil)
	}
}

func (a *agent) awaitMetadata(m *protocol.BackupStep, r *request, deadline time.Duration) {
	a.root.After(pollEvery, func() {
		switch {
		case a.config.Metadata().Offset >= r.Offset:
			a.step(m, r)
		case a.ctx.Mono() > deadline:
			a.respond(m, nil, errors.New("its metadata is behind"))
		default:
			a.awaitMetadata(m, r, deadline)
		}
	})
}

func (a *agent) endSession() {
	if s := a.session; s != nil && s.flush != nil {
		a.respond(s.flush, nil, errNoSession)
		s.flush = nil
	}
	a.session = nil
}

// storeError is a failure of the backup's store, or of its settings. It does not pass by itself.
type storeError struct{ error }

func (e storeError) Unwrap() error { return e.error }

func ofStore(err error) error {
	if err == nil {
		return nil
	}
	return storeError{err}
}

// round uploads what is due: for a session everything up to its last mark, otherwise whole chunks.
func (a *agent) round(s *session) {
	a.phase = following
	if a.discard {
		a.drafts = nil
		a.discard = false
	}
	var p *plan
	bucket.Steps(func(err error) { a.endRound(s, p, err) },
		a.follow,
		func(done func(error)) {
			if a.session != s { // an attempt has begun or ended meanwhile
				done(nil)
				return
			}
			p = &plan{session: s, now: a.ctx.Now().UnixMilli(), key: a.key, exclude: a.exclude}
			a.phase = planning
			a.root.Offload(func() error {
				a.plan(p)
				return nil
			}, func(error) {
				a.phase = uploading
				a.upload(p, done)
			})
		},
		func(done func(error)) {
			if p == nil || a.session != nil || p.more {
				done(nil)
				return
			}
			a.phase = maintaining
			a.maintain(p, done)
		})
}

func (a *agent) endRound(s *session, p *plan, err error) {
	a.phase = idle
	if err != nil {
		a.backoff = min(max(2*a.backoff, a.tickEvery()), backoffMax, a.config.Interval)
		a.retryAt = a.ctx.Mono() + a.backoff
	} else {
		a.backoff = 0
		a.due = a.due || p != nil && p.more
	}
	if s == nil || s != a.session || err == nil && p.more && a.ctx.Mono() < s.patience {
		return
	}
	m := s.flush
	s.flush = nil
	s.expires = a.ctx.Mono() + a.stepTimeout()
	if p == nil {
		a.respond(m, nil, err)
		return
	}
	a.respond(m, a.offer(s, err), nil)
}

// follow loads the coordinator's last entry, and keeps the drafts that are still valid after it.
func (a *agent) follow(done func(error)) {
	known, wanted := a.catalog, a.wanted
	if known != nil && known.ID == wanted.ID {
		done(nil)
		return
	}
	series := Open(a.root, wanted.Series)
	if known != nil && (a.series.Name != wanted.Series || known.Sequence >= wanted.Sequence) {
		known = nil
		a.catalog = nil
		a.drafts = nil
	}
	series.Load(known, wanted.Sequence, func(c *points.Catalog, err error) {
		if err == nil && c.ID != wanted.ID {
			err = errors.New("the store has another entry than the coordinator's")
		}
		if err != nil {
			done(storeError{fmt.Errorf("%w; all nodes must use the same store", err)})
			return
		}
		a.series = series
		a.catalog = c
		for tp, d := range a.drafts {
			if !d.rebase(c) {
				delete(a.drafts, tp)
			}
		}
		done(nil)
	})
}

// ticket is that of the objects that are uploaded now.
func (a *agent) ticket() int64 { return a.catalog.Sequence + 1 }

// offer returns the drafts and windows of a session. failure is that of its last round.
func (a *agent) offer(s *session, failure error) *response {
	r := &response{Floor: a.ticket(), Stuck: s.stuck}
	for _, tp := range s.partitions() {
		m, d := s.marked[tp], a.drafts[tp]
		if m.handle == nil {
			continue
		}
		o := offer{Partition: tp.String(), LeaderEpoch: m.epoch, Window: m.window}
		if d != nil && d.log != nil && d.checkedFor(m.handle, m.epoch) {
			o.Change = d.offer(a.catalog, fmt.Sprintf("%016x", a.ctx.Rand()))
			o.Floor = min(d.pending, a.ticket())
			if d.next != nil {
				r.Floor = min(r.Floor, d.next.pending)
			}
		}
		switch {
		case m.err != nil:
			o.Failure = m.err.Error()
		case m.upload == uploadComplete || !m.copied():
		case failure != nil:
			o.Failure = failure.Error()
			o.StoreFailed = true
		case m.retried != nil && d != nil && d.retries > retriesMax: // with slow reads, no session has its last retry
			o.Failure = m.retried.Error()
		default:
			o.Failure = "its upload has not caught up"
			o.Behind = true
		}
		r.Logs = append(r.Logs, o)
	}
	return r
}
