package chaos

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/actors/testkit"
	"github.com/troupe-broker/troupe/partition/storage"
	"github.com/troupe-broker/troupe/simulations/process"
	"github.com/troupe-broker/troupe/transport/kafka/api"
)

// A storm makes stormTopics with stormPartitions each and deletes all but the last with stormRequests beside each other.
const (
	storms          = 3
	stormTopics     = 41
	stormPartitions = 50
	stormRequests   = 4
)

// TestKillNineInADeletionStormLeavesNothing kills the built binary while it deletes topics. After the next start every directory belongs to a
// topic that is there, but for one that somebody put there by hand: it stays, and is told of.
func TestKillNineInADeletionStormLeavesNothing(t *testing.T) {
	ctx, cancel := context.WithTimeout(t.Context(), 10*time.Minute)
	defer cancel()
	dir := t.TempDir()
	binary, err := process.Build(dir)
	if err != nil {
		t.Fatal(err)
	}
	subject, data := process.Troupe(binary, testkit.Address(t), testkit.Address(t)), filepath.Join(dir, "data")
	b, err := process.Start(subject, data, nil)
	if err != nil {
		t.Fatal(err)
	}
	defer func() { b.Kill() }()
	cl, err := kgo.NewClient(kgo.SeedBrokers(subject.Addr))
	if err != nil {
		t.Fatal(err)
	}
	defer cl.Close()
	admin := kadm.NewClient(cl)
	foreign := protocol.TopicPartition{Topic: protocol.TopicID{7}, Partition: 9}
	remains := 0
	for n := range storms {
		if err := storm(ctx, admin, fmt.Sprint("storm-", n), data, b); err != nil {
			t.Fatalf("%v\n%s", err, b.Tail())
		}
		killed := directories(t, data)
		if err := os.MkdirAll(filepath.Join(data, storage.DirName(foreign)), 0o700); err != nil {
			t.Fatal(err)
		}
		restarted, err := process.Start(subject, data, nil)
		if err != nil {
			t.Fatal(err)
		}
		b = restarted
		metadata, err := kmsg.NewPtrMetadataRequest().RequestWith(ctx, cl) // kadm may answer from before
		if err != nil {
			t.Fatal(err)
		}
		want := map[protocol.TopicID]int{foreign.Topic: 1}
		for _, topic := range metadata.Topics {
			want[topic.TopicID] = stormPartitions
		}
		for id, count := range killed {
			if want[id] == 0 {
				remains += count
			}
		}
		found := directories(t, data)
		for id, count := range found {
			if count != want[id] {
				t.Errorf("storm %d: %d directories of topic %v, want %d", n, count, id, want[id])
			}
		}
		if len(found) != len(want) {
			t.Errorf("storm %d: directories of %d topics, want %d", n, len(found), len(want))
		}
	}
	if remains == 0 {
		t.Error("no kill came in the middle of a deletion: the run proves nothing")
	}
	t.Logf("%d directories of deleted topics were left by %d kills", remains, storms)
	awaitStray(ctx, t, cl, foreign)
}

// storm makes topics, deletes them and kills the broker when the first directory is on its way out.
func storm(ctx context.Context, admin *kadm.Client, prefix, data string, b *process.Broker) error {
	var names []string
	for i := range stormTopics {
		names = append(names, fmt.Sprintf("%s-%d", prefix, i))
	}
	created, err := admin.CreateTopics(ctx, stormPartitions, 1, nil, names...)
	if err == nil {
		err = created.Error()
	}
	if err != nil {
		return err
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	var deletions sync.WaitGroup
	for doomed := range slices.Chunk(names[:stormTopics-1], stormTopics/stormRequests) {
		deletions.Go(func() { _, _ = admin.DeleteTopics(ctx, doomed...) }) // the kill ends some of them
	}
	done := make(chan struct{})
	go func() { deletions.Wait(); close(done) }()
	for begun := false; !begun; {
		select {
		case <-done: // too late: this storm proves nothing
			begun = true
		case <-time.After(time.Millisecond):
			leaving, err := filepath.Glob(filepath.Join(data, "*-delete"))
			begun = err != nil || len(leaving) > 0
		}
	}
	b.Kill()
	cancel()
	<-done
	return nil
}

// directories counts the directories of partitions by topic, those on their way out too.
func directories(t *testing.T, data string) map[protocol.TopicID]int {
	t.Helper()
	entries, err := os.ReadDir(data)
	if err != nil {
		t.Fatal(err)
	}
	out := map[protocol.TopicID]int{}
	for _, e := range entries {
		if tp, ok := storage.ParseDirName(strings.TrimSuffix(e.Name(), "-delete")); ok {
			out[tp.Topic]++
		}
	}
	return out
}

// awaitStray waits until the broker tells of the stray, and of no other. It looks into them beside its start.
func awaitStray(ctx context.Context, t *testing.T, cl *kgo.Client, want protocol.TopicPartition) {
	t.Helper()
	req := kmsg.NewPtrDescribeLogDirsRequest()
	req.Topics = []kmsg.DescribeLogDirsRequestTopic{}
	for ; ; time.Sleep(10 * time.Millisecond) {
		resp, err := req.RequestWith(ctx, cl.Broker(1))
		if err != nil {
			t.Fatal(err)
		}
		strays, err := api.Strays(&resp.Dirs[0])
		if err != nil {
			t.Fatal(err)
		}
		if len(strays) > 0 {
			if len(strays) > 1 || strays[0].Partition != want {
				t.Errorf("the broker tells of %+v, want %v", strays, want)
			}
			return
		}
	}
}
