package restore

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/troupe-broker/troupe/actors"
	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/cluster/config"
	"github.com/troupe-broker/troupe/partition"
	"github.com/troupe-broker/troupe/partition/backup"
)

const (
	// lookEvery is the time between looks at a restore that waits, and retryMax bounds the pause after a failure.
	lookEvery, retryMax = 100 * time.Millisecond, 5 * time.Second
	// requestTimeout bounds a request to another actor.
	requestTimeout = 30 * time.Second
	// pinFor is how long the pin of an abandoned restore stays. pinEvery is the time between renewals.
	pinFor, pinEvery = 24 * time.Hour, time.Hour
	// progressEvery is the time between log lines about the copy, and readEvery between reads of the catalog for it.
	progressEvery, readEvery = 10 * time.Second, time.Second
)

type (
	wake struct{}
	look struct{}
	// topicRequest is bounded by the connections of administrators.
	topicRequest struct {
		actors.Unrefused
		backup.TopicRequest
		by   protocol.Requester
		done func(*backup.Plan, protocol.Fault)
	}
)

// restorer is the actor.
type restorer struct {
	*Service
	ctx     *actors.Context
	loop    backup.Loop
	jobs    map[string]*job
	plans   int  // in flight. Invariant: 0 <= plans <= plansMax.
	looking bool // a look is scheduled
}

// jobState is this node's part in a restore. The progress of the restore is its protocol.RestorePhase.
//
//	watching -> working: the node is the lowest live one, and retryAt has passed
//	working -> watching: the step has succeeded or failed
type jobState uint8

const (
	watching jobState = iota // follows the metadata and the catalog
	working                  // renews the pin, and does the step of the current phase
)

// job is what the restorer remembers of a restore. Times are monotonic.
type job struct {
	*restorer
	// Invariant: Restore does not change while the job is working.
	*protocol.Restore
	reader *backup.Reader
	source *Source // nil unless it is needed
	// warnings are not in the metadata yet.
	warnings []string
	// lost is what the last checkBackup has found, or nil.
	lost error

	state      jobState
	backoff    time.Duration // Invariant: backoff <= retryMax, and 0 after a successful step.
	seenAt     time.Duration // when this node first saw the restore
	retryAt    time.Duration // the earliest next step
	pinAt      time.Duration // the next renewal of the pin
	progressAt time.Duration // the next log line about the copy
	readAt     time.Duration // the next read of the catalog
	checkAt    time.Duration // the next checkBackup
}

// Receive implements actors.Actor.
func (r *restorer) Receive(ctx *actors.Context, msg any) {
	switch m := msg.(type) {
	case actors.Started:
		r.ctx = ctx
		r.loop = backup.LoopOf(ctx)
	case *backup.Step:
		m.Run()
	case *topicRequest:
		r.plan(m)
	case look:
		r.looking = false
		r.look()
	case wake:
		r.look()
	}
}

// Failed implements actors.FailureHandler.
func (r *restorer) Failed(_ *actors.Context, cause error) {
	r.Service.Failed(fmt.Errorf("the restorer has failed: %w", cause))
}

// look begins the work that is due. Every node reads the catalog often meanwhile, so that its leaders serve soon.
func (r *restorer) look() {
	img, now, jobs := r.Images.Load(), r.ctx.Mono(), map[string]*job{}
	live := img.LiveNodes()
	pause := readEvery
	works := r.Joined() && len(live) > 0 && live[0].ID == r.Node
	for _, state := range img.Restores() {
		if !running(state) {
			continue
		}
		j := r.jobs[state.ID]
		if j == nil {
			j = &job{restorer: r, Restore: state, seenAt: now}
		}
		jobs[state.ID] = j
		if j.state == working {
			continue
		}
		settled := state.NoCopy && state.Phase == protocol.RestoreCopying && r.imported(img, state)
		if !settled {
			pause = lookEvery
		}
		if now >= j.readAt && !settled || j.Phase != state.Phase {
			j.readAt = now + readEvery
			r.Remote.Refresh()
		}
		j.Restore = state
		if !works {
			j.source = nil
			j.report(nil)
		} else if now >= j.retryAt {
			j.state = working
			backup.Steps(j.end, j.pin, j.step)
		}
	}
	r.jobs = jobs
	if len(jobs) > 0 && !r.looking {
		r.looking = true
		r.ctx.After(pause, look{})
	}
}

func (j *job) end(err error) {
	j.state = watching
	j.report(err)
	switch {
	case err == nil:
		j.backoff = 0
		if j.Images.Load().Restore(j.ID) != j.Restore {
			j.ctx.Send(j.ctx.Self(), wake{})
		}
	case isPermanent(err) && j.OfCluster() && j.Phase < protocol.RestoreCopying:
		j.Service.Failed(fmt.Errorf("cannot restore point %d: %w", j.Point, err))
		j.retryAt = j.ctx.Mono() + retryMax
	default:
		j.backoff = min(max(2*j.backoff, lookEvery/2), retryMax)
		j.retryAt = j.ctx.Mono() + j.backoff
	}
}

// report shows a failure once it has lasted a little: leaders and coordinators need a moment at the start.
func (j *job) report(err error) {
	problems, text := *j.problems.Load(), ""
	wait := 2 * j.Settings.Duration("remote.log.manager.task.interval.ms")
	expected := errors.Is(err, partition.ErrCatalogWaits) && j.ctx.Mono() < j.seenAt+wait
	if err != nil && !expected && (j.backoff >= time.Second || isPermanent(err)) {
		text = err.Error()
	}
	if problems[j.ID] == text {
		return
	}
	problems = maps.Clone(problems)
	delete(problems, j.ID)
	if text != "" {
		problems[j.ID] = text
		j.ctx.Logger().Warn("a restore is held up; retrying", "restore", j.ID, "phase", j.Phase.String(), "error", err)
	}
	j.problems.Store(&problems)
}

func (j *job) pin(done func(error)) {
	if j.reader == nil {
		store, err := j.Stores.Open(j.URL)
		if err != nil {
			done(permanent{err})
			return
		}
		j.reader = backup.NewReader(store, j.loop, j.Settings.BackupKeys())
	}
	if j.ctx.Mono() < j.pinAt {
		done(nil)
		return
	}
	j.reader.Pin(j.Series, j.Point, j.ID, j.ctx.Now().Add(pinFor), func(err error) {
		j.pinAt = j.ctx.Mono() + pinEvery
		if err != nil {
			j.pinAt = j.ctx.Mono() + time.Minute
			j.ctx.Logger().Warn(unpinned(err), "restore", j.ID)
		}
		done(nil)
	})
}

func (j *job) step(done func(error)) {
	switch j.Phase {
	case protocol.RestorePending:
		backup.Steps(done, j.open, j.createTopics)
	case protocol.RestoreLoading:
		j.load(done)
	default:
		j.source = nil
		j.awaitCopy(done)
	}
}

func (j *job) createTopics(done func(error)) {
	c := j.source.command(j.Restore, j.Secret)
	if j.Branch {
		c.Restore.TablePlaces = j.source.Settings.TablePlaces
	}
	if j.Branch && sharesTables(j.source.static) {
		pauseTables(c)
	}
	j.command(c, done)
}

func (j *job) open(done func(error)) {
	if j.source != nil {
		done(nil)
		return
	}
	Open(j.reader, backup.Selector{Series: j.Series, Point: j.Point, Pinned: true}, func(s *Source, err error) {
		if err == nil {
			s.static = j.Settings.Values().Static
		}
		j.source = s
		done(err)
	})
}

func (j *job) awaitCopy(done func(error)) {
	b := j.borrowed(j.Images.Load(), j.Restore)
	if !b.Copied && j.NoCopy {
		j.checkBackup(done)
		return
	}
	if !b.Copied {
		if now := j.ctx.Mono(); now >= j.progressAt {
			j.progressAt = now + progressEvery
			j.ctx.Logger().Info("copying restored records out of the backup", "restore", j.ID, "remainingBytes",
				b.Bytes)
		}
		done(nil)
		return
	}
	if !j.OfCluster() && !slices.ContainsFunc(j.Topics, j.exists) {
		j.warnings = []string{"the topic was deleted before its restore had ended"}
	}
	j.reader.Pin(j.Series, j.Point, j.ID, time.Time{}, func(error) { // a pin that stays expires
		j.advance(protocol.RestoreDone, func(err error) {
			if err == nil {
				j.ctx.Logger().Info("the restore is complete and independent of the backup", "restore", j.ID)
			}
			done(err)
		})
	})
}

func (j *job) advance(phase protocol.RestorePhase, done func(error)) {
	if phase == j.Phase && len(j.warnings) == 0 {
		done(nil)
		return
	}
	j.command(&protocol.AdvanceRestore{Restore: j.ID, Phase: phase, Warnings: j.warnings}, done)
}

func (j *job) command(m actors.Command, done func(error)) {
	j.control(m, func(f protocol.Fault) { done(errorOf("the controller", f)) })
}

func errorOf(who string, f protocol.Fault) error {
	err := fmt.Errorf("%s: %s %s", who, f.Code.Name(), f.Reason)
	switch {
	case !f.Failed():
		return nil
	case f.Code.Retriable(), f.Code == protocol.InvalidReplicationFactor: // which ends when a node is back
		return err
	}
	return permanent{err}
}

var errNoRoute = errors.New("there is no link to its node")

// ask sends a request, and calls then in the actor's turn.
func ask[Reply any](r *restorer, to actors.PID, m actors.Command, then func(*Reply, error)) {
	if to.IsZero() {
		then(nil, errNoRoute)
		return
	}
	resume := r.loop.Resume
	r.system.Ask(to, m, requestTimeout, func(response any, err error) {
		reply, ok := response.(*Reply)
		if err == nil && !ok {
			err = fmt.Errorf("unexpected response %T", response)
		}
		resume(func() { then(reply, err) })
	})
}

func (r *restorer) control(m actors.Command, then func(protocol.Fault)) {
	ask(r, r.Controller(), m, func(reply *protocol.RestoreRecorded, err error) {
		if err != nil {
			then(protocol.Fault{Code: protocol.RequestTimedOut, Reason: err.Error()})
			return
		}
		then(reply.Fault)
	})
}

// plan serves a request for a topic.
func (r *restorer) plan(m *topicRequest) {
	url := r.Settings.BackupURL()
	store, err := r.Stores.Open(url)
	switch {
	case err != nil:
		m.done(nil, faultOf(err))
		return
	case m.Topic == "":
		m.done(nil, protocol.Fault{Code: protocol.InvalidTopic, Reason: "The topic name is empty."})
		return
	case r.plans >= plansMax:
		m.done(nil, protocol.Fault{Code: protocol.ThrottlingQuotaExceeded,
			Reason: "Too many restores are being planned."})
		return
	}
	req := Request{
		Selector: backup.Selector{Series: m.Series, Point: m.Point, At: m.At, Topic: m.Topic},
		URL:      url, As: m.As, Groups: m.Groups, AllowDamage: m.AllowDamage, Now: r.ctx.Now(), Secret: r.Secret,
		MustPin: r.Settings.Bool(config.BackupEnable), // this cluster would delete the point under its own restore
	}
	if origin := r.Images.Load().ClusterRestore(); origin != nil {
		req.OriginSeries = origin.Series
	}
	r.plans++
	if !m.DryRun {
		req.ID = NewID(r.ctx.Rand())
	}
	reader := backup.NewReader(store, r.loop, r.Settings.BackupKeys())
	Plan(reader, req, func(p *Planned, err error) {
		r.plans--
		switch {
		case p == nil:
			m.done(nil, faultOf(err))
		case err != nil:
			m.done(&p.Plan, faultOf(err))
		default:
			r.begin(m, p)
		}
	})
}

// NewID returns that of a restore.
func NewID(random uint64) string { return fmt.Sprintf("%016x", random) }

func (r *restorer) begin(m *topicRequest, p *Planned) {
	c := p.source.command(&p.Restore, r.Secret)
	c.By = m.by
	c.ValidateOnly = m.DryRun
	r.control(c, func(f protocol.Fault) {
		if m.DryRun || !f.Failed() || f.Code == protocol.RequestTimedOut {
			m.done(&p.Plan, f)
			return
		}
		p.source.reader.Pin(p.Series, p.Restore.Point, p.Restore.ID, time.Time{}, func(error) { // else it expires
			p.Plan.Restore = ""
			m.done(&p.Plan, f)
		})
	})
}
