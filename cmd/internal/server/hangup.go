package server

import (
	"context"
	"log/slog"
	"os"
	"slices"
	"strings"
	"sync/atomic"

	"github.com/troupe-broker/troupe/cluster/config"
	"github.com/troupe-broker/troupe/cmd/node"
)

// reloading reads the settings again at SIGHUP.
type reloading struct {
	read  func() (*config.Broker, error)
	began *config.Broker // what the broker was started with
	parts []reloader     // in the order in which they are carried out
	log   *slog.Logger   // takes every level: what a signal did is always said
}

// reloader takes over one part of the settings while the broker runs.
type reloader struct {
	keys []string // none of which needs a restart; without any it does not look at the settings, and is carried out also if they are wrong
	// apply tells what is in force now. What cannot be, in the error, stays as it was.
	apply func(now *config.Broker) (done []string, err error)
}

// levelReloader gives the root logger the level of the settings. Levels of single rooms stay as they were set.
func levelReloader(loggers *node.Loggers) reloader {
	return reloader{[]string{"logging.level"}, func(now *config.Broker) ([]string, error) {
		loggers.SetLevel(config.RootLogger, now.LogLevel)
		return []string{"logging.level=" + now.String("logging.level")}, nil
	}}
}

// certificateReloader reads the files of certificates again, once there is a node.
func certificateReloader(running *atomic.Pointer[node.Node]) reloader {
	return reloader{nil, func(*config.Broker) ([]string, error) {
		if n := running.Load(); n != nil {
			return n.RenewCertificates()
		}
		return nil, nil
	}}
}

// run reloads at every signal until ctx ends.
func (r *reloading) run(ctx context.Context, signals <-chan os.Signal) {
	for {
		select {
		case <-signals:
			r.reload()
		case <-ctx.Done():
			return
		}
	}
}

// reload takes over what can be, and says in one line what it did. Settings that are wrong change nothing.
func (r *reloading) reload() {
	now, wrong := r.read()
	var done, failed []string
	for _, p := range r.parts {
		if wrong != nil && len(p.keys) > 0 {
			continue
		}
		news, err := p.apply(now)
		if done = append(done, news...); err != nil {
			failed = append(failed, strings.Split(err.Error(), "\n")...)
		}
	}
	if wrong != nil {
		r.log.Error("SIGHUP: invalid settings, nothing was changed", slog.Any("error", wrong), list("inForce", done), list("failed", failed))
		return
	}
	r.log.Info("SIGHUP: settings reloaded", list("inForce", done), list("failed", failed), list("needRestart", r.others(now)))
}

// list is an attribute, or nothing if it is empty.
func list(name string, items []string) slog.Attr {
	if len(items) == 0 {
		return slog.Attr{}
	}
	return slog.Any(name, items)
}

// others are the keys that have another value than at the start and are not taken over.
func (r *reloading) others(now *config.Broker) (out []string) {
	reloaded := func(key string) bool {
		return slices.ContainsFunc(r.parts, func(p reloader) bool { return slices.Contains(p.keys, key) })
	}
	before, after := r.began.Values().Static, now.Values().Static
	for _, e := range config.Sort(slices.Concat(before, after)) {
		was, had := config.Find(before, e.Key)
		is, has := config.Find(after, e.Key)
		if (was != is || had != has) && !reloaded(e.Key) {
			out = append(out, e.Key)
		}
	}
	return out
}
