package restore_test

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/troupe-broker/troupe/cmd/internal/service/restore"
	"github.com/troupe-broker/troupe/partition/backup"
	"github.com/troupe-broker/troupe/simulations/troupetest"
)

func requestFor(point backup.Ref) restore.Request {
	return restore.Request{Selector: backup.Selector{Point: point.Point}, Download: true}
}

func TestDamageIsAnErrorThatNamesTheObject(t *testing.T) {
	w := start(t)
	w.create("t", 1)
	w.produce("t", numbers(0, 300)...)
	point := w.awaitPoint()
	w.Stop(1)
	if _, err := w.plan(requestFor(point), strings.Repeat("x", 32)); !errors.Is(err, backup.ErrKey) {
		t.Errorf("another key: %v", err)
	}
	p, err := w.plan(requestFor(point))
	w.must(err)
	entry := filepath.Join(w.bucket, backup.SeriesPrefix(p.Series), fmt.Sprintf("catalog/%020d.json.gz", point.Point))
	paths := []string{w.objectWith(numbers(7, 8)[0]), entry}
	for path := range w.objects() {
		if strings.Contains(path, "/metadata/") && (len(paths) == 2 || path > paths[2]) {
			paths = append(paths[:2], path)
		}
	}
	for _, path := range paths {
		intact, err := os.ReadFile(path)
		w.must(err)
		flipped := append([]byte(nil), intact...)
		flipped[len(flipped)/2] ^= 1
		for _, content := range [][]byte{flipped, intact[:len(intact)/2], {}, nil} {
			w.must(os.WriteFile(path, content, 0o600))
			if content == nil {
				w.must(os.Remove(path))
			}
			req := requestFor(point)
			req.Pinned = true // a deleted last entry would look like no point
			if _, err := w.plan(req); err == nil || !strings.Contains(err.Error(), filepath.Base(path)) {
				t.Errorf("%s with %d of %d bytes: %v", path, len(content), len(intact), err)
			}
		}
		w.must(os.WriteFile(path, intact, 0o600))
	}
}

func TestAMissingObjectIsReportedAndUploadedAgain(t *testing.T) {
	w := start(t, troupetest.Set("backup.retention.ms", "1000"))
	w.create("t", 1)
	w.produce("t", numbers(0, 300)...)
	w.awaitPoint()
	path := w.objectWith(numbers(7, 8)[0])
	w.must(os.Remove(path))
	w.until("the object is reported", func() bool { return strings.Contains(w.status().Problem, filepath.Base(path)) })
	repaired := w.awaitPoint()
	w.until("the damaged points have expired", func() bool { return w.status().Oldest.Point > repaired.Point })
	w.awaitProblem("backup.damage")
	w.setCluster("backup.damage", "")
	w.until("the problem has ended", func() bool { return w.status().Problem == "" })
	w.mustRestoreTopic(backup.TopicRequest{Topic: "t", As: "u"})
	w.expect("u", numbers(0, 300)...)
}

func TestBackupsGoOnInAnEmptiedStore(t *testing.T) {
	w := start(t)
	w.create("t", 1)
	w.produce("t", numbers(0, 300)...)
	w.awaitPoint()
	w.must(os.Rename(filepath.Join(w.bucket, "backups"), filepath.Join(w.bucket, "gone")))
	w.awaitPoint()
	req := requestFor(w.awaitPoint())
	req.ID = restore.NewID(1)
	// A catalog write that was in flight can leave an entry of the lost series in the emptied store.
	req.Series = w.status().Series
	p, err := w.plan(req)
	w.must(err)
	launch(t, troupetest.Restore(p.Restore)).expect("t", numbers(0, 300)...)
}

func TestRemovedRecordsLeaveTheBackupWithItsRestorePoints(t *testing.T) {
	w := start(t, troupetest.Set("backup.retention.ms", "300"))
	w.create("deleted", 1)
	w.create("trimmed", 1)
	w.create("compacted", 1, "cleanup.policy=compact", "segment.ms=1", "min.cleanable.dirty.ratio=0",
		"delete.retention.ms=0")
	w.produce("deleted", "erase-1")
	w.produce("trimmed", "erase-2")
	w.produce("trimmed", "stays")
	w.produce("compacted", "k=erase-3", "other=stays")
	w.awaitPoint()
	if w.objectWith("erase-3") == "" {
		t.Fatal("the backup lacks the records")
	}
	w.delete("deleted")
	var before kadm.Offsets
	before.AddOffset("trimmed", 0, 1, -1)
	_, err := w.admin.DeleteRecords(w.ctx, before)
	w.must(err)
	w.produce("compacted", "k=")
	w.until("no object has them", func() bool {
		w.produce("compacted", "roll=roll")
		return w.objectWith("erase-") == ""
	})
	w.mustRestoreTopic(backup.TopicRequest{Topic: "trimmed", As: "u"})
	w.expect("u", "stays")
}

func TestAPinKeepsAnExpiredPointForItsRestore(t *testing.T) {
	w := start(t, troupetest.Set("backup.retention.ms", "2000"))
	w.create("t", 1)
	w.produce("t", numbers(0, 300)...)
	w.awaitPoint()
	p, err := w.plan(restore.Request{ID: "1"})
	w.must(err)
	w.delete("t")
	gone := w.awaitPoint()
	w.until("the points with the topic have expired", func() bool { return w.status().Oldest.Point > gone.Point })
	r := launch(t, troupetest.Restore(p.Restore))
	r.expect("t", numbers(0, 300)...)
	r.awaitIndependent()
	w.until("the records are deleted", func() bool { return w.objectWith(numbers(7, 8)[0]) == "" })
}

func TestABrokenBranchSaysSo(t *testing.T) {
	w := start(t)
	w.create("t", 1)
	w.produce("t", numbers(0, 300)...)
	p, err := w.plan(restore.Request{Selector: backup.Selector{Point: w.awaitPoint().Point}, ID: "1"})
	w.must(err)
	w.Stop(1)
	path := w.objectWith(numbers(7, 8)[0])
	w.must(os.Rename(path, path+".away"))
	r := launch(t, troupetest.Restore(p.Restore))
	r.until("the object is reported", func() bool {
		return strings.Contains(r.progress().Problem, filepath.Base(path))
	})
	r.until("the rest is copied", func() bool { return r.progress().RemainingBytes <= 4096 })
	if r.progress().Independent {
		t.Error("the restore counts as independent")
	}
	w.must(os.Rename(path+".away", path))
	r.awaitIndependent()
	r.expect("t", numbers(0, 300)...)
}
