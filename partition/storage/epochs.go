package storage

import (
	"fmt"

	"github.com/troupe-broker/troupe/partition/storage/format"
)

// readEpochs reads the checkpoint of the log in dir; fs.ErrNotExist if there is none.
func readEpochs(l *Log) (format.Epochs, error) {
	name := l.dir + "/" + epochsName
	b, err := ReadFile(l.files.fs, name)
	if err != nil {
		return format.Epochs{}, err
	}
	e, err := format.ParseEpochs(b)
	if err != nil {
		return format.Epochs{}, &Corruption{File: name, Offset: -1, Reason: err.Error()}
	}
	return e, nil
}

// Epochs is the leader epoch history as of now.
func (l *Log) Epochs() format.Epochs { return l.epochs }

// LastEpoch is the newest leader epoch in the log, or format.NoEpoch.
func (l *Log) LastEpoch() int32 { return l.epochs.Last() }

// EpochEnd is Epochs.End with this log's end.
func (l *Log) EpochEnd(epoch int32) (int32, int64) { return l.epochs.End(epoch, l.end) }

// AssignEpoch notes that epoch begins at startOffset. Append does it by itself for epochs in batches; a new leader calls it before
// its first append. It becomes durable with the first batch that has it, which recovery reads until a FlushTask has written the checkpoint.
// An epoch in which nothing was ever appended may be forgotten by a crash: it says nothing about any record.
func (l *Log) AssignEpoch(epoch int32, startOffset int64) { l.assignEpoch(epoch, startOffset) }

func (l *Log) assignEpoch(epoch int32, startOffset int64) {
	if e, ok := l.epochs.Assign(epoch, startOffset); ok {
		l.setEpochs(e)
	}
}

// forgetEpochsFrom forgets those that begin at or behind an offset.
func (l *Log) forgetEpochsFrom(offset int64) {
	if e := l.epochs.Before(offset); e.Last() != l.epochs.Last() {
		l.setEpochs(e)
	}
}

func (l *Log) setEpochs(e format.Epochs) {
	l.epochs = e
	l.epochsVersion++
	l.view = nil
}

// epochsPending reports that the file does not have the epochs of the records in the log.
func (l *Log) epochsPending() bool {
	if l.segments() == 0 {
		return false
	}
	return l.epochsWritten.Load() < l.epochsVersion
}

// writeEpochs replaces the file unless it holds that version or a newer one; written says whether it did. Any goroutine.
func (sh *shared) writeEpochs(e format.Epochs, version uint64) (written bool, err error) {
	sh.mu.Lock()
	defer sh.mu.Unlock()
	if sh.epochsWritten.Load() >= version || sh.deleted.Load() {
		return false, nil
	}
	sh.epochsStaged = 0
	if err := ReplaceFile(sh.files.fs, sh.dir, epochsName, e.Encode()); err != nil {
		return false, err
	}
	sh.epochsWritten.Store(version)
	return true, nil
}

// stageEpochs is the first half of writeEpochs: a file beside the old one, which nothing makes durable. When that was done installEpochs puts it in place,
// unless somebody else wrote the checkpoint meanwhile; the name is durable with the next sync of the directory. Any goroutine.
func (sh *shared) stageEpochs(e format.Epochs, version uint64) error {
	sh.mu.Lock()
	defer sh.mu.Unlock()
	if sh.epochsWritten.Load() >= version || sh.deleted.Load() {
		return nil
	}
	sh.epochsStaged = 0
	f, err := writeTemp(sh.files.fs, sh.dir+"/"+epochsName, e.Encode())
	if err != nil {
		return err
	}
	if err := f.Close(); err != nil {
		return fmt.Errorf("writing %q: %w", sh.dir+"/"+epochsName, err)
	}
	sh.epochsStaged = version
	return nil
}

func (sh *shared) installEpochs(version uint64) (installed bool, err error) {
	sh.mu.Lock()
	defer sh.mu.Unlock()
	if sh.epochsStaged != version || sh.deleted.Load() {
		return false, nil
	}
	name := sh.dir + "/" + epochsName
	if err := sh.files.fs.Rename(name+tempSuffix, name); err != nil {
		return false, fmt.Errorf("replacing %q: %w", name, err)
	}
	sh.epochsStaged = 0
	return true, nil
}

// epochsInstalled notes that the name is durable.
func (sh *shared) epochsInstalled(version uint64) {
	sh.mu.Lock()
	defer sh.mu.Unlock()
	sh.epochsWritten.Store(max(sh.epochsWritten.Load(), version))
}

// forgetEpochs removes the file, which takes no space; durable with the next sync of the directory.
func (l *Log) forgetEpochs() error {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.epochsWritten.Store(l.epochsVersion)
	l.epochsStaged = 0
	return l.remove(epochsName)
}

// findLostEpochs completes the epochs backwards to the log start. Those of dropped segments are forgotten before the files are removed,
// and a crash in between brings the files back.
func (r *recovery) findLostEpochs() error {
	known, until := r.epochs, r.end
	if len(known.All()) > 0 {
		until = known.All()[0].StartOffset
	}
	if until <= r.start || r.report.Clean {
		return nil
	}
	var found format.Epochs
	for _, s := range r.all() {
		if s.base >= until {
			break
		}
		if err := s.collectEpochs(&found, until); err != nil {
			return err
		}
		if len(found.All()) == 0 && s.size > 0 {
			return nil // batches from before leader epochs
		}
	}
	for _, e := range known.All() {
		found, _ = found.Assign(e.Epoch, e.StartOffset)
	}
	r.epochs = found
	return nil
}

// collectEpochs adds the epochs of the batches of s below end; none if the first one has none.
func (s *segment) collectEpochs(found *format.Epochs, end int64) error {
	f, err := s.file.pin()
	if err != nil {
		return err
	}
	defer s.file.unpin()
	w := walkHeaders(f, 0, s.size)
	defer w.close()
	for !w.done() {
		h, size, err := w.header(s.base)
		if err != nil {
			return s.corrupt(err, s.base)
		}
		if h.BaseOffset() >= end || h.LeaderEpoch() < 0 && len(found.All()) == 0 {
			break
		}
		*found, _ = found.Assign(h.LeaderEpoch(), h.BaseOffset())
		w.pos += size
	}
	return nil
}
