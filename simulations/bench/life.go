package main

import (
	"fmt"
	"time"

	"github.com/troupe-broker/troupe/simulations/process"
)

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
