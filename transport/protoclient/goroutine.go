package protoclient

// keptGoroutine is an actor.Dispatcher that reuses one goroutine. protoactor's starts a new one whenever a mailbox
// fills, which then has to grow its stack for each batch.
type keptGoroutine struct {
	work chan func()
	done chan struct{}
}

func newKeptGoroutine() keptGoroutine {
	g := keptGoroutine{work: make(chan func()), done: make(chan struct{})}
	go func() {
		for {
			select {
			case run := <-g.work:
				run()
			case <-g.done:
				return
			}
		}
	}()
	return g
}

// Schedule implements actor.Dispatcher.
func (g keptGoroutine) Schedule(run func()) {
	select {
	case g.work <- run:
	default: // it has ended, or is just finishing the last run
		go run()
	}
}

// Throughput implements actor.Dispatcher, with protoactor's default.
func (keptGoroutine) Throughput() int { return 300 }
