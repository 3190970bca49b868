package node

import (
	"sync"

	"github.com/troupe-broker/troupe/actors/env"
)

// writers are the tasks that write into the node's directories and for which no actor waits. None may outlive the locks on those.
type writers struct {
	mu      sync.Mutex
	closed  bool // guarded by mu
	running sync.WaitGroup
}

// run offloads write, unless the directories are being given up. On any thread; does not block.
func (w *writers) run(offload env.Offload, write func()) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.closed {
		return
	}
	w.running.Add(1)
	offload.Run(func() {
		defer w.running.Done()
		write()
	})
}

// close waits for those that have begun; none does afterwards.
func (w *writers) close() {
	w.mu.Lock()
	w.closed = true
	w.mu.Unlock()
	w.running.Wait()
}
