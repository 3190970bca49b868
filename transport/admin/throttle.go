package admin

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe-broker/troupe/transport/admin/display"
)

// The settings that hold what moves to a rate (KIP-73), as kafka-reassign-partitions makes them: its --verify takes ours away too.
var (
	throttledRates    = []string{"leader.replication.throttled.rate", "follower.replication.throttled.rate"}
	throttledReplicas = []string{"leader.replication.throttled.replicas", "follower.replication.throttled.replicas"}
)

// throttle holds the nodes of a cluster to a rate for what moves.
type throttle struct {
	client  *Client
	brokers []int32
	topics  map[string][2][]string // replicas that have partitions, and those that get them, as partition:broker
}

func newThrottle(ctx context.Context, c *Client, planned Moves) (*throttle, error) {
	ctx, cancel := c.WithTimeout(ctx)
	defer cancel()
	s, err := c.DescribeCluster(ctx)
	if err != nil {
		return nil, err
	}
	t := &throttle{client: c, topics: map[string][2][]string{}}
	for _, n := range s.Nodes {
		if n.State != NodeFenced { // a broker is told its settings by itself
			t.brokers = append(t.brokers, n.ID)
		}
	}
	for _, m := range planned {
		sides := t.topics[m.Topic]
		for i, nodes := range [][]int32{m.Replicas, m.added()} {
			for _, id := range nodes {
				sides[i] = append(sides[i], display.Decimal(m.Partition)+":"+display.Decimal(id))
			}
		}
		t.topics[m.Topic] = sides
	}
	return t, nil
}

// set begins with the rates: replicas that are named wait for them.
func (t *throttle) set(ctx context.Context, rate int64) error {
	ctx, cancel := t.client.WithTimeout(ctx)
	defer cancel()
	text := display.Decimal(rate)
	if err := t.alterBrokers(ctx, kadm.SetConfig, &text); err != nil {
		return err
	}
	for topic, sides := range t.topics {
		var changes []kadm.AlterConfig
		for i, key := range throttledReplicas {
			list := strings.Join(sides[i], ",")
			changes = append(changes, kadm.AlterConfig{Op: kadm.SetConfig, Name: key, Value: &list})
		}
		if err := t.alterTopics(ctx, changes, topic); err != nil {
			return err
		}
	}
	return nil
}

// remove takes the settings away, also when some were never made. What it cannot is said, with what does it.
func (t *throttle) remove(ctx context.Context) {
	ctx, cancel := t.client.WithTimeout(ctx)
	defer cancel()
	var changes []kadm.AlterConfig
	for _, key := range throttledReplicas {
		changes = append(changes, kadm.AlterConfig{Op: kadm.DeleteConfig, Name: key})
	}
	var topics []string
	for topic := range t.topics {
		topics = append(topics, topic)
	}
	slices.Sort(topics)
	if err := cmp.Or(t.alterTopics(ctx, changes, topics...), t.alterBrokers(ctx, kadm.DeleteConfig, nil)); err != nil {
		t.client.warn("cannot remove the throttle: %v; with 'troupe config alter', unset %s on the brokers and %s on the topics", err,
			strings.Join(throttledRates, " and "), strings.Join(throttledReplicas, " and "))
	}
}

func (t *throttle) alterBrokers(ctx context.Context, op kadm.IncrementalOp, value *string) error {
	var changes []kadm.AlterConfig
	for _, key := range throttledRates {
		changes = append(changes, kadm.AlterConfig{Op: op, Name: key, Value: value})
	}
	return altered(t.client.Admin.AlterBrokerConfigs(ctx, changes, t.brokers...))
}

// alterTopics ignores the topics that have been deleted, whose moves say so.
func (t *throttle) alterTopics(ctx context.Context, changes []kadm.AlterConfig, topics ...string) error {
	rows, err := t.client.Admin.AlterTopicConfigs(ctx, changes, topics...)
	deleted := func(row kadm.AlterConfigsResponse) bool { return errors.Is(row.Err, kerr.UnknownTopicOrPartition) }
	return altered(slices.DeleteFunc(rows, deleted), err)
}

// altered is the first thing that was wrong.
func altered(rows kadm.AlterConfigsResponses, err error) error {
	for _, row := range rows {
		err = cmp.Or(err, row.Err)
	}
	return err
}
