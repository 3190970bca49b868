package node

import (
	"fmt"
	"log/slog"
	"path"
	"sync"
	"time"

	"github.com/troupe-broker/troupe/actors"
	"github.com/troupe-broker/troupe/partition/storage"
)

const (
	// flightName is the file, in the directory of the metadata, that has what actors did before the last failure.
	flightName = "flight-recording.txt"
	// flightEvery keeps the recording of a failure from being replaced by those of its consequences.
	flightEvery = time.Minute
)

// flight writes the flight recorder's recording down when something fails.
type flight struct {
	mu   sync.Mutex
	next time.Duration // guarded by mu, monotonic: nothing is written before
}

// actorFailed hears of every panic.
func (n *Node) actorFailed(f actors.Failure) {
	n.saveFlight(fmt.Sprintf("%v\n%s", &f, f.Stack))
	if n.config.OnFailure != nil {
		n.config.OnFailure(f)
	}
}

// saveFlight has the recording of now written, under the reason for it. Not before the node is ready: a start that is refused changes nothing. On any thread;
// does not block.
func (n *Node) saveFlight(why string) {
	f, now := &n.flight, n.env.Clock.Mono()
	f.mu.Lock()
	defer f.mu.Unlock()
	if n.settings.Int("flight.recorder.deliveries") == 0 || !n.ready.Load() || now < f.next {
		return
	}
	f.next = now + flightEvery
	recording := n.system.Recording()
	n.writers.run(n.env.Offload, func() {
		if err := storage.ReplaceFile(n.metadata.fs, ".", flightName, fmt.Appendf(nil, "%s\n\n%v", why, recording)); err != nil {
			n.log.Warn("cannot save the flight recording of actor messages before the failure", slog.Any("error", err))
			return
		}
		n.log.Error("saved the flight recording of actor messages before the failure", slog.String("file", path.Join(n.metadata.path, flightName)))
	})
}

// savedFlight is the recording of the last failure, also of an earlier life of the node.
func (n *Node) savedFlight() string {
	text, err := storage.ReadFile(n.metadata.fs, flightName)
	if err != nil {
		return fmt.Sprintln("no failure is recorded:", err)
	}
	return string(text)
}
