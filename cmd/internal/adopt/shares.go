package adopt

import (
	"fmt"
	"slices"

	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/actors/record"
	"github.com/troupe-broker/troupe/cluster/kraft"
	"github.com/troupe-broker/troupe/group"
)

// shareTopic holds the state of share groups in Kafka. troupe keeps it with the group, in __consumer_offsets.
const shareTopic = "__share_group_state"

// planShares builds the batches that every member of the ISR appends to __consumer_offsets. They can have the current
// leader epoch, because no replica keeps a record beyond the leader's log end offset.
func (p *plan) planShares() error {
	states, used := p.Image.Topic(shareTopic)
	offsets, ok := p.Image.Topic(protocol.OffsetsTopic)
	if !used || !ok || offsets.NumPartitions() == 0 {
		return nil
	}
	for i := range states.NumPartitions() {
		from := p.leaderLog(protocol.TopicPartition{Topic: states.ID, Partition: i})
		for _, s := range from.Shares {
			tp := protocol.TopicPartition{
				Topic: offsets.ID, Partition: group.PartitionOf(s.Group, offsets.NumPartitions()),
			}
			to := p.leaderLog(tp)
			deleting, exists := to.ShareGroups[s.Group]
			if !exists || slices.Contains(deleting, s.Partition.Topic) || p.Placements[s.Partition] == nil {
				p.Left = append(p.Left, kraft.Left{
					What: fmt.Sprintf("the position of share group %q in %v", s.Group, s.Partition),
					Why:  "the group, its offsets or the topic were deleted",
				})
				continue
			}
			builder := record.NewBuilder(record.Options{})
			builder.Append(max(from.Timestamp, to.Timestamp), s.Key, s.Value, nil)
			b, err := builder.Build()
			if err != nil {
				return err
			}
			b.SetBaseOffset(to.End + int64(len(p.appended[tp])))
			b.SetLeaderEpoch(int32(p.Placements[tp].LeaderEpoch))
			p.appended[tp] = append(p.appended[tp], b)
		}
	}
	return nil
}
