package main

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/HdrHistogram/hdrhistogram-go"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/simulations/process"
)

// delayedAcksRow measures acks=all with three producers, to separate the broker's share from the client's. franz-go
// has at most five requests in flight, and lingers for 10 ms by default. The raw producer sends each record at once.
// Kafka handles one request of a connection at a time, so it cannot keep up with that one and is left out.
func (r *run) delayedAcksRow() error {
	via := betweenBrokers(r.roundTrip)
	return errors.Join(
		r.compareOver(via, newArena(replicas, nil), []string{troupeDisk, baselineDisk}, rawAcks(50), rawAcks(1000)),
		r.compareOver(via, newArena(replicas, nil), defaultSubjects,
			clientAcks("franz-go without linger", 1000, kgo.ProducerLinger(0)), clientAcks("franz-go", 1000)),
	)
}

func rawAcks(rate int) delayedLoad {
	batch, _ := encodeBatch(latencyBytes)
	measure := func(leader *process.Broker, topic string, span time.Duration) (sample, float64, error) {
		got, err := produceLoad{
			Topic: topic, Partitions: 1, BatchBytes: latencyBytes, Conns: 1, Depth: rate,
			MBps: float64(rate*len(batch)) / 1e6, FromDue: true, Warm: leadIn, For: span,
		}.run(leader)
		return sample{"p50 ms": got.P50, "p99 ms": got.P99}, 1 / got.P50, err
	}
	return delayedLoad{name: fmt.Sprintf("acks=all %d/s, raw", rate), measure: measure}
}

func clientAcks(name string, rate int, options ...kgo.Opt) delayedLoad {
	measure := func(leader *process.Broker, topic string, span time.Duration) (sample, float64, error) {
		producer, err := kgo.NewClient(append([]kgo.Opt{
			kgo.SeedBrokers(leader.Addr), kgo.DefaultProduceTopic(topic),
			kgo.ProducerBatchCompression(kgo.NoCompression()),
		}, options...)...)
		if err != nil {
			return nil, 0, err
		}
		defer producer.Close()
		got, err := timeAcks(producer, rate, span)
		return sample{"p50 ms": got.P50, "p99 ms": got.P99}, 1 / got.P50, err
	}
	return delayedLoad{name: fmt.Sprintf("acks=all %d/s, %s", rate, name), measure: measure}
}

// timeAcks produces in an open loop, and measures from when a record is due until it is acknowledged.
func timeAcks(producer *kgo.Client, rate int, span time.Duration) (latencyResult, error) {
	ctx, cancel := context.WithTimeout(context.Background(), span+time.Minute)
	defer cancel()
	value := make([]byte, latencyBytes)
	if err := producer.ProduceSync(ctx, &kgo.Record{Value: value}).FirstErr(); err != nil { // gets the producer ID
		return latencyResult{}, err
	}
	hist := hdrhistogram.New(1, 60_000_000, 3)
	var failure error
	start := time.Now()
	for due := time.Duration(0); due < leadIn+span; due += time.Second / time.Duration(rate) {
		sleep(due - time.Since(start))
		producer.Produce(ctx, &kgo.Record{Value: value}, func(_ *kgo.Record, err error) { // called serially
			if err != nil {
				failure = err
			} else if due >= leadIn {
				_ = hist.RecordValue(min(time.Since(start)-due, time.Minute).Microseconds()) // within its range
			}
		})
	}
	if err := producer.Flush(ctx); err != nil {
		return latencyResult{}, err
	}
	return latencyOf(hist), failure
}

// delayedReplicationRow measures one partition with 32 MiB in flight from its producers. The link costs CPU even
// without a delay, so that is the rate to compare with.
func (r *run) delayedReplicationRow() (err error) {
	measure := func(leader *process.Broker, topic string, span time.Duration) (sample, float64, error) {
		got, err := produceLoad{
			Topic: topic, Partitions: 1, BatchBytes: 256 << 10, Conns: 32, Depth: 4, Warm: delayedLeadIn, For: span,
		}.run(leader)
		return sample{"MB/s": got.MBps}, got.MBps, err
	}
	load := delayedLoad{name: "one partition RF 3", measure: measure}
	subjects := []string{troupeOS, baselineOS, defaultKafka}
	for _, via := range []route{betweenBrokers(r.roundTrip), betweenBrokers(0), {name: "loopback"}} {
		err = errors.Join(err, r.compareOver(via, newArena(replicas, rolling), subjects, load))
	}
	return err
}

// delayedConsumerRow measures one connection with one fetch of 8 MiB in flight, as a consumer has.
func (r *run) delayedConsumerRow() error {
	via := route{fmt.Sprint(r.roundTrip, " to the client"), r.roundTrip, withDelayedListener}
	autotuned := map[string]string{"socket.send.buffer.bytes": "-1"}
	return errors.Join(
		r.compareOver(via, newArena(1, nil), defaultSubjects, delayedConsumer("default send buffer")),
		r.compareOver(via, newArena(1, autotuned), defaultSubjects, delayedConsumer("send buffer -1")),
	)
}

func delayedConsumer(name string) delayedLoad {
	batch, records := encodeBatch(256 << 10)
	load := fetchLoad{
		Partitions: 1, PartitionBatch: 32, BatchBytes: len(batch), BatchRecords: records,
		MaxBytes: 8 << 20,
	}
	prepare := func(c *contender, admin *client) error {
		c.nextTopic()
		load.Topic = c.topic
		return fill(admin, load, batch)
	}
	measure := func(leader *process.Broker, topic string, span time.Duration) (sample, float64, error) {
		load.Topic = topic
		conn, err := dial(delayedAddr(leader.Addr))
		if err != nil {
			return nil, 0, err
		}
		defer conn.Close()
		if _, err := load.repeat(conn, delayedLeadIn); err != nil {
			return nil, 0, err
		}
		rate, err := load.repeat(conn, span)
		return sample{"MB/s": rate}, rate, err
	}
	return delayedLoad{name: "one consumer, " + name, prepare: prepare, measure: measure}
}

// repeat fetches the start of partition 0 for at least span. It times whole fetches, because one can take seconds.
func (l fetchLoad) repeat(c *client, span time.Duration) (megabytesPerSecond float64, _ error) {
	start, bytes := time.Now(), 0
	if err := c.conn.SetDeadline(start.Add(span + time.Minute)); err != nil {
		return 0, err
	}
	for time.Since(start) < span {
		if _, err := c.conn.Write(fetchFrame(l.Topic, 0, 0, l.MaxBytes)); err != nil {
			return 0, err
		}
		got, err := l.readAnswer(c.r)
		if err != nil {
			return 0, err
		}
		bytes += got
	}
	return float64(bytes) / 1e6 / time.Since(start).Seconds(), nil
}
