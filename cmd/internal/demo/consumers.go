package demo

import (
	"context"
	"fmt"
	"log/slog"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/actors/streams"
	"github.com/troupe-broker/troupe/actors/streams/instance"
)

// consumer describes a group member.
type consumer struct {
	group, topic string
	share        bool
	slow         bool // falls behind for 150 s, then catches up for 30 s
}

var consumers = []consumer{
	{group: "trending-pages", topic: countsTopic},
	{group: "log-archiver", topic: logsTopic, slow: true},
	{group: "monitoring", topic: metricsTopic},
	{group: "fleet-dispatch", topic: positionsTopic},
	{group: "alert-notifiers", topic: alertsTopic, share: true},
	{group: "alert-notifiers", topic: alertsTopic, share: true},
}

func (c consumer) run(ctx context.Context, p ports) error {
	opts := []kgo.Opt{kgo.ShareGroup(c.group)}
	if !c.share {
		opts = []kgo.Opt{kgo.ConsumerGroup(c.group), kgo.AutoCommitInterval(time.Second), kgo.GreedyAutoCommit(),
			kgo.FetchIsolationLevel(kgo.ReadCommitted())}
	}
	client, err := newClient(ctx, p, c.group, append(opts, kgo.ConsumeTopics(c.topic))...)
	if err != nil {
		return err
	}
	defer client.Close()
	for began := time.Now(); awaitTick(ctx); {
		rate := 1000.0
		if c.slow && time.Since(began)%(180*time.Second) < 150*time.Second {
			rate = logRate / 3
		}
		client.PollRecords(ctx, int(rate*tick.Seconds())) // in a share group, this accepts the previous records
	}
	return nil
}

// analytics counts the views of each page, turns logged errors into alerts, and sums the payments by method.
func analytics() *streams.Builder {
	topic := func(name string) streams.Topic[string, object] { return streams.Topic[string, object]{Name: name} }
	b := streams.NewBuilder("shop-analytics")
	views, logs := streams.From(b, topic(viewsTopic)), streams.From(b, topic(logsTopic))
	byPage := streams.GroupBy(views, func(_ string, view object) string { return fmt.Sprint(view["page"]) })
	counts := streams.Updates(streams.Count(byPage, "views"))
	streams.To(streams.MapValues(counts, func(n int64) object { return object{"views": n} }), topic(countsTopic))
	failures := streams.Filter(logs, func(_ string, line object) bool { return line["level"] == "ERROR" })
	streams.To(failures, topic(alertsTopic))
	type payment struct {
		Cents  int64  `json:"cents"`
		Method string `json:"method"`
	}
	payments := streams.From(b, streams.Topic[string, payment]{Name: paymentsTopic})
	byMethod := streams.GroupBy(payments, func(_ string, p payment) string { return p.Method })
	add := func(sum int64, p payment) int64 { return sum + p.Cents }
	sums := streams.Updates(streams.Aggregate(byMethod, "revenue", add))
	streams.To(streams.MapValues(sums, func(sum int64) object { return object{"cents": sum} }), topic(revenueTopic))
	return b
}

// runAnalytics writes the records that are not JSON to the dead-letter topic.
func runAnalytics(ctx context.Context, p ports, log *slog.Logger) error {
	app, err := retry(ctx, func() (*instance.Instance, error) {
		return instance.Start(ctx, analytics(), instance.Config{
			Brokers: p.brokers(), CommitInterval: time.Second, Poison: streams.DeadLetter(deadTopic), Log: log,
		})
	})
	if err != nil {
		return fmt.Errorf("starting the Streams application: %w", err)
	}
	<-ctx.Done()
	_ = app.Stop(ctx) // does not wait for a last commit: the cluster is being deleted
	return nil
}
