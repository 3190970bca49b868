package node

import (
	"bytes"
	"log/slog"
	"os"
	"path/filepath"
	"runtime/debug"
	"testing"

	"github.com/troupe-broker/troupe/actors/env"
	"github.com/troupe-broker/troupe/actors/env/osenv"
	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/actors/testkit"
)

// lateWhenReady holds up what a node offloads as it becomes ready.
type lateWhenReady struct {
	env.Offload
	held chan func()
}

func (l *lateWhenReady) Run(work func()) {
	if bytes.Contains(debug.Stack(), []byte("becameReady")) {
		l.held <- work
		return
	}
	l.Offload.Run(work)
}

// Another process may have the directories as soon as Stop has returned.
func TestNothingIsWrittenAfterAStop(t *testing.T) {
	e := osenv.New()
	late := &lateWhenReady{Offload: e.Offload, held: make(chan func(), 1)}
	e.Offload = late
	b := settings(t, protocol.ConfigEntry{Key: "listeners", Value: "PLAINTEXT://" + testkit.Address(t)},
		protocol.ConfigEntry{Key: "log.dirs", Value: t.TempDir()})
	b.HTTPListener = testkit.Address(t)
	n, err := Start(t.Context(), e, Config{Settings: b, Logger: slog.New(slog.DiscardHandler)})
	if err == nil {
		err = n.Stop(t.Context())
	}
	if err != nil {
		t.Fatal(err)
	}
	checkpoint := filepath.Join(b.LogDirs[0], "boot-checkpoint")
	if err := os.Remove(checkpoint); err != nil {
		t.Fatalf("Stop did not finish the queued task: %v", err)
	}
	(<-late.held)()
	if _, err := os.Stat(checkpoint); !os.IsNotExist(err) {
		t.Errorf("the task wrote after Stop: %v", err)
	}
}
