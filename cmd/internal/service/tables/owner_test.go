package tables

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"regexp"
	"testing"

	"github.com/troupe-broker/troupe/actors/connect/iceberg"
	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/actors/testkit"
	"github.com/troupe-broker/troupe/cluster/image"
	"github.com/troupe-broker/troupe/simulations/troupetest"
)

func TestAColdCopyLeavesTheTableOfItsOriginalAloneUntilItIsClaimed(t *testing.T) {
	t.Parallel()
	dir, copied := t.TempDir(), t.TempDir()
	original := start(t, 1, troupetest.Set("log.dirs", dir))
	original.cluster.CreateTopic("orders", 1)
	original.set("iceberg.enable", "true")
	original.produce(original.client, 0, 2)
	stop := original.run()
	original.awaitRows(2)
	stop()
	original.cluster.Stop(1)
	original.check(os.CopyFS(copied, os.DirFS(dir)))
	original.cluster.Restart(1)
	stop = original.run()
	original.awaitRows(2) // it stays idle
	stop()
	before := testkit.ReadFiles(original.dir)

	f := start(t, 1, troupetest.Set("log.dirs", copied), troupetest.Set("iceberg.storage.url", "file://"+original.dir))
	f.produce(f.client, 0, 1)
	f.run()
	advice := f.awaitProblem(protocol.TableStopped, "belongs to another cluster").Advice
	if !maps.Equal(before, testkit.ReadFiles(original.dir)) {
		t.Error("the copy has changed the table")
	}
	f.set("iceberg.claim.from", regexp.MustCompile(`from=(\S+);`).FindStringSubmatch(advice)[1])
	f.awaitRows(3)
	original.run()
	original.awaitProblem(protocol.TableStopped, "belongs to another cluster")
}

// fixedMetadata has an image, and has fulfilled the sync requests up to a number.
type fixedMetadata struct {
	image  *image.Image
	synced uint64
}

func (m fixedMetadata) Load() *image.Image  { return m.image }
func (m fixedMetadata) RequestSync() uint64 { return 1 }
func (m fixedMetadata) Synced() uint64      { return m.synced }

func TestANodeThatMayLagDoesNotStopATable(t *testing.T) {
	t.Parallel()
	f := start(t, 1)
	f.cluster.CreateTopic("orders", 1)
	before := f.cluster.Node(1).Images().Load()
	f.cluster.Stop(1)
	f.cluster.Restart(1)
	after := f.cluster.Node(1).Images().Load()
	topic, _ := before.Topic("orders")
	stop := fmt.Errorf("table t: %w", &iceberg.StopError{Problem: "it belongs to another cluster"})
	ended, cancel := context.WithCancel(t.Context())
	cancel()
	if err := unlessLagging(ended, stop, fixedMetadata{before, 0}, topic.ID, before); !isTransient(err) {
		t.Errorf("a node that cannot sync has %v", err)
	}
	if err := unlessLagging(t.Context(), stop, fixedMetadata{after, 1}, topic.ID, before); !isTransient(err) {
		t.Errorf("a node that has missed an election has %v", err)
	}
	if err := unlessLagging(t.Context(), stop, fixedMetadata{before, 1}, topic.ID, before); !errors.Is(err, stop) {
		t.Errorf("a current node has %v", err)
	}
}
