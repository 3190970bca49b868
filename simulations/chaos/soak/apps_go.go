package main

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"time"

	"github.com/asynkron/protoactor-go/actor"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/actors/streams"
	"github.com/troupe-broker/troupe/actors/streams/instance"
	"github.com/troupe-broker/troupe/simulations/internal/ledger"
	"github.com/troupe-broker/troupe/transport/protoclient"
)

// writeInterval keeps the load low enough that five nodes and all clients fit on two CPUs.
const writeInterval = 100 * time.Millisecond

// commitInterval is that of Streams.
const commitInterval = 500 * time.Millisecond

// begin notes a send to a topic, and returns its record.
func (g *generation) begin(producer, transaction int, topic string) (*ledger.Send, *kgo.Record) {
	s := g.w.ledger.Begin(producer, transaction, func(id int64) ledger.Partition {
		return ledger.Partition{Topic: topic, Index: partitionOf(id)}
	})
	value := encode(int(g.schemaID.Load()), s.ID)
	return s, &kgo.Record{Topic: topic, Partition: partitionOf(s.ID), Key: []byte(accountOf(s.ID)), Value: value}
}

// produce is an idempotent franz-go producer.
func (g *generation) produce() {
	client := g.cluster.client(appUser, "producer", g.w.logged("producer"))
	defer client.Close()
	producer := g.w.ledger.Number()
	g.writing(g.ctx, writeInterval, func() {
		for _, topic := range []string{orders, orders, payments} {
			s, r := g.begin(producer, 0, topic)
			client.Produce(g.w.ctx, r, func(r *kgo.Record, err error) {
				g.w.ledger.End(s, r.Offset, err)
				if err != nil {
					g.complain("franz-go cannot produce to %s: %v", topic, err)
				}
			})
		}
	})
}

// transact writes to both topics in each transaction, and aborts some. After an error it starts a new producer.
func (g *generation) transact() {
	for g.ctx.Err() == nil {
		ctx, restart := context.WithCancel(g.ctx)
		client := g.cluster.client(appUser, "checkout", g.w.logged("checkout"), kgo.TransactionalID("checkout"),
			kgo.TransactionTimeout(10*time.Second))
		unblock := context.AfterFunc(ctx, client.Close) // fails the records that wait for a cluster that is gone
		producer := g.w.ledger.Number()
		rng := rand.New(rand.NewPCG(g.w.seed, uint64(producer)))
		g.writing(ctx, 4*writeInterval, func() {
			timer := time.AfterFunc(time.Minute, restart)
			defer timer.Stop()
			if err := g.transaction(ctx, client, producer, rng.IntN(5) > 0); err != nil {
				_, _ = fmt.Fprintln(g.w.watch.clientLog, g.w.clock(), "checkout restarts:", err)
				restart()
			}
		})
		if unblock() {
			client.Close()
		}
		restart()
	}
}

func (g *generation) transaction(ctx context.Context, client *kgo.Client, producer int, commit bool) error {
	if err := client.BeginTransaction(); err != nil {
		return err
	}
	transaction := g.w.ledger.Number()
	topics := []string{orders, payments, orders}
	results := make(chan error, len(topics))
	for _, topic := range topics {
		s, r := g.begin(producer, transaction, topic)
		client.Produce(ctx, r, func(r *kgo.Record, err error) {
			g.w.ledger.End(s, r.Offset, err)
			results <- err
		})
	}
	var failed error
	for range topics {
		failed = errors.Join(failed, <-results)
	}
	commit = commit && failed == nil
	return errors.Join(failed, g.w.ledger.EndTransaction(producer, transaction, commit, func() error {
		return client.EndTransaction(ctx, kgo.TransactionEndTry(commit))
	}))
}

// work is the member of a share group, which accepts every record.
func (g *generation) work() {
	client := g.cluster.client(appUser, "worker", g.w.logged("worker"), kgo.ShareGroup("workers"),
		kgo.ConsumeTopics(orders))
	defer client.Close()
	for g.ctx.Err() == nil {
		client.PollFetches(g.ctx).EachRecord(func(r *kgo.Record) {
			g.received["workers"].add(decode(r.Value))
			r.Ack(kgo.AckAccept)
		})
	}
}

// startStreams adds up the orders of each account.
func (g *generation) startStreams() {
	b := streams.NewBuilder("tally")
	byAccount := streams.GroupByKey(streams.From(b, streams.Topic[string, []byte]{Name: orders}))
	sums := streams.Aggregate(byAccount, "sums", func(t total, value []byte) total { return t.add(decode(value)) })
	streams.To(streams.Updates(sums), streams.Topic[string, total]{Name: totals})
	app, err := instance.Start(g.w.ctx, b, instance.Config{
		Brokers: g.cluster.addresses(kafkaPort), Client: g.w.security(appUser), CommitInterval: commitInterval,
		StopOnDataLoss: true, Log: g.logger("streams"),
		OnFailure: func(err error) { g.complain("a Streams task has failed: %v", err) },
	})
	if err != nil {
		g.w.fail(health, "Streams does not start: %v", err)
	}
	g.endWith("Streams", app.Stop)
}

// startActors adds them up too, with a durable actor for each account.
func (g *generation) startActors() {
	logger := g.logger("actors")
	system := actor.NewActorSystem(actor.WithLoggerFactory(func(*actor.ActorSystem) *slog.Logger { return logger }))
	ctx, cancel := context.WithTimeout(g.w.ctx, patience)
	defer cancel()
	client, err := protoclient.Connect(ctx, system, protoclient.Config{
		Addresses: g.cluster.addresses(kafkaPort), ClientID: "bank", TLS: g.w.tlsConfig(), SASL: g.w.scram(appUser),
	})
	if err != nil {
		g.w.fail(health, "the actors cannot connect: %v", err)
	}
	system.EventStream.Subscribe(func(event any) {
		switch event.(type) {
		case *protoclient.Failure, *protoclient.DataLoss:
			g.complain("the durable actors report %T %v", event, event)
		}
	})
	g.endWith("the actors' client", func(ctx context.Context) error {
		defer system.Shutdown()
		return client.Close(ctx)
	})
	_, err = protoclient.SubscribeDurable(client, protoclient.Durable[total, []byte]{
		Group: "bank", Topic: protoclient.Topic[string, []byte]{Name: orders},
		Receive: func(a *protoclient.Actor[total], value []byte) error {
			a.State = a.State.add(decode(value))
			protoclient.Emit(a, protoclient.Topic[string, total]{Name: balances}, a.Key, a.State)
			return nil
		},
	})
	g.w.must(err)
}

func (g *generation) logger(name string) *slog.Logger {
	return slog.New(slog.NewTextHandler(g.w.watch.clientLog, nil)).With("application", name)
}

// endWith has a library's function end its application, without waiting for a cluster that is gone.
func (g *generation) endWith(name string, end func(context.Context) error) {
	within := func(limit time.Duration) func() {
		return func() {
			ctx, cancel := context.WithTimeout(g.w.ctx, limit)
			defer cancel()
			if err := end(ctx); err != nil {
				g.complain("%s does not stop cleanly: %v", name, err)
			}
		}
	}
	g.stoppers = append(g.stoppers, within(time.Minute))
	g.killers = append(g.killers, within(time.Second))
}
