package storage

import (
	"errors"

	"github.com/troupe-broker/troupe/actors/env"
)

// togetherFrom is the number of logs from which FlushNow runs their tasks together.
const togetherFrom = 8

// RunTogether does for the tasks of many logs of one log directory what Run does, with a sync of the file system in the place of up to four syncs for each
// log: it writes all files, makes all durable, gives those their names that replace others, and makes that durable. It leaves what Housekeeping is about, and
// what the disk has no room for; Position then waits for a later task. What fails for one log alone Flushed reports. The error concerns all; if it is
// ErrRefused or env.ErrUnsupported Run can still do each task. Blocks.
func RunTogether(files env.FS, tasks []*FlushTask) error {
	for _, t := range tasks {
		t.ran = !t.Housekeeping()
		t.sort(t.prepare())
	}
	if err := files.SyncAll(); err != nil {
		return Refusal(err)
	}
	var renamed []*FlushTask
	for _, t := range tasks {
		for i := range t.segments {
			t.sort(t.segments[i].file.syncs.failure())
		}
		if !t.ran || !t.epochsPending {
			continue
		}
		installed, err := t.log.installEpochs(t.epochsVersion)
		if t.sort(err); installed {
			renamed = append(renamed, t)
		}
	}
	if len(renamed) == 0 {
		return nil
	}
	if err := files.SyncAll(); err != nil {
		return Refusal(err)
	}
	for _, t := range renamed {
		t.log.epochsInstalled(t.epochsVersion)
	}
	return nil
}

// prepare writes what is to be synced beside the records.
func (t *FlushTask) prepare() error {
	if err := t.writeTail(); err != nil {
		t.unwritten = Refusal(err)
		return err
	}
	for i := range t.segments {
		if err := t.storeIndex(&t.segments[i], false); err != nil {
			return err
		}
		if err := t.trim(&t.segments[i]); err != nil {
			return err
		}
	}
	if !t.epochsPending {
		return nil
	}
	return t.log.stageEpochs(t.epochs, t.epochsVersion)
}

// sort notes what an error means that concerns only this log.
func (t *FlushTask) sort(err error) {
	if err == nil {
		return
	}
	if t.ran = false; !Passing(err) && !errors.Is(err, ErrRefused) && !t.log.deleted.Load() {
		t.failure = err
	}
}

// FlushNow makes durable in the files of logs of one directory what they hold; after that a journal that they were opened with may be emptied. For whoever
// has opened them, once the transaction indexes are rebuilt: a flush says that the index is complete. There is an error for each log. Blocks.
func FlushNow(files env.FS, logs ...*Log) []error {
	errs, tasks := make([]error, len(logs)), make([]*FlushTask, 0, len(logs))
	of := make([]int, 0, len(logs))
	for i, l := range logs {
		if t := l.FlushTask(); t != nil {
			tasks, of = append(tasks, t), append(of, i)
		} else {
			errs[i] = l.failure
		}
	}
	together := len(tasks) >= togetherFrom
	if together {
		err := RunTogether(files, tasks)
		if together = !errors.Is(err, env.ErrUnsupported); together {
			for n, t := range tasks {
				errs[of[n]] = logs[of[n]].Flushed(t, err)
			}
		}
	}
	if !together {
		for n, t := range tasks {
			errs[of[n]] = logs[of[n]].Flushed(t, t.Run())
		}
	}
	return errs
}
