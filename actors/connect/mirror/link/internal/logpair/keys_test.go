package logpair

import (
	"fmt"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/actors/connect/mirror/link/internal/clusterapi"
	"github.com/troupe-broker/troupe/actors/record"
	"github.com/troupe-broker/troupe/actors/testkit"
)

func TestKeysThatExceedTheTableAreComparedInShards(t *testing.T) {
	t.Parallel()
	c := fakeCluster(t)
	var sides [2]KeyRange
	for i, name := range []string{"a", "b"} {
		var records []*kgo.Record
		for key := range 100 {
			records = append(records, &kgo.Record{Topic: name, Key: fmt.Append(nil, key+i), Value: []byte{}})
		}
		noError(t, c.ProduceSync(t.Context(), records...).FirstErr())
		about, err := c.Topic(t.Context(), name)
		noError(t, err)
		sides[i] = KeyRange{clusterapi.Log{Cluster: c, Topic: about, Partition: 0}, 0, 100}
	}
	equal := map[bool]int{}
	noError(t, CompareKeys(t.Context(), sides, 20, func(v [2]KeyVersion) { equal[v[0].Value == v[1].Value]++ }))
	if equal[true] != 99 || equal[false] != 2 {
		t.Error(equal)
	}
}

func TestCompactionIsNotTakenForDivergence(t *testing.T) {
	b := record.NewBuilder(record.Options{})
	b.Append(1000, []byte("k"), []byte("v"), nil)
	if whole, err := b.Build(); err != nil || CompareBatches(whole, whole.Emptied()) != Cleaned {
		t.Errorf("the batches differ: %v", err)
	}
}

func fakeCluster(t *testing.T) *clusterapi.Cluster {
	fake := kfake.MustCluster(kfake.Ports(testkit.Port(t)), kfake.SeedTopics(1, "a", "b"))
	t.Cleanup(fake.Close)
	cl, err := kgo.NewClient(kgo.SeedBrokers(fake.ListenAddrs()...), kgo.MetadataMinAge(10*time.Millisecond))
	noError(t, err)
	t.Cleanup(cl.Close)
	return clusterapi.New("fake", cl)
}

func noError(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
