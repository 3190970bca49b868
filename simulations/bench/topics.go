package main

import (
	"errors"
	"fmt"
	"net"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/simulations/process"
)

// ready creates a topic and waits until it can be produced to.
func (c *client) ready(topic string, partitions int32) error {
	return c.readyWith(topic, partitions, nil)
}

// readyWith is ready with topic settings. It waits for the brokers of a new cluster to register.
func (c *client) readyWith(topic string, partitions int32, configs map[string]string) error {
	end := time.Now().Add(2 * time.Minute)
	const pause = 50 * time.Millisecond
	err := c.createTopic(topic, partitions, configs)
	for errors.Is(err, kerr.InvalidReplicationFactor) && time.Now().Before(end) {
		time.Sleep(pause)
		err = c.createTopic(topic, partitions, configs)
	}
	if err != nil {
		return err
	}
	if _, err := c.waitLed(topic, int(partitions), time.Minute); err != nil {
		return err
	}
	for err = c.checkServed(topic); err != nil && time.Now().Before(end); err = c.checkServed(topic) {
		time.Sleep(pause)
	}
	return err
}

// checkServed requests the end offsets from the leaders: Kafka names a leader before that has opened the log.
func (c *client) checkServed(topic string) error {
	led, err := c.leaders(topic)
	if err != nil {
		return err
	}
	for addr, partitions := range led {
		leader, err := dial(addr)
		if err != nil {
			return err
		}
		err = leader.listEndOffsets(topic, partitions)
		leader.Close()
		if err != nil {
			return err
		}
	}
	return nil
}

func (c *client) listEndOffsets(topic string, partitions []int32) error {
	t := kmsg.ListOffsetsRequestTopic{Topic: topic}
	for _, partition := range partitions {
		p := kmsg.NewListOffsetsRequestTopicPartition()
		p.Partition, p.Timestamp = partition, -1
		t.Partitions = append(t.Partitions, p)
	}
	req := kmsg.NewPtrListOffsetsRequest()
	req.Version, req.Topics = 5, []kmsg.ListOffsetsRequestTopic{t}
	resp, err := c.do(req)
	if err != nil {
		return err
	}
	for _, p := range resp.(*kmsg.ListOffsetsResponse).Topics[0].Partitions {
		if err := kerr.ErrorForCode(p.ErrorCode); err != nil {
			return fmt.Errorf("partition %d of %s: %w", p.Partition, topic, err)
		}
	}
	return nil
}

func (c *client) metadata(topic string) (*kmsg.MetadataResponse, error) {
	req := kmsg.NewPtrMetadataRequest()
	req.Version, req.Topics = 9, []kmsg.MetadataRequestTopic{{Topic: &topic}}
	resp, err := c.do(req)
	if err != nil {
		return nil, err
	}
	return resp.(*kmsg.MetadataResponse), nil
}

// leaders returns the partitions of a topic by the address of their leader.
func (c *client) leaders(topic string) (map[string][]int32, error) {
	meta, err := c.metadata(topic)
	if err != nil {
		return nil, err
	}
	out := map[string][]int32{}
	for _, p := range meta.Topics[0].Partitions {
		at := slices.IndexFunc(meta.Brokers, func(b kmsg.MetadataResponseBroker) bool { return b.NodeID == p.Leader })
		if at < 0 {
			return nil, fmt.Errorf("partition %d of %s has no leader", p.Partition, topic)
		}
		addr := net.JoinHostPort(meta.Brokers[at].Host, fmt.Sprint(meta.Brokers[at].Port))
		out[addr] = append(out[addr], p.Partition)
	}
	return out, nil
}

// ledBy returns the partitions of a topic that each broker leads.
func (c *client) ledBy(topic string, brokers []*process.Broker) (out [][]int32, err error) {
	led, err := c.leaders(topic)
	for _, b := range brokers {
		out = append(out, led[b.Addr])
	}
	return out, err
}

// checkUndisturbed fails if a partition has changed its leader or lacks a replica in its ISR.
func (c *client) checkUndisturbed(topic string) error {
	meta, err := c.metadata(topic)
	if err != nil {
		return err
	}
	for _, p := range meta.Topics[0].Partitions {
		if p.LeaderEpoch > 0 || len(p.ISR) < len(p.Replicas) {
			return fmt.Errorf("partition %d of %s has leader epoch %d and ISR %v",
				p.Partition, topic, p.LeaderEpoch, p.ISR)
		}
	}
	return nil
}

func (c *client) deleteTopic(topic string) error {
	req := kmsg.NewPtrDeleteTopicsRequest()
	req.Version, req.TopicNames, req.TimeoutMillis = 4, []string{topic}, 60_000
	resp, err := c.do(req)
	if err != nil {
		return err
	}
	return kerr.ErrorForCode(resp.(*kmsg.DeleteTopicsResponse).Topics[0].ErrorCode)
}
