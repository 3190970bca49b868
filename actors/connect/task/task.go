package task

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"sync"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/actors/connect"
)

// Spec is everything that a task needs.
type Spec struct {
	Connector string
	ID        int // 0 is the first
	Plugin    connect.Plugin
	// Config has the connector's settings and Task those that its plugin gave this task, both with all secrets in place and all defaults filled in.
	Config, Task connect.Config
	// Plugins are the converters, transforms and predicates that Config can name.
	Plugins connect.Plugins
	// Worker has the settings of the worker, by Kafka Connect's names.
	Worker connect.Config
	// Client is how to reach the brokers: addresses, TLS, logins.
	Client []kgo.Opt
	// Login has the options that settings beginning with ssl., sasl. and security. stand for, which a connector may have for its own clients; nil: it may not.
	Login func(connect.Config) ([]kgo.Opt, error)
	// Mine is asked by a source that runs exactly once when all who ran before are fenced, and before it reads offsets: an error ends the task, and is what keeps
	// two workers that both believe to have it from fencing each other for ever. nil: it is. Source: Worker.ExactlyOnceSourceTaskBuilder (postProducerCheck).
	Mine func(context.Context) error
	// Lost ends when a task that was told to end may run elsewhere soon, or does already: it finishes nothing then. nil: that never happens.
	Lost context.Context
	// Offsets is what all sources of the worker share; sinks need none.
	Offsets *Offsets
	// Pause stops and resumes the task while it runs; nil: nobody does.
	Pause *Pause
	// Turned hears when the task has started, and later each time it has paused or resumed. Used hears of each topic once. Both must return soon; nil: nobody listens.
	Turned func(paused bool)
	Used   func(topic string)
	// Counters are added to; they may be those of the task's last run. nil: nobody looks.
	Counters *Counters
	// Hide takes secrets out of what Counters tell. nil: there are none.
	Hide func(string) string
	Log  *slog.Logger
	// Copies is connect.SourceTask.Copies for topics after the transforms. It may be nil.
	Copies func(ctx context.Context, topics []string) (map[string]connect.Copy, error)
	// ActiveTopics, unless nil, returns the topics that the connector has used, also with earlier settings.
	ActiveTopics func() ([]string, error)
	// TopicResets, unless nil, returns a number that changes when active topics are reset. Used then hears of each
	// topic again, at its next record.
	TopicResets func() uint64
}

// Pause says whether a task should pause. The zero value is ready, and says no.
type Pause struct {
	mu      sync.Mutex
	on      bool
	changed chan struct{} // closed and replaced by Set; nil until somebody looks
}

// Set has the task pause or go on. It returns at once.
func (p *Pause) Set(on bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.on = on; p.changed != nil {
		close(p.changed)
		p.changed = nil
	}
}

// get is what was set last, and a channel that is closed when somebody sets it again.
func (p *Pause) get() (bool, <-chan struct{}) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.changed == nil {
		p.changed = make(chan struct{})
	}
	return p.on, p.changed
}

// Run runs a task until ctx ends, and then answers nil, or until it fails. Nothing of it is left then: it may be run again at once, here or elsewhere.
func Run(ctx context.Context, s Spec) error {
	s = s.filled()
	s.Counters.Retrying.Store(nil) // of the last run
	switch {
	case s.Plugin.Source != nil:
		return runSource(ctx, s)
	case s.Plugin.Sink != nil:
		return runSinkWithRedelivery(ctx, s)
	}
	return fmt.Errorf("connector %s has neither a source nor a sink", s.Connector)
}

// filled has somebody to talk to for everybody who is not there.
func (s Spec) filled() Spec {
	if s.Pause == nil {
		s.Pause = &Pause{}
	}
	if s.Lost == nil {
		s.Lost = context.Background()
	}
	if s.Turned == nil {
		s.Turned = func(bool) {}
	}
	if s.Used == nil {
		s.Used = func(string) {}
	}
	if s.Hide == nil {
		s.Hide = func(text string) string { return text }
	}
	s.Counters = cmp.Or(s.Counters, &Counters{})
	s.Log = cmp.Or(s.Log, slog.Default())
	return s
}
