package admin

import (
	"context"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/transport/admin/problem"
	"github.com/troupe-broker/troupe/transport/internal/tagged"
)

// ErrNoPins is returned by PlanPins for Apache Kafka.
var ErrNoPins error = &problem.Error{
	What: "this cluster cannot pin partitions", Why: "it is not troupe", Next: "check --bootstrap-server",
	Kind: problem.Invalid,
}

// PlanPins returns the moves for Reassign that pin or unpin partitions where they are. Automatic balancing leaves a
// pinned partition alone. Empty topics or partitions select all.
func (c *Client) PlanPins(ctx context.Context, topics []string, partitions []int32, pin bool) (Moves, error) {
	ctx, cancel := c.WithTimeout(ctx)
	defer cancel()
	pinned, err := c.listPinned(ctx)
	if err != nil {
		return nil, err
	}
	l, err := readLayout(ctx, c, topics)
	if err == nil {
		err = l.checkPartitions(topics, partitions)
	}
	if err != nil {
		return nil, err
	}
	out := Moves{}
	for at, p := range l.Parts {
		if pinned[at] != pin && (len(partitions) == 0 || slices.Contains(partitions, at.Partition)) {
			m := Move{Topic: at.Topic, Partition: at.Partition, Replicas: p.Target, Target: p.Target}
			m.State, m.Reason, m.pinOnly = MovePlanned, "pin", true
			if !pin {
				m.Reason, m.pinning = "unpin", protocol.Unpin
			}
			out = append(out, m)
		}
	}
	slices.SortFunc(out, func(a, b Move) int { return ComparePartitions(a.Topic, a.Partition, b.Topic, b.Partition) })
	return out, nil
}

func (c *Client) listPinned(ctx context.Context) (map[TopicPartition]bool, error) {
	req := kmsg.NewPtrListPartitionReassignmentsRequest()
	req.UnknownTags.Set(tagged.PinTag, []byte{0})
	resp, err := req.RequestWith(ctx, c)
	if err == nil {
		err = kerr.ErrorForCode(resp.ErrorCode)
	}
	if err != nil {
		return nil, err
	}
	if _, ok := tagged.PinTagOf(&resp.UnknownTags); !ok {
		return nil, ErrNoPins
	}
	out := map[TopicPartition]bool{}
	for _, t := range resp.Topics {
		for _, p := range t.Partitions {
			out[TopicPartition{t.Topic, p.Partition}] = true
		}
	}
	return out, nil
}
