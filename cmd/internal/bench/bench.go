package bench

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/troupe-broker/troupe/cmd/internal/records"
	"github.com/troupe-broker/troupe/cmd/internal/shell"
	"github.com/troupe-broker/troupe/transport/admin"
	"github.com/troupe-broker/troupe/transport/admin/problem"
)

// benchFlags are what the benches have in common.
type benchFlags struct {
	rate        int64 // records per second; 0 is as fast as possible
	size        int   // bytes of a value
	num         int64 // records; 0 is no limit
	duration    time.Duration
	warm        time.Duration
	acks, codec string
	partitions  int32
	replication int16
	keep        bool
	batchBytes  int32
	linger      time.Duration
}

// benchLinger is how long Kafka's producers wait for a batch to fill unless they are told otherwise (KIP-1030).
const benchLinger = 5 * time.Millisecond

const benchTopicHelp = "\nWithout a TOPIC, a temporary topic is created and then deleted.\n"

func Command(a *shell.App) *cobra.Command {
	c := shell.Noun("bench", "Benchmark the throughput and latency of any Kafka", benchProduce(a), benchConsume(a), benchEndToEnd(a))
	c.Long = "Benchmark any Kafka from this machine. Latency is reported in percentiles. With --rate it counts\n" +
		"from each record's scheduled send time, which avoids coordinated omission."
	return c
}

func (b *benchFlags) registerTime(f *pflag.FlagSet) {
	f.DurationVar(&b.duration, "duration", 10*time.Second, "measure for this long")
	f.Int64VarP(&b.num, "num", "n", 0, "stop after this many records")
}

func (b *benchFlags) registerLoad(cmd *cobra.Command, rate int64, linger time.Duration) {
	f := cmd.Flags()
	b.registerTime(f)
	f.Int64Var(&b.rate, "rate", rate, "`RECORDS` a second; 0 is as fast as possible")
	f.IntVar(&b.size, "size", 1024, "`BYTES` of a record's value: random letters")
	f.DurationVar(&b.warm, "warmup", time.Second, "warm-up time that is not measured; with -n there is none by default")
	f.StringVar(&b.acks, "acks", "all", "required acknowledgements: all (the ISR), leader or none")
	f.StringVarP(&b.codec, "compression", "z", "none", "none, gzip, snappy, lz4 or zstd")
	f.Int32Var(&b.batchBytes, "max-message-bytes", records.ProduceBatchBytesDefault, "largest batch to send, in `bytes` before compression")
	f.DurationVar(&b.linger, "linger", linger, "how long to wait for a batch to fill (linger.ms)")
	f.Int32VarP(&b.partitions, "partitions", "p", 6, "partitions of the temporary topic")
	f.Int16Var(&b.replication, "replication", -1, "replication factor of the temporary topic; -1 is the broker's default")
	f.BoolVar(&b.keep, "keep", false, "do not delete the temporary topic")
	shell.CompleteWords(cmd, "acks", "all", "leader", "none")
	shell.CompleteWords(cmd, "compression", "none", "gzip", "snappy", "lz4", "zstd")
}

// check settles the warm-up and refuses what makes no sense; low is the smallest value the bench can do with, in bytes.
func (b *benchFlags) check(f *pflag.FlagSet, low int) error {
	if b.num > 0 && !f.Changed("warmup") { // all of them may be written within it
		b.warm = 0
	}
	switch {
	case b.rate < 0 || b.rate > 1e9:
		return problem.Usage("--rate 1000, or 0 for as fast as possible", "--rate %d", b.rate)
	case b.size < low || b.size > records.InputLineMax:
		return problem.Usage(fmt.Sprintf("--size %d or more", low), "--size %d", b.size)
	case b.duration <= 0 || b.warm < 0 || b.linger < 0:
		return problem.Usage("--duration 10s --warmup 1s --linger 5ms", "invalid duration in --duration, --warmup or --linger")
	}
	return nil
}

func benchProduce(a *shell.App) *cobra.Command {
	b := &benchFlags{}
	cmd := &cobra.Command{
		Use: "produce [TOPIC]", Short: "Measure produce throughput and latency", Args: shell.ArgCount(0, 1, "at most one topic"), ValidArgsFunction: a.CompleteTopics,
		Long:    "Produce records and report throughput and acknowledgement latency." + benchTopicHelp + "\nWithout --rate a latency includes the time in this client's queue.",
		Example: "  troupe bench produce\n  troupe bench produce --rate 20000 --size 200 -z lz4\n  troupe bench produce orders -X linger.ms=5 -o json",
	}
	b.registerLoad(cmd, 0, benchLinger)
	return shell.Prints(a, cmd, func(ctx context.Context, args []string) (BenchResult, error) {
		if err := b.check(cmd.Flags(), 1); err != nil {
			return BenchResult{}, err
		}
		return onBenchTopic(a, ctx, b, args, func(topic string) (BenchResult, error) { return measureProduce(a, ctx, b, topic) })
	})
}

func benchEndToEnd(a *shell.App) *cobra.Command {
	b := &benchFlags{}
	cmd := &cobra.Command{
		Use: "e2e [TOPIC]", Aliases: []string{"end-to-end", "latency"}, Short: "Measure end-to-end latency", Args: shell.ArgCount(0, 1, "at most one topic"),
		Long: "Produce records at a fixed rate and consume them with another client. Latency runs from a record's\n" +
			"scheduled send time until it is consumed. A record that does not arrive is an error." + benchTopicHelp,
		Example:           "  troupe bench e2e\n  troupe bench e2e --rate 50000 --duration 30s --acks leader",
		ValidArgsFunction: a.CompleteTopics,
	}
	b.registerLoad(cmd, 1000, 0)
	return shell.Prints(a, cmd, func(ctx context.Context, args []string) (BenchResult, error) {
		if b.rate == 0 {
			return BenchResult{}, problem.Usage("--rate 1000; bench produce finds out how much is possible", "e2e needs a rate")
		}
		if err := b.check(cmd.Flags(), benchStampSize); err != nil {
			return BenchResult{}, err
		}
		return onBenchTopic(a, ctx, b, args, func(topic string) (BenchResult, error) { return measureEndToEnd(a, ctx, b, topic) })
	})
}

func benchConsume(a *shell.App) *cobra.Command {
	b := &benchFlags{}
	cmd := &cobra.Command{
		Use: "consume TOPIC", Short: "Measure consume throughput", Args: shell.ArgCount(1, 1, "the name of one topic"), ValidArgsFunction: a.CompleteTopics,
		Long:    "Consume a topic from start to end, or for --duration, and report throughput. Nothing is committed or printed.",
		Example: "  troupe bench produce --keep\n  troupe bench consume TOPIC",
	}
	b.registerTime(cmd.Flags())
	committed := cmd.Flags().Bool("committed", false, "skip records of open and aborted transactions (read_committed)")
	return shell.Prints(a, cmd, func(ctx context.Context, args []string) (BenchResult, error) {
		if err := b.check(cmd.Flags(), 0); err != nil {
			return BenchResult{}, err
		}
		return measureConsume(a, ctx, b, args[0], *committed)
	})
}

// onBenchTopic runs a bench on the topic that args name, or on one made for it.
func onBenchTopic(a *shell.App, ctx context.Context, b *benchFlags, args []string, run func(topic string) (BenchResult, error)) (out BenchResult, err error) {
	c, err := a.Connect(ctx)
	if err != nil {
		return out, err
	}
	defer c.Close()
	setup, cancel := c.WithTimeout(ctx)
	defer cancel()
	if len(args) > 0 {
		if _, err := c.SelectTopics(setup, args, false); err != nil {
			return out, c.Explain(err)
		}
		return run(args[0])
	}
	topic := "troupe-bench-" + strings.ToLower(rand.Text()[:10])
	made, err := c.Admin.CreateTopics(setup, b.partitions, b.replication, nil, topic)
	if err == nil {
		err = made[topic].Err
	}
	if err != nil {
		return out, c.Explain(fmt.Errorf("topic %q: %w", topic, err))
	}
	if b.keep {
		a.Say("The records are in topic %s.", topic)
	} else {
		defer func() { err = errors.Join(err, clientRemoveBenchTopic(c, ctx, topic)) }()
	}
	return run(topic)
}

// clientRemoveBenchTopic deletes a topic that a bench has made, also after an interrupt.
func clientRemoveBenchTopic(c *admin.Client, ctx context.Context, topic string) error {
	ctx, cancel := c.WithTimeout(context.WithoutCancel(ctx))
	defer cancel()
	gone, err := c.Admin.DeleteTopics(ctx, topic)
	if err == nil {
		err = gone[topic].Err
	}
	if err != nil {
		return &problem.Error{What: "cannot delete the temporary topic", Why: err.Error(), Next: "troupe topic delete " + topic, Cause: err}
	}
	return nil
}
