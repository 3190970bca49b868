package restore

import (
	"errors"
	"fmt"
	"slices"

	"github.com/troupe-broker/troupe/partition/backup"
)

// checkIntervals is the time between two runs of checkBackup, in remote.log.manager.task.interval.ms.
const checkIntervals = 10

// checkBackup fails while the backup lacks objects that a branch has not copied. Its pin does not rule that out: the
// pin expires while the branch is stopped, and an operator can delete the backup.
func (j *job) checkBackup(done func(error)) {
	if j.ctx.Mono() < j.checkAt {
		done(j.lost)
		return
	}
	backup.Steps(func(err error) {
		j.source = nil
		if err != nil && !isPermanent(err) {
			done(fmt.Errorf("cannot read the backup in %s: %w", j.URL, err))
			return
		}
		j.checkAt = j.ctx.Mono() + checkIntervals*j.Settings.Duration("remote.log.manager.task.interval.ms")
		j.lost = nil
		if errors.Is(err, backup.ErrKey) {
			j.lost = fmt.Errorf("this branch has not copied restore point %d, and needs its key for as long as it "+
				"runs; add that to backup.encryption.key after a comma: %w", j.Point, err)
		} else if err != nil {
			j.lost = fmt.Errorf("the backup in %s no longer has all of restore point %d, which this branch has not "+
				"copied; put the objects back, or create a new branch: %w", j.URL, j.Point, err)
		}
		done(j.lost)
	}, j.open, j.verifyBorrowed)
}

// verifyBorrowed ignores the records that the branch has deleted.
func (j *job) verifyBorrowed(done func(error)) {
	var how backup.Verification
	for _, t := range j.targets() {
		if !t.local() {
			how.Partitions = append(how.Partitions, t.partitions...)
		}
	}
	j.source.Verify(how, func(damage []backup.Damage, err error) {
		needed := slices.DeleteFunc(slices.Clone(damage), func(d backup.Damage) bool {
			return d.End <= j.Remote.Borrowed(j.source.Partitions(d.Topic)[d.Partition].TopicPartition).Start
		})
		if len(needed) > 0 {
			err = fmt.Errorf("%w: %v", ErrDamaged, needed[0])
		} else if len(damage) > 0 && isPermanent(err) {
			err = nil
		}
		done(err)
	})
}
