package state

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/connect/mirror/link/internal/clusterapi"
	"github.com/troupe-broker/troupe/actors/connect/mirror/link/internal/collect"
	"github.com/troupe-broker/troupe/actors/env/sleep"
	"github.com/troupe-broker/troupe/actors/testkit"
)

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

func TestLeaseExcludesOthersAndOutlivesNoHolder(t *testing.T) {
	t.Parallel()
	c := fakeCluster(t)
	var stores []*Map
	for range 4 {
		s, err := Open(t.Context(), c.Client, "state", false)
		noError(t, err)
		defer s.Close()
		stores = append(stores, s)
	}
	held, unlock, err := stores[0].Lock(t.Context())
	noError(t, err)
	defer unlock()
	stores[0].Close()
	for _, err := range collect.Parallel(stores[1:], func(s *Map) error {
		ctx, unlock, err := s.Lock(t.Context())
		if err != nil {
			return err
		}
		defer unlock()
		if context.Cause(held) == nil {
			t.Error("the first holder has not stopped")
		}
		var n int
		s.Get("n", &n)
		sleep.For(ctx, 2*leasePoll)
		return s.Put(ctx, map[string]any{"n": n + 1})
	}) {
		noError(t, err)
	}
	var n int
	noError(t, stores[1].Refresh(t.Context()))
	if !stores[1].Get("n", &n) || n != 3 {
		t.Errorf("%d of 3 increments", n)
	}
}

func TestStoreFindsTheSuccessorOfABrokerThatLeft(t *testing.T) {
	t.Parallel()
	s, err := Open(t.Context(), fakeCluster(t).Client, "state", false)
	noError(t, err)
	defer s.Close()
	noError(t, s.Put(t.Context(), map[string]any{"key": 1}))
	s.log.Topic.Leaders[0].Broker = 99
	noError(t, s.Put(t.Context(), map[string]any{"key": 2}))
}

func TestACancelledWriteEndsBeforePutReturns(t *testing.T) {
	t.Parallel()
	fake := kfake.MustCluster(kfake.Ports(testkit.Port(t)))
	defer fake.Close()
	cl, err := kgo.NewClient(kgo.SeedBrokers(fake.ListenAddrs()...), kgo.MetadataMinAge(10*time.Millisecond))
	noError(t, err)
	defer cl.Close()
	s, err := Open(t.Context(), cl, "state", false)
	noError(t, err)
	defer s.Close()
	noError(t, s.Put(t.Context(), map[string]any{"first": 1}))
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	fake.ControlKey(int16(kmsg.Produce), func(kmsg.Request) (kmsg.Response, error, bool) {
		cancel()
		fake.SleepControl(func() { time.Sleep(leasePoll) })
		return nil, nil, false
	})
	_ = s.Put(ctx, map[string]any{"second": 2}) // it can fail to read the value back
	noError(t, s.Refresh(t.Context()))
	if !s.Has("second") {
		t.Error("the write was still in flight")
	}
	if err := s.Put(ctx, map[string]any{"third": 3}); !errors.Is(err, context.Canceled) {
		t.Errorf("a write after the cancellation returned %v", err)
	}
}
