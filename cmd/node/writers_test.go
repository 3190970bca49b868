package node

import (
	"bytes"
	"log/slog"
	"runtime/debug"
	"sync/atomic"
	"testing"
	"time"

	"github.com/troupe-broker/troupe/actors/env"
	"github.com/troupe-broker/troupe/actors/env/osenv"
	"github.com/troupe-broker/troupe/actors/protocol"
)

// lateWhenReady holds up what a node offloads as it becomes ready.
type lateWhenReady struct {
	env.Offload
	begun, ended atomic.Int32
}

func (l *lateWhenReady) Run(work func()) {
	if !bytes.Contains(debug.Stack(), []byte("becameReady")) {
		l.Offload.Run(work)
		return
	}
	l.begun.Add(1)
	l.Offload.Run(func() {
		time.Sleep(500 * time.Millisecond)
		l.ended.Add(1) // before the work, whose end lets Stop return
		work()
	})
}

// Another process may have the directories as soon as Stop has returned.
func TestNothingIsWrittenAfterAStop(t *testing.T) {
	e := osenv.New()
	late := &lateWhenReady{Offload: e.Offload}
	e.Offload = late
	b := settings(t, protocol.ConfigEntry{Key: "listeners", Value: "PLAINTEXT://127.0.0.1:24791"}, protocol.ConfigEntry{Key: "log.dirs", Value: t.TempDir()})
	b.HTTPListener = "127.0.0.1:24792"
	n, err := Start(t.Context(), e, Config{Settings: b, Logger: slog.New(slog.DiscardHandler)})
	if err == nil {
		err = n.Stop(t.Context())
	}
	if begun, ended := late.begun.Load(), late.ended.Load(); err != nil || begun == 0 || ended != begun {
		t.Errorf("%d of %d tasks ran before the directories were given up: %v", ended, begun, err)
	}
}
