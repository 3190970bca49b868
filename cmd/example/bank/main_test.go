package main

import (
	"context"
	"fmt"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/simulations/troupetest"
)

func TestMoneyMovesBetweenAccounts(t *testing.T) {
	cluster := troupetest.Start(t)
	ctx, stop := context.WithTimeout(t.Context(), 2*time.Minute)
	defer stop()
	ended := make(chan error, 1)
	go func() { ended <- run(ctx, cluster.Bootstrap()[0]) }()
	c, err := kgo.NewClient(kgo.SeedBrokers(cluster.Bootstrap()...), kgo.AllowAutoTopicCreation(),
		kgo.DefaultProduceTopic("transfers"), kgo.ConsumeTopics("balances"),
		kgo.FetchIsolationLevel(kgo.ReadCommitted()))
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	for _, value := range []string{`{"Cents":100}`, `?`, `{"Cents":500,"To":"rent"}`, `{"Cents":30,"To":"rent"}`} {
		if err := c.ProduceSync(ctx, kgo.KeyStringRecord("savings", value)).FirstErr(); err != nil {
			t.Fatal(err)
		}
	}
	latest := map[string]string{}
	for fmt.Sprint(latest) != `map[rent:{"Cents":30} savings:{"Cents":70}]` {
		c.PollFetches(ctx).EachRecord(func(r *kgo.Record) { latest[string(r.Key)] = string(r.Value) })
		if ctx.Err() != nil {
			t.Fatal(latest)
		}
	}
	stop()
	if err := <-ended; err != nil {
		t.Fatal(err)
	}
}
