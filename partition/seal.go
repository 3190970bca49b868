package partition

import (
	"bytes"
	"errors"
	"fmt"
	"hash/crc32"
	"io/fs"
	"path"
	"time"

	"github.com/troupe-broker/troupe/actors"
	"github.com/troupe-broker/troupe/actors/env"
	"github.com/troupe-broker/troupe/actors/invariant"
	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/partition/internal/replica"
	"github.com/troupe-broker/troupe/partition/internal/view"
	"github.com/troupe-broker/troupe/partition/storage"
)

// sealName is a text file in a partition's directory. It has version 0, the leader epoch and the end
// of a replica.Seal, and the CRC-32 of these three lines in hex.
const sealName = "unacknowledged-checkpoint"

// sealRetry is the backoff after a seal could not be removed, and while a former actor is still writing one.
const sealRetry = 100 * time.Millisecond

// sealer is a replica's state for writing and removing its seal.
type sealer struct {
	maySeal    bool // the partition has several replicas
	quorumLost bool
	sealBusy   bool // a write or a removal is running, or waits for its retry
}

// sealChanged is the result of writing or removing a seal.
type sealChanged struct {
	removed bool
	err     error
}

// tendSeal writes or removes the seal if the machine wants that.
func (a *replicaActor) tendSeal(ctx *actors.Context) {
	if a.sealBusy || a.ending != serving {
		return
	}
	if a.machine.SealObstructs() {
		a.changeSeal(ctx, nil)
		return
	}
	seal := a.machine.BeginSeal(ctx.Mono(), a.maySeal, a.quorumLost)
	if invariant.Sometimes("partition: a leader seals its tail", seal != nil) {
		a.changeSeal(ctx, seal)
	}
}

// changeSeal writes a seal, or with nil removes it.
func (a *replicaActor) changeSeal(ctx *actors.Context, seal *replica.Seal) {
	files, dir, running := a.fs, a.log.Dir(), &view.OfHandle(a.handle).Sealing
	a.sealBusy = true
	running.Store(true)
	ctx.OffloadTo(a.threads, func() any {
		defer running.Store(false)
		if seal == nil {
			return sealChanged{removed: true, err: removeSeal(files, dir)}
		}
		return sealChanged{err: writeSeal(files, dir, *seal)}
	})
}

// sealChanged continues after changeSeal. A seal that was not written only costs the proof.
func (a *replicaActor) sealChanged(ctx *actors.Context, m sealChanged) {
	a.sealBusy = false
	switch {
	case !m.removed:
	case m.err == nil:
		a.machine.Unsealed(ctx.Mono())
		a.moved = true
	case storage.Passing(m.err):
		a.sealBusy = true
		ctx.After(sealRetry, sealChanged{})
	default:
		a.fail(ctx, fmt.Errorf("removing %s: %w", sealName, m.err))
	}
}

// sealAtClose returns the blocking work that keeps the proof beyond a clean shutdown.
func (a *replicaActor) sealAtClose(ctx *actors.Context) func() {
	seal, files, dir, logger := a.machine.Seal(), a.fs, a.log.Dir(), ctx.Logger()
	if seal == nil || !a.maySeal {
		return func() {}
	}
	return func() {
		err := writeSeal(files, dir, *seal)
		if err != nil {
			logger.Warn("cannot write "+sealName+"; unacknowledged records may be reported as lost",
				"dir", dir, "error", err)
		}
	}
}

// broadcastQuorumLost passes the controller actor's message on to all replicas.
func (h *Host) broadcastQuorumLost(ctx *actors.Context, m protocol.QuorumLost) {
	for p := range h.partitions.Scan {
		if p.state == serves {
			ctx.Send(p.handle.PID, m)
		}
	}
}

func encodeSeal(s replica.Seal) []byte {
	text := fmt.Appendf(nil, "0\n%d\n%d\n", s.Epoch, s.End)
	return fmt.Appendf(text, "%08x\n", crc32.ChecksumIEEE(text))
}

// writeSeal blocks.
func writeSeal(files env.FS, dir string, s replica.Seal) error {
	return storage.ReplaceFile(files, dir, sealName, encodeSeal(s))
}

// readSeal reports whether a log may have a seal, and returns it if it is intact. It blocks.
func readSeal(files env.FS, dir string) (s *replica.Seal, found bool) {
	text, err := storage.ReadFile(files, path.Join(dir, sealName))
	if errors.Is(err, fs.ErrNotExist) {
		return nil, false
	}
	s = new(replica.Seal)
	_, _ = fmt.Sscanf(string(text), "0\n%d\n%d\n", &s.Epoch, &s.End) // the comparison finds any error
	if !bytes.Equal(text, encodeSeal(*s)) {
		return nil, true
	}
	return s, true
}

// removeSeal blocks.
func removeSeal(files env.FS, dir string) error {
	err := files.Remove(path.Join(dir, sealName))
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return files.SyncDir(dir)
}
