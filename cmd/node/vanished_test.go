package node

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/troupe-broker/troupe/actors/env/osenv"
	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/actors/record"
	"github.com/troupe-broker/troupe/actors/testkit"
	"github.com/troupe-broker/troupe/cluster"
	"github.com/troupe-broker/troupe/partition/storage"
)

// startOnDisk runs a single node in a new directory until the test ends.
func startOnDisk(t *testing.T) (ctx context.Context, n *Node, dir string) {
	t.Helper()
	dir = t.TempDir()
	b := settings(t, protocol.ConfigEntry{Key: "listeners", Value: "PLAINTEXT://" + testkit.Address(t)},
		protocol.ConfigEntry{Key: "log.dirs", Value: dir})
	b.HTTPListener, b.Listeners[0].Port = "", 0
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	t.Cleanup(cancel)
	n, err := Start(ctx, osenv.New(), Config{Settings: b})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = n.Kill() })
	return ctx, n, dir
}

func acknowledges(ctx context.Context, t *testing.T, n *Node, tp protocol.TopicPartition) bool {
	t.Helper()
	b := record.NewBuilder(record.Options{ProducerID: -1, Epoch: -1, BaseSequence: -1})
	b.Append(time.Now().UnixMilli(), nil, []byte("value"), nil)
	batch, err := b.Build()
	if err != nil {
		t.Fatal(err)
	}
	to := n.table.Get(tp).PID
	if to.IsZero() {
		return false
	}
	reply, _ := n.system.AskWait(ctx, to, &protocol.Produce{
		Partition: tp, LeaderEpoch: protocol.NoLeaderEpoch, Acks: -1, Batch: batch,
		Deadline: n.env.Clock.Mono() + time.Minute,
	})
	produced, ok := reply.(*protocol.Produced)
	return ok && !produced.Failed()
}

func TestAPartitionWhoseFilesAreDeletedGoesOffline(t *testing.T) {
	t.Parallel()
	ctx, n, dir := startOnDisk(t)
	rows, err := n.CreateTopics(ctx, []protocol.NewTopic{{Name: "t", Partitions: 3, ReplicationFactor: 1}})
	if err != nil {
		t.Fatal(err)
	}
	var all []protocol.TopicPartition
	for i := range int32(3) {
		all = append(all, protocol.TopicPartition{Topic: rows[0].ID, Partition: i})
		if !acknowledges(ctx, t, n, all[i]) {
			t.Fatalf("partition %d accepts no write", i)
		}
	}
	if err := errors.Join(os.RemoveAll(filepath.Join(dir, storage.DirName(all[0]))),
		os.Remove(only(t, filepath.Join(dir, storage.DirName(all[1]), "*.log")))); err != nil {
		t.Fatal(err)
	}
	for _, tp := range all[:2] {
		for !strings.Contains(n.table.Get(tp).View().Reason, "the file is missing") {
			time.Sleep(20 * time.Millisecond)
			if ctx.Err() != nil {
				t.Fatalf("partition %d: the deletion was not noticed: %v", tp.Partition, n.checkPartitions())
			}
		}
	}
	for i, tp := range all {
		if got := acknowledges(ctx, t, n, tp); got != (i == 2) {
			t.Errorf("partition %d: acknowledged is %v", i, got)
		}
	}
	if n.checkPartitions() == nil {
		t.Error("the node reports no offline partition")
	}
}

func TestANodeWhoseOwnFilesAreDeletedFails(t *testing.T) {
	t.Parallel()
	for _, name := range []string{"meta.properties", cluster.MetadataDir} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			ctx, n, dir := startOnDisk(t)
			if err := os.Rename(filepath.Join(dir, name), filepath.Join(t.TempDir(), name)); err != nil {
				t.Fatal(err)
			}
			select {
			case err := <-n.Failed():
				if !strings.Contains(err.Error(), name) || n.CheckReady() == nil {
					t.Errorf("failed with %v; readiness: %v", err, n.CheckReady())
				}
			case <-ctx.Done():
				t.Fatal("the deletion was not noticed")
			}
		})
	}
}

func TestADirectoryThatWasEmptiedWhileInUseIsNotCalledForeign(t *testing.T) {
	dir := t.TempDir()
	files(t, dir, map[string]string{storage.PositionsName: ""})
	if _, _, err := openDirectories(osenv.New(), []string{dir}, 1, Cluster{}); !errors.Is(err, ErrIdentity) {
		t.Errorf("got %v, want ErrIdentity", err)
	}
}

func TestNoChangeIsAcknowledgedIntoADeletedMetadataSegment(t *testing.T) {
	ctx, n, dir := startOnDisk(t)
	if err := os.Remove(only(t, filepath.Join(dir, cluster.MetadataDir, "*.log"))); err != nil {
		t.Fatal(err)
	}
	rows, err := n.CreateTopics(ctx, []protocol.NewTopic{{Name: "t", Partitions: 1, ReplicationFactor: 1}})
	if err == nil && !rows[0].Failed() {
		t.Fatal("the topic was created")
	}
	if err := <-n.Failed(); !strings.Contains(err.Error(), "the file is missing") {
		t.Errorf("failed with %v", err)
	}
}

func TestADeletedFlushJournalIsNoticed(t *testing.T) {
	ctx, n, dir := startOnDisk(t)
	had := &ownFiles{journals: map[*directory]bool{}}
	for ; len(had.journals) == 0; time.Sleep(10 * time.Millisecond) { // the flusher creates it in the background
		if err := errors.Join(n.checkFiles(had), ctx.Err()); err != nil {
			t.Fatal(err)
		}
	}
	if err := os.Remove(filepath.Join(dir, "flush-journal-1")); err != nil {
		t.Fatal(err)
	}
	if err := n.checkFiles(had); err == nil || !strings.Contains(err.Error(), "flush-journal-1") {
		t.Errorf("got %v", err)
	}
}
