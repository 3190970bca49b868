package mirror

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"os/signal"
	"syscall"
	"time"

	"github.com/troupe-broker/troupe/actors/connect/mirror"
	"github.com/troupe-broker/troupe/actors/connect/rest"
	"github.com/troupe-broker/troupe/actors/connect/worker"
	"github.com/troupe-broker/troupe/cmd/internal/server"
	"github.com/troupe-broker/troupe/cmd/internal/shell"
)

// runMirror runs a worker for each flow until ctx ends.
func runMirror(a *shell.App, ctx context.Context, flows []mirror.Flow, resume bool) error {
	log := slog.New((&rest.Levels{}).Handler(a.Handler()))
	slog.SetDefault(log)
	var running []*worker.Worker
	err := eachFlow(ctx, flows, func(ctx context.Context, f mirror.Flow) error {
		starting, cancel := context.WithTimeout(ctx, server.BrokersWait)
		defer cancel()
		w, err := mirrorWorker(a, starting, f, log.With("mirror", arrow(f)))
		if err != nil {
			return err
		}
		running = append(running, w)
		if err := configureMirror(starting, w, f, resume); err != nil {
			return err
		}
		switch wanted, _ := w.Wanted(f.Connectors[0]["name"]); {
		case resume && (wanted == worker.StateStopped || wanted == worker.StatePaused): // another process leads
			if err := resumeMirror(a, starting, f); err != nil {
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
	stopping, cancel := context.WithTimeout(context.WithoutCancel(ctx), server.StopTimeout)
	defer cancel()
	for _, w := range running {
		err = errors.Join(err, w.Stop(stopping))
	}
	return err
}

// resumeMirror has a flow go on, whoever runs it.
func resumeMirror(a *shell.App, ctx context.Context, f mirror.Flow) error {
	s, err := stationCommand(a, f)
	if err != nil {
		return err
	}
	defer s.Close()
	return s.turn(ctx, worker.StateRunning)
}

func mirrorWorker(a *shell.App, ctx context.Context, f mirror.Flow, log *slog.Logger) (*worker.Worker, error) {
	f, err := resolved(f)
	if err != nil {
		return nil, err
	}
	client, err := a.Login(f.Worker)
	if err != nil {
		return nil, err
	}
	return worker.Start(ctx, worker.Config{Settings: f.Worker, Client: client, Login: a.Login, Plugins: server.Plugins(a), Version: server.ConnectVersion, Commit: shell.Commit, Log: log})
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
