package protoclient

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/asynkron/protoactor-go/actor"

	"github.com/troupe-broker/troupe/actors/client"
	"github.com/troupe-broker/troupe/actors/protocol"
)

// ErrNotAssigned is the error of a Seek in a partition that the subscription does not read now.
var ErrNotAssigned = errors.New("the partition is not assigned to the subscription")

// Seek moves partitions of a subscription, or all that are assigned to it if none is named. Their unacknowledged
// batches are void, and the new offsets are committed before anything is delivered from there. It does not block, and
// a handler may call it: after a Seek during *Assigned, it gets no record from the old position.
func (c *Client) Seek(subscription *actor.PID, to Position, partitions ...Partition) error {
	s, err := c.lookUp(subscription)
	if err != nil {
		return err
	}
	if s.config.Queue {
		return invalid("a Queue cannot seek: use 'troupe share offsets'")
	}
	if err := validatePosition(to); err != nil {
		return err
	}
	s.update(func(d *client.Dispatcher, _ time.Duration) {
		var leases []protocol.Lease
		leases, err = leasesOf(d.Leases(), partitions)
		for _, lease := range leases {
			d.SeekTo(lease, to)
		}
	})
	return err
}

func leasesOf(all []protocol.Lease, partitions []Partition) (out []protocol.Lease, err error) {
	for _, p := range partitions {
		i := slices.IndexFunc(all, func(l protocol.Lease) bool {
			return l.Topic == p.Topic && l.Partition.Partition == p.Partition
		})
		if i < 0 {
			return nil, fmt.Errorf("partition %d of %s: %w", p.Partition, p.Topic, ErrNotAssigned)
		}
		out = append(out, all[i])
	}
	switch {
	case len(all) == 0:
		return nil, ErrNotAssigned
	case len(partitions) == 0:
		return all, nil
	}
	return out, nil
}

// Pause stops the deliveries from partitions, or from all present and future ones if none is named. The subscription
// keeps its partitions, and a pause outlasts rebalances.
func (c *Client) Pause(subscription *actor.PID, partitions ...Partition) error {
	return c.setPaused(subscription, true, partitions)
}

// Resume undoes Pause.
func (c *Client) Resume(subscription *actor.PID, partitions ...Partition) error {
	return c.setPaused(subscription, false, partitions)
}

func (c *Client) setPaused(subscription *actor.PID, paused bool, partitions []Partition) error {
	s, err := c.lookUp(subscription)
	if err != nil {
		return err
	}
	if s.config.Queue && len(partitions) > 0 {
		return invalid("a Queue pauses only as a whole")
	}
	for _, p := range partitions {
		if !slices.Contains(s.topics.names(), p.Topic) || p.Partition < 0 {
			return invalid(fmt.Sprintf("partition %d of %q is not part of the subscription", p.Partition, p.Topic))
		}
	}
	s.update(func(d *client.Dispatcher, _ time.Duration) { d.SetPaused(paused, partitions) })
	return nil
}

func (c *Client) lookUp(pid *actor.PID) (*subscription, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for s, its := range c.subscriptions {
		if its.Equal(pid) && !s.stopping.Load() {
			return s, nil
		}
	}
	return nil, invalid("not a running subscription of this client")
}
