package main

import (
	"errors"
	"fmt"
	"os"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe-broker/troupe/simulations/process"
)

func (r *run) partitionsRow() error {
	for _, v := range r.plain() {
		b, _, err := startToFirstAck(v.Subject, r.fresh(), "first", 0)
		if err == nil {
			err = r.crowd("10,000 partitions", v, b, 10_000)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// topicPartitions are made by one request: Apache Kafka writes 10,000 records for one at most, and the topic is one of them.
const topicPartitions = 5_000

// crowd gives a broker so many partitions, each with a record, lets it idle, kills it and starts it again. It ends the broker, and removes its directory.
func (r *run) crowd(row string, v variant, b *process.Broker, partitions int) error {
	defer os.RemoveAll(r.data())
	defer func() { b.Kill() }()
	c, err := dial(b.Addr)
	if err != nil {
		return err
	}
	defer c.Close()
	var topic string
	var making time.Duration
	for i := range partitions / topicPartitions {
		began := time.Now()
		topic = fmt.Sprint("many-", i)
		if err := c.createTopic(topic, topicPartitions, nil); err != nil {
			return err
		}
		if _, err := c.waitLed(topic, topicPartitions, 2*time.Minute); err != nil {
			return err
		}
		making += time.Since(began)
		for err := touchAll(b, topic, topicPartitions); err != nil; err = touchAll(b, topic, topicPartitions) {
			if !errors.Is(err, kerr.NotLeaderForPartition) || time.Since(began) > 3*time.Minute { // Apache Kafka names itself the leader before it has made the logs
				return err
			}
			time.Sleep(time.Second)
		}
	}
	time.Sleep(15 * time.Second)
	s := sample{"made ms": float64(making.Milliseconds()), "idle CPU %": 100 * idleCPU(b), "RSS MB": float64(b.RSS()) / 1e6, "open files": float64(b.OpenFiles())}
	b.Kill()
	again, took, err := startToFirstAck(v.Subject, r.data(), topic, topicPartitions-1)
	if err != nil {
		return err
	}
	b, s["after kill -9 ms"] = again, took
	r.report.add(row, v.label, s)
	r.progress("%s %s: %v", row, v.label, s)
	return nil
}

func idleCPU(b *process.Broker) float64 {
	const span = 10 * time.Second
	before := b.CPU()
	time.Sleep(span)
	return (b.CPU() - before).Seconds() / span.Seconds()
}

// startToFirstAck starts s and produces one record to the topic until it is acknowledged. The topic is created if need be.
func startToFirstAck(s process.Subject, dir, topic string, partition int32) (*process.Broker, float64, error) {
	begin := time.Now()
	b, err := process.Start(s, dir, nil)
	if err != nil {
		return nil, 0, err
	}
	batch, _ := encodeBatch(200)
	for time.Since(begin) < 3*time.Minute {
		if produceOnce(b, topic, partition, batch) == nil {
			return b, float64(time.Since(begin).Microseconds()) / 1000, nil
		}
		time.Sleep(2 * time.Millisecond)
	}
	b.Kill()
	return nil, 0, fmt.Errorf("%s acknowledged nothing within 3 minutes", s.Name)
}

func produceOnce(b *process.Broker, topic string, partition int32, batch []byte) error {
	c, err := dial(b.Addr)
	if err != nil {
		return err
	}
	defer c.Close()
	c.conn.SetDeadline(time.Now().Add(60 * time.Second))
	c.createTopic(topic, partition+1, nil) // an error means that it exists, or the next step fails
	c.conn.SetDeadline(time.Now().Add(60 * time.Second))
	if _, err := c.conn.Write(produceFrame(topic, partition, batch)); err != nil {
		return err
	}
	body, err := readFrame(c.r, nil)
	if err != nil {
		return err
	}
	if code := produceError(body, len(topic)); code != 0 {
		return fmt.Errorf("error code %d", code)
	}
	return nil
}

// touchAll writes one small batch into every partition, so that none is empty.
func touchAll(b *process.Broker, topic string, partitions int32) error {
	batch, _ := encodeBatch(200)
	c, err := dial(b.Addr)
	if err != nil {
		return err
	}
	defer c.Close()
	const window = 100
	for at := int32(0); at < partitions; at += window {
		c.conn.SetDeadline(time.Now().Add(2 * time.Minute))
		var out []byte
		for p := at; p < min(at+window, partitions); p++ {
			out = append(out, produceFrame(topic, p, batch)...)
		}
		if _, err := c.conn.Write(out); err != nil {
			return err
		}
		for p := at; p < min(at+window, partitions); p++ {
			body, err := readFrame(c.r, nil)
			if err != nil {
				return err
			}
			if code := produceError(body, len(topic)); code != 0 {
				return fmt.Errorf("partition %d: %w", p, kerr.ErrorForCode(code))
			}
		}
	}
	return nil
}
