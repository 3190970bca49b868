package tiered

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/troupe-broker/troupe/actors/testkit"
	"github.com/troupe-broker/troupe/partition/status"
	"github.com/troupe-broker/troupe/simulations/troupetest"
)

// filled returns a cluster whose records 0 to 299 are only in the store.
func filled(t *testing.T, options ...troupetest.Option) *world {
	w := create(t, nil, options...)
	w.produce(numbered(0, 300)...)
	w.awaitRemoteOnly()
	return w
}

// useStores sets the directories of the stores for the next starts. previous may be empty.
func (w *world) useStores(own, previous string) {
	if previous != "" {
		previous = "file://" + previous
	}
	w.Reconfigure("remote.storage.url", "file://"+own)
	w.Reconfigure("remote.storage.previous.url", previous)
}

func (w *world) bounce(nodes ...int) {
	for _, n := range nodes {
		w.Stop(n)
		w.Restart(n)
	}
}

// copyStore adds the objects that a directory lacks, while the store may change.
func (w *world) copyStore(to string) {
	for path, data := range testkit.ReadFiles(w.bucket) {
		path = filepath.Join(to, strings.TrimPrefix(path, w.bucket))
		if _, err := os.Stat(path); err != nil {
			w.must(os.MkdirAll(filepath.Dir(path), 0o700))
			w.must(os.WriteFile(path, []byte(data), 0o600))
		}
	}
}

func (w *world) awaitMove(state status.MoveState) {
	w.Helper()
	testkit.Until(w, "the move is "+string(state), func() bool {
		move := w.status(1).Move
		return move != nil && move.State == state
	})
}

func (w *world) awaitHealthy(nodes ...int) {
	w.Helper()
	testkit.Eventually(w, func() error {
		for _, n := range nodes {
			if s := w.status(n); !s.Writable || len(s.Problems) > 0 {
				return fmt.Errorf("node %d is writable: %t, and has the problems %+v", n, s.Writable, s.Problems)
			}
		}
		return nil
	})
}

// firstChunk returns the path of the partition's first object in a store.
func (w *world) firstChunk(store string) string {
	paths, err := filepath.Glob(filepath.Join(store, "topics", "*", "*.log"))
	w.must(err)
	return paths[0]
}

func TestAStoreMovesInARollingRestart(t *testing.T) {
	w, target := filled(t, troupetest.Nodes(3)), t.TempDir()
	w.useStores(target, w.bucket)
	for n := 1; n <= 3; n++ {
		if n > 1 && len(w.status(1).Move.WaitsFor) == 0 {
			t.Errorf("the move does not wait for node %d", n)
		}
		w.bounce(n)
		w.produce(numbered(200+100*n, 300+100*n)...)
		w.awaitRemoteOnly()
		w.awaitHealthy(1, 2, 3)
	}
	w.awaitMove(status.MoveDone)
	w.must(os.RemoveAll(w.bucket))
	w.expect(0, 600)
	w.useStores(target, "")
	w.bounce(1)
	w.awaitHealthy(1, 2, 3)
}

func TestACopyOfTheStoreIsNotWrittenUntilEveryNodeNamesIt(t *testing.T) {
	w, target := filled(t, troupetest.Nodes(3)), t.TempDir()
	w.useStores(target, "")
	for n := 1; n <= 3; n++ {
		if n > 1 {
			w.awaitProblem("mismatch")
			if w.status(1).Writable {
				t.Error("two stores are writable")
			}
		}
		w.Stop(n)
		w.copyStore(target)
		w.Restart(n)
		w.produce(numbered(200+100*n, 300+100*n)...)
	}
	w.must(os.RemoveAll(w.bucket))
	w.awaitHealthy(1, 2, 3)
	w.awaitRemoteOnly()
	w.expect(0, 600)
}

func TestNodesCanReachOneStoreUnderSeveralNames(t *testing.T) {
	w, link := filled(t, troupetest.Nodes(3)), filepath.Join(t.TempDir(), "link")
	w.must(os.Symlink(w.bucket, link))
	w.useStores(link, "")
	w.bounce(1)
	w.awaitHealthy(1, 2, 3)
}

func TestAStoreMovesToAURLThatWasOnceAnotherNameForIt(t *testing.T) {
	w, link := filled(t, troupetest.Nodes(3)), filepath.Join(t.TempDir(), "link")
	w.must(os.Symlink(w.bucket, link))
	w.useStores(link, "")
	w.bounce(1)
	testkit.Until(w, "the cluster knows both names", func() bool {
		return len(w.Node(1).Images().Load().ActiveStore().Locations) == 2
	})
	w.Stop(1)
	w.must(os.Remove(link))
	w.must(os.Mkdir(link, 0o700))
	w.useStores(link, w.bucket)
	w.Restart(1)
	w.awaitHealthy(1)
	w.bounce(2, 3)
	w.awaitMove(status.MoveDone)
	w.must(os.RemoveAll(w.bucket))
	w.awaitHealthy(1, 2, 3)
	w.expect(0, 300)
}

func TestAStaleCopyIsRefusedAndAMoveCompletesIt(t *testing.T) {
	w, target := filled(t), t.TempDir()
	w.copyStore(target)
	w.must(os.WriteFile(w.firstChunk(target), []byte("cut off"), 0o600))
	w.produce(numbered(300, 400)...)
	w.awaitRemoteOnly()
	w.useStores(target, "")
	w.bounce(1)
	w.awaitProblem("mismatch")
	w.useStores(target, w.bucket)
	w.bounce(1)
	w.awaitMove(status.MoveDone)
	w.must(os.RemoveAll(w.bucket))
	w.expect(0, 400)
}

func TestAMoveIsRefused(t *testing.T) {
	for name, target := range map[string]func(*world) string{
		"onto itself": func(w *world) string {
			link := filepath.Join(w.TempDir(), "link")
			w.must(os.Symlink(w.bucket, link))
			return link
		},
		"onto another cluster": func(w *world) string {
			other := start(w.T, w.TempDir())
			other.awaitHealthy(1)
			return other.bucket
		},
	} {
		t.Run(name, func(t *testing.T) {
			w := filled(t)
			w.useStores(target(w), w.bucket)
			w.bounce(1)
			w.awaitProblem("move_blocked")
			w.produce(numbered(300, 400)...)
			w.awaitRemoteOnly()
			w.awaitMove(status.MoveWaiting)
			w.expect(0, 400)
		})
	}
}

func TestAMoveWaitsForAMissingObjectAndCanBeReversed(t *testing.T) {
	w, target := filled(t), t.TempDir()
	chunk, away := w.firstChunk(w.bucket), filepath.Join(t.TempDir(), "away")
	w.must(os.Rename(chunk, away))
	w.useStores(target, w.bucket)
	w.bounce(1)
	w.awaitMove(status.MoveCopying)
	w.produce(numbered(300, 400)...)
	w.awaitRemoteOnly()
	w.awaitProblem("missing")
	w.awaitMove(status.MoveCopying)
	w.Stop(1)
	w.must(os.Rename(away, chunk))
	w.useStores(w.bucket, target)
	w.Restart(1)
	w.awaitMove(status.MoveDone)
	w.must(os.RemoveAll(target))
	w.expect(0, 400)
}

func TestAnEarlierCopyOfTheClusterCannotClaimAStoreThatWasLeft(t *testing.T) {
	original, backup := backedUp(t)
	target := t.TempDir()
	original.useStores(target, original.bucket)
	original.bounce(1)
	original.awaitMove(status.MoveDone)
	w := start(t, original.bucket, troupetest.Set("log.dirs", backup))
	w.awaitProblem("foreign")
	done := make(chan error, 1)
	w.Node(1).RemoteStorage().Claim(func(err error) { done <- err })
	if err := <-done; err == nil || !strings.Contains(err.Error(), target) {
		t.Errorf("the claim returns %v", err)
	}
}

func TestAPreviousStoreThatWasNeverUsedIsReportedAndLeftAlone(t *testing.T) {
	previous := t.TempDir()
	w := filled(t, troupetest.Set("remote.storage.previous.url", "file://"+previous))
	w.awaitProblem("move_blocked")
	w.awaitMove(status.MoveWaiting)
	if files := testkit.ReadFiles(previous); len(files) > 0 {
		t.Errorf("the previous store has %d objects", len(files))
	}
}
