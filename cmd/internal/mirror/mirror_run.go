package mirror

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"os/signal"
	"slices"
	"syscall"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/actors/connect/mirror"
	"github.com/troupe-broker/troupe/actors/connect/rest"
	"github.com/troupe-broker/troupe/actors/connect/worker"
	"github.com/troupe-broker/troupe/cmd/internal/plugins"
	"github.com/troupe-broker/troupe/cmd/internal/shell"
	"github.com/troupe-broker/troupe/cmd/internal/shutdown"
	"github.com/troupe-broker/troupe/transport/admin/problem"
)

// runMirror runs a worker for each flow until ctx ends.
func runMirror(a *shell.App, ctx context.Context, m *mirrorFlags, flows []mirror.Flow, resume bool) error {
	log := slog.New((&rest.Levels{}).Handler(a.Handler()))
	slog.SetDefault(log)
	var running []*worker.Worker
	err := eachFlow(ctx, flows, func(ctx context.Context, f mirror.Flow) error {
		starting, cancel := context.WithTimeout(ctx, shell.BrokersWait)
		defer cancel()
		var w *worker.Worker
		err := awaitTarget(starting, func() (err error) {
			if err = prepareMirror(a, starting, m.login(a), f, resume); err == nil {
				w, err = mirrorWorker(a, starting, m.login(a), f, log.With("mirror", arrow(f)))
			}
			return err
		})
		if err != nil {
			return explained(err)
		}
		running = append(running, w)
		if err := configureMirror(starting, w, f, resume); err != nil {
			return err
		}
		if err := m.checkLeader(a, starting, w, f); err != nil {
			return err
		}
		switch wanted, _ := w.Wanted(f.Connectors[0]["name"]); {
		case resume && (wanted == worker.StateStopped || wanted == worker.StatePaused): // another process leads
			if err := resumeMirror(a, starting, m.login(a), f); err != nil {
				return err
			}
		case wanted == worker.StateStopped:
			a.Say("%s was stopped by 'troupe mirror promote'; use --resume to restart it", arrow(f))
		case wanted == worker.StatePaused:
			a.Say("%s is paused; 'troupe mirror resume' resumes it", arrow(f))
		}
		log.Info("ready", "mirror", arrow(f), "copies", f.Enabled)
		return nil
	})
	if err == nil {
		<-ctx.Done()
	}
	signal.Reset(syscall.SIGINT, syscall.SIGTERM) // a second signal ends the process at once
	stopping, cancel := context.WithTimeout(context.WithoutCancel(ctx), shutdown.Timeout)
	defer cancel()
	for _, w := range running {
		err = errors.Join(err, w.Stop(stopping))
	}
	return err
}

// prepareMirror refuses another source before the process joins the mirror, and undoes a promotion for --resume.
func prepareMirror(a *shell.App, ctx context.Context, login mirror.Login, f mirror.Flow, resume bool) error {
	if !f.Enabled {
		return nil
	}
	s, err := stationCommand(a, login, f)
	if err != nil {
		return err
	}
	defer s.Close()
	wanted, err := s.wanted(ctx)
	if err != nil {
		return err
	}
	// Single topics stay promoted while the others are mirrored.
	return login.Prepare(ctx, s.Connectors[0], resume && wanted == worker.StateStopped)
}

// awaitTarget repeats a step of the start until ctx ends, while the target is starting or restarting.
func awaitTarget(ctx context.Context, step func() error) error {
	for {
		err := step()
		if !errors.As(err, new(*net.OpError)) && !kerr.IsRetriable(err) && !kgo.IsRetryableBrokerErr(err) {
			return err
		}
		select {
		case <-ctx.Done():
			return err
		case <-time.After(time.Second):
		}
	}
}

// checkLeader reports topics or a mode that have no effect, because another process leads with its own.
func (m *mirrorFlags) checkLeader(a *shell.App, ctx context.Context, w *worker.Worker, f mirror.Flow) error {
	const attempts = 20 // this process may be about to lead
	own := f.Connectors[0]
	for n := 1; ; n++ {
		info, err := w.Info(own["name"])
		has := info.Config
		if err != nil || sameSet(has.List("topics"), own.List("topics")) &&
			has.Bool("keep.offsets") == own.Bool("keep.offsets") {
			return err
		}
		if n == attempts {
			err = problem.Usage("stop that process first", "another process runs %s with topics=%s and keep.offsets=%t",
				arrow(f), has["topics"], has.Bool("keep.offsets"))
			if m.sides != nil {
				return err
			}
			a.Say("warning: %v", err) // a file is changed by restarting one process after the other
			return nil
		}
		time.Sleep(100 * time.Millisecond)
		if err := configureMirror(ctx, w, f, false); err != nil {
			return err
		}
	}
}

// resumeMirror has a flow go on, whoever runs it.
func resumeMirror(a *shell.App, ctx context.Context, login mirror.Login, f mirror.Flow) error {
	s, err := stationCommand(a, login, f)
	if err != nil {
		return err
	}
	defer s.Close()
	return s.turn(ctx, worker.StateRunning)
}

func mirrorWorker(a *shell.App, ctx context.Context, login mirror.Login, f mirror.Flow, log *slog.Logger,
) (*worker.Worker, error) {
	f, err := resolved(f)
	if err != nil {
		return nil, err
	}
	client, err := login(f.Worker)
	if err != nil {
		return nil, err
	}
	plugins, login := plugins.All(a), guarded(login, f)
	plugins.Connectors = slices.Concat(a.ExtraPlugins.Connectors, login.Plugins(), plugins.Connectors) // first match
	return worker.Start(ctx, worker.Config{
		Settings: f.Worker, Client: client, Login: a.Login, Plugins: plugins,
		Version: shell.ConnectVersion, Commit: shell.Commit, Log: log,
	})
}

// configureMirror gives a worker the connectors of its flow, with their references. Where another process leads, that does so: it has the same file.
func configureMirror(ctx context.Context, w *worker.Worker, f mirror.Flow, resume bool) error {
	for _, c := range f.Connectors {
		name := c["name"]
		for {
			_, _, err := w.Configure(ctx, name, c)
			if err == nil && resume {
				err = w.Turn(ctx, name, worker.StateRunning)
			}
			if err == nil {
				break
			}
			var refused *worker.Refusal
			if !errors.As(err, &refused) || refused.Status != http.StatusConflict {
				return err
			}
			if _, unknown := w.Info(name); unknown == nil {
				break
			}
			select {
			case <-ctx.Done():
				return fmt.Errorf("the leader process has not started %s: %w", name, err)
			case <-time.After(100 * time.Millisecond):
			}
		}
	}
	return nil
}
