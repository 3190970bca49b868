package protoclient

import (
	"context"
	"log/slog"
	"testing"
	"testing/synctest"
	"time"

	"github.com/asynkron/protoactor-go/actor"

	"github.com/troupe-broker/troupe/simulations/troupetest"
)

// fixture is a cluster with the one-partition topics "in" and "out", and a client, in simulated time.
type fixture struct {
	*testing.T
	cluster *troupetest.Cluster
	root    *actor.RootContext
	client  *Client
	log     testLog
}

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

func silentSystem() *actor.ActorSystem {
	silent := func(*actor.ActorSystem) *slog.Logger { return slog.New(slog.DiscardHandler) }
	return actor.NewActorSystem(actor.WithLoggerFactory(silent))
}

func simulate(t *testing.T, test func(*fixture), options ...troupetest.Option) {
	synctest.Test(t, func(t *testing.T) {
		f := &fixture{T: t}
		logger := func(*actor.ActorSystem) *slog.Logger { return slog.New(slog.NewTextHandler(&f.log, nil)) }
		f.root = actor.NewActorSystem(actor.WithLoggerFactory(logger)).Root
		t.Cleanup(settle) // for protoactor's dead letter throttle
		defaults := []troupetest.Option{troupetest.InMemory(), troupetest.Set("auto.create.topics.enable", "false")}
		f.cluster = troupetest.Start(t, append(defaults, options...)...)
		f.cluster.CreateTopic("in", 1)
		f.cluster.CreateTopic("out", 1)
		f.connect(f.cluster.Bootstrap()...)
		test(f)
	})
}

func (f *fixture) connect(addresses ...string) {
	c := must(Connect(f.Context(), f.root.ActorSystem(), Config{Addresses: addresses, Env: f.cluster.Env()}))
	f.Cleanup(func() { _ = c.Close(context.Background()) })
	f.client = c
}

// settle lets simulated time pass, enough for a rebalance.
func settle() { time.Sleep(15 * time.Second); synctest.Wait() }

func (f *fixture) request(producer *actor.PID, m any) *actor.Future {
	return f.root.RequestFuture(producer, m, time.Hour)
}

// fill produces one record for each letter to "in".
func (f *fixture) fill(letters string) {
	producer := must(f.client.NewProducer(ProducerConfig{}))
	for _, l := range []byte(letters) {
		must(Await[Produced](f.request(producer, &Produce{Topic: "in", Value: []byte{l}})))
	}
}

// subscriber records the batches that it receives. It subscribes on every start.
type subscriber struct {
	pid     *actor.PID
	batches []*Batch
}

func (f *fixture) subscribe(config Subscription, handle func(actor.Context, *Batch)) *subscriber {
	s := &subscriber{}
	s.pid = f.root.Spawn(actor.PropsFromFunc(func(ctx actor.Context) {
		switch m := ctx.Message().(type) {
		case *actor.Started:
			must(f.client.Subscribe(ctx.Self(), config))
		case *Batch:
			s.batches = append(s.batches, m)
			handle(ctx, m)
		}
	}))
	return s
}

func ack(_ actor.Context, b *Batch) { b.Ack() }
func hold(actor.Context, *Batch)    {}

func (f *fixture) expect(s *subscriber, want string) {
	f.Helper()
	settle()
	got := ""
	for _, b := range s.batches {
		for _, r := range b.Records {
			got += string(r.Value)
		}
	}
	if got != want {
		f.Fatalf("received %q, want %q", got, want)
	}
}
