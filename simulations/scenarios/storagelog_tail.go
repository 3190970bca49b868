package scenarios

import (
	"errors"

	"github.com/troupe-broker/troupe/actors/env"
	"github.com/troupe-broker/troupe/partition/storage"
)

// drawTail gives the log a tail for most lives of the process, as a broker does, in either I/O mode.
func (r *storageRun) drawTail(files env.FS) {
	if r.rng.Chance(0.25) {
		return
	}
	tails := storage.NewTails(storage.TailsConfig{FS: files, Scale: 64})
	tails.SetDirect(r.rng.Chance(0.6))
	r.log.UseTail(tails, nil)
}

// writeTailSometimes does the flusher's background work. The log's next task reports an error.
func (r *storageRun) writeTailSometimes() {
	switch tail, n := r.log.Tail(), r.rng.IntN(20); {
	case tail == nil:
	case n < 2:
		tail.Spill()
	case n == 2:
		tail.Rest()
	}
}

// expired is Log.Expired, with the reads that it asks for.
func (r *storageRun) expired() (int64, error) {
	for {
		start, err := r.log.Expired(r.process.Env().Clock.Now(), r.log.EndOffset())
		var unknown *storage.AgeUnknown
		if !errors.As(err, &unknown) {
			return start, err
		}
		if err := unknown.Read(); err != nil {
			return 0, err
		}
	}
}
