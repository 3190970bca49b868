package restore_test

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/troupe-broker/troupe/actors/env"
	"github.com/troupe-broker/troupe/actors/env/objectstore"
	"github.com/troupe-broker/troupe/cmd/internal/service/restore"
	"github.com/troupe-broker/troupe/partition/backup"
	"github.com/troupe-broker/troupe/simulations/troupetest"
)

// setCluster changes a cluster-wide setting. An empty value deletes it.
func (w *world) setCluster(name, value string) {
	w.Helper()
	change := kadm.AlterConfig{Name: name, Value: &value}
	if value == "" {
		change.Op = kadm.DeleteConfig
	}
	results, err := kadm.NewClient(w.dial()).AlterBrokerConfigs(w.ctx, []kadm.AlterConfig{change})
	w.must(err)
	w.must(results[0].Err)
}

func (w *world) awaitProblem(text string) {
	w.Helper()
	w.until("the problem has "+text, func() bool { return strings.Contains(w.status().Problem, text) })
}

func (w *world) awaitHealthy() {
	w.Helper()
	w.awaitPoint()
	w.until("there is no problem", func() bool { return w.status().Problem == "" })
}

func (w *world) awaitRemembered() {
	w.until("the series is remembered", func() bool {
		return w.Node(1).Images().Broker().String("backup.series") != ""
	})
}

// restartWith restarts a node with further settings.
func (w *world) restartWith(node int, options ...troupetest.Option) {
	w.Stop(node)
	for _, apply := range options {
		apply(w.Cluster)
	}
	w.Restart(node)
}

// archive is a store in which one object has an offline storage class.
type archive struct {
	env.ObjectStore
	name string
}

func (a archive) List(prefix, after string, limit int, done func([]env.Object, error)) {
	a.ObjectStore.List(prefix, after, limit, func(objects []env.Object, err error) {
		for i, o := range objects {
			objects[i].Archived = filepath.Base(o.Key) == a.name
		}
		done(objects, err)
	})
}

func (a archive) ReadAt(key string, offset int64, into []byte, done func(error)) {
	if filepath.Base(key) == a.name {
		done(env.ErrArchived)
		return
	}
	a.ObjectStore.ReadAt(key, offset, into, done)
}

// audit returns what 'backup list' marks, while the object of a name is archived.
func (w *world) audit(archived string) map[int64]error {
	store, err := objectstore.Open(objectstore.Config{URL: w.url()})
	w.must(err)
	defer store.Close()
	s := w.status()
	found, err := restore.Await(w.ctx, archive{store, archived}, nil,
		func(r *backup.Reader, done func(backup.Audited, error)) {
			r.Audit(s.Series, s.Oldest.Point, s.Latest.Point, done)
		})
	w.must(err)
	return found.Damaged
}

func (w *world) entryPath(sequence int64) string {
	return filepath.Join(w.bucket, backup.SeriesPrefix(w.status().Series),
		fmt.Sprintf("catalog/%020d.json.gz", sequence))
}

// oldPoint returns a point whose records, metadata and entry the latest one does not need, with their paths.
func (w *world) oldPoint() (backup.Ref, map[string]string) {
	w.create("t", 1)
	w.produce("t", "old-record")
	old := w.awaitPoint()
	metadata, _ := filepath.Glob(filepath.Join(w.bucket, "backups/*/metadata/*"))
	paths := map[string]string{
		"records": w.objectWith("old-record"), "metadata": slices.Max(metadata), "entry": w.entryPath(old.Point),
	}
	w.delete("t")
	w.awaitPoint()
	return old, paths
}

func TestDamageOfAnOldPointIsAProblemUntilTheObjectIsBack(t *testing.T) {
	t.Parallel()
	for _, name := range []string{
		"missing records", "short records", "corrupt records", "corrupt metadata", "missing entry",
	} {
		t.Run(name, func(t *testing.T) {
			w := start(t, troupetest.Set("backup.interval.ms", "20"))
			how, object, _ := strings.Cut(name, " ")
			old, paths := w.oldPoint()
			w.until("a snapshot follows", func() bool {
				return object != "entry" || w.status().Latest.Point/64 > old.Point/64
			})
			path := paths[object]
			intact, err := os.ReadFile(path)
			w.must(err)
			damaged := slices.Clone(intact)
			damaged[len(damaged)/2] ^= 1
			switch how {
			case "missing":
				w.must(os.Remove(path))
			case "short":
				w.must(os.Truncate(path, 10))
			default:
				w.must(os.WriteFile(path, damaged, 0o600))
			}
			w.restartWith(1)
			w.until("points are marked", func() bool { return len(w.status().Damaged) > 0 })
			latest := w.awaitPoint()
			if failed := w.audit(""); failed[old.Point] == nil || failed[latest.Point] != nil {
				t.Errorf("point %d is damaged, and %d is not: %v", old.Point, latest.Point, failed)
			}
			if _, err := w.plan(restore.Request{Selector: backup.Selector{Point: old.Point}}); err == nil {
				t.Error("the dry run passes")
			}
			w.restartWith(1)
			if problem := w.status().Problem; !strings.Contains(problem, filepath.Base(path)) {
				t.Errorf("right after a restart: %q", problem)
			}
			w.must(os.WriteFile(path, intact, 0o600))
			w.awaitHealthy()
		})
	}
}

func TestAcceptedDamageStaysMarkedAndFurtherDamageIsAProblem(t *testing.T) {
	w := start(t)
	old, paths := w.oldPoint()
	if err := w.audit(filepath.Base(paths["records"]))[old.Point]; !errors.Is(err, env.ErrArchived) {
		t.Errorf("with an archived object: %v", err)
	}
	for _, object := range []string{"records", "metadata"} {
		w.must(os.Remove(paths[object]))
		w.restartWith(1)
		w.awaitProblem(filepath.Base(paths[object]))
		w.awaitPoint()
		w.setCluster("backup.damage", "")
		w.restartWith(1)
		w.awaitHealthy()
		if len(w.status().Damaged) == 0 {
			t.Error("no point is marked")
		}
	}
}

func TestLosingTheLastEntriesIsAProblemUntilItIsAccepted(t *testing.T) {
	w := start(t)
	first := w.entryPath(w.awaitPoint().Point)
	w.awaitRemembered()
	w.awaitPoint()
	w.Stop(1)
	for path := range w.objects() {
		if strings.Contains(path, "/catalog/") && path >= first {
			w.must(os.Remove(path))
		}
	}
	if _, err := w.plan(restore.Request{}); !backup.IsDamage(err) {
		t.Errorf("the restore of the latest point: %v", err)
	}
	w.Restart(1)
	w.awaitPoint()
	w.restartWith(1)
	w.awaitProblem("has lost the series")
	w.setCluster("backup.series", "")
	w.awaitHealthy()
}

func TestAKeyIsRotatedInARollingRestart(t *testing.T) {
	w := start(t, troupetest.Nodes(3))
	w.create("connect-configs", 3)
	w.produce("connect-configs", "secret")
	for node := 1; node <= 3; node++ {
		w.restartWith(node, troupetest.Set("backup.encryption.key", "new-"+key+","+key))
		w.awaitHealthy()
	}
	_, err := w.plan(requestFor(w.awaitPoint()), "new-"+key)
	w.must(err)
}

// The copy has the entry that the other nodes know, but not their new uploads.
func TestABackupMovesWithItsHistory(t *testing.T) {
	w := start(t, troupetest.Nodes(3), troupetest.Set("default.replication.factor", "1"))
	w.create("t", 3)
	produce := func(value string) {
		for partition := range int32(3) {
			w.must(w.dial().ProduceSync(w.ctx, recordsOf("t", partition, value)...).FirstErr())
		}
	}
	produce("before")
	old, target := w.awaitPoint(), t.TempDir()
	w.restartWith(1, troupetest.Set("backup.enable", "false"))
	produce("during")
	w.must(os.CopyFS(filepath.Join(target, "backups"), os.DirFS(filepath.Join(w.bucket, "backups"))))
	w.bucket = target
	w.restartWith(1, troupetest.Set("backup.enable", "true"), troupetest.Set("backup.url", w.url()))
	w.awaitProblem("all nodes must use the same store")
	w.restartWith(2)
	w.restartWith(3)
	w.awaitHealthy()
	if failed := w.audit(""); len(failed) > 0 {
		t.Errorf("damaged points: %v", failed)
	}
	for point, offsets := range map[backup.Ref]int64{old: 3, w.awaitPoint(): 6} {
		p, err := w.plan(requestFor(point))
		if err != nil || p.Topics[0].Offsets != offsets {
			t.Errorf("point %d: %+v, %v", point.Point, p, err)
		}
	}
}

// The cluster deletes expired objects while they are copied, so the copy of the catalog can have points without them.
func TestAMovedBackupMayLackOnlyTheObjectsOfExpiredPoints(t *testing.T) {
	t.Parallel()
	for _, name := range []string{"expired records", "expired metadata", "expired entry", "retained records"} {
		t.Run(name, func(t *testing.T) {
			w := start(t, troupetest.Set("backup.interval.ms", "20"))
			age, object, _ := strings.Cut(name, " ")
			old, paths := w.oldPoint()
			w.awaitRemembered()
			w.until("a snapshot follows", func() bool {
				return object != "entry" || w.status().Latest.Point/64 > old.Point/64
			})
			w.Stop(1)
			w.must(os.Remove(paths[object]))
			target := t.TempDir()
			w.must(os.CopyFS(filepath.Join(target, "backups"), os.DirFS(filepath.Join(w.bucket, "backups"))))
			w.bucket = target
			troupetest.Set("backup.url", w.url())(w.Cluster)
			if age == "expired" {
				troupetest.Set("backup.retention.ms", "1")(w.Cluster)
			}
			w.Restart(1)
			w.awaitPoint() // which follows the audit
			s := w.status()
			if (s.Problem == "") != (age == "expired") {
				t.Errorf("the problem is %q", s.Problem)
			}
			if len(s.Damaged) == 0 && s.Oldest.Point <= old.Point {
				t.Errorf("point %d is neither marked nor expired", old.Point)
			}
		})
	}
}

func TestAMoveWithoutTheHistoryMustBeAccepted(t *testing.T) {
	w := start(t)
	w.awaitRemembered()
	w.restartWith(1, troupetest.Set("backup.url", "file://"+t.TempDir()))
	w.awaitProblem("it was last in " + w.url())
	w.setCluster("backup.series", "")
	w.awaitHealthy()
}
