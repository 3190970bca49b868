package scenarios

import (
	"errors"
	"testing"
	"time"

	"github.com/troupe-broker/troupe/partition/backup"
)

func TestBackup(t *testing.T) { each(t, "backup", 16) }

func TestBackupRestore(t *testing.T) { each(t, "backup-restore", 8) }

func TestBackupBranch(t *testing.T) { each(t, "backup-branch", 4) }

// TestAPointThatExpiresWhileItIsOpenedIsNotDamaged stops one reader after each step, until the point has been deleted.
func TestAPointThatExpiresWhileItIsOpenedIsNotDamaged(t *testing.T) {
	const readers = 40
	expired := 0
	r := runBackup("backup", 1, nil, func(b *backupRun) {
		b.awaitPoint()
		var queues [readers][]func()
		advance := func(i, steps int) {
			for ; steps > 0 && len(queues[i]) > 0; steps-- {
				queues[i][0]()
				queues[i] = queues[i][1:]
			}
		}
		for i := range readers {
			reader := backup.NewReader(b.bucket.Inspect(func(string) {}), backup.Loop{
				Resume:  func(f func()) { queues[i] = append(queues[i], f) },
				Offload: func(work, then func()) { queues[i] = append(queues[i], work, then) },
			}, []string{backupKey})
			reader.Open(backup.Selector{Series: b.series.name}, func(_ *backup.Point, err error) {
				if errors.Is(err, backup.ErrNoPoint) {
					expired++
				} else if err != nil {
					t.Errorf("after %d steps: %v", i, err)
				}
			})
			advance(i, i)
		}
		b.sleep(8 * time.Second)
		for i := range readers {
			advance(i, 1000)
		}
	})
	if len(r.Violations) > 0 || expired == 0 {
		t.Errorf("%d readers found their point expired; violations: %v", expired, r.Violations)
	}
}
