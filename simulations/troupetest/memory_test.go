package troupetest_test

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/simulations/troupetest"
	"github.com/troupe-broker/troupe/transport/native"
)

// A transaction that nobody ends holds readers up for its whole timeout, which takes no real minutes here.
func TestTimeIsVirtualInABubble(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		cluster := troupetest.Start(t, troupetest.Nodes(3), troupetest.InMemory())
		cluster.CreateTopic("orders", 1)
		to, via := kgo.DefaultProduceTopic("orders"), kgo.Dialer(cluster.Dial)
		undecided, began := dial(t, cluster, via, to, kgo.TransactionalID("undecided"), kgo.TransactionTimeout(2*time.Minute)), time.Now()
		if err := undecided.BeginTransaction(); err != nil {
			t.Fatal(err)
		}
		place(t, undecided, "tea")
		leader := cluster.Leader("orders", 0)
		cluster.Kill(leader)
		shop := dial(t, cluster, via, to, kgo.ConsumeTopics("orders"), kgo.FetchIsolationLevel(kgo.ReadCommitted()))
		place(t, shop, "coffee")
		cluster.Restart(leader)
		if got := shop.PollFetches(t.Context()).Records(); len(got) != 1 || string(got[0].Value) != "coffee" || time.Since(began) < 2*time.Minute {
			t.Errorf("%v after %v", got, time.Since(began))
		}
		application, err := native.Connect(t.Context(),
			native.Config{Addresses: cluster.Bootstrap(), Env: cluster.Env()})
		if err == nil {
			err = application.Close(t.Context())
		}
		if err != nil {
			t.Error(err)
		}
	})
}

// BenchmarkStart is how long three nodes take until any of them may die.
func BenchmarkStart(b *testing.B) {
	for b.Loop() {
		cluster := troupetest.Start(b, troupetest.Nodes(3))
		b.StopTimer()
		for id := range 3 {
			cluster.Kill(id + 1)
		}
		b.StartTimer()
	}
}
