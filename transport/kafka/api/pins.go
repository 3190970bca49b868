package api

import (
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/cluster/image"
	"github.com/troupe-broker/troupe/transport/internal/tagged"
)

// PinTag is troupe's tagged field for pinned partitions, which automatic balancing leaves alone. Its value is one byte.
//
//   - On a partition of AlterPartitionReassignments it is a protocol.Pinning. Without it the partition is pinned.
//   - On ListPartitionReassignments it requests the pinned partitions instead of the moving ones. The response has the
//     tag if it lists those.
const PinTag = tagged.PinTag

// PinTagOf returns the value of PinTag, or zero and false.
func PinTagOf(tags *kmsg.Tags) (value protocol.Pinning, ok bool) {
	return tagged.PinTagOf(tags)
}

// listPinned fills a response with the pinned partitions of the topics that the client may describe.
func (c *Call) listPinned(img *image.Image, out *kmsg.ListPartitionReassignmentsResponse) {
	out.UnknownTags.Set(PinTag, []byte{0})
	for t := range img.EachTopic {
		row := kmsg.ListPartitionReassignmentsResponseTopic{Topic: t.Name}
		for number, p := range t.EachPartition {
			if p.Pinned() {
				one := kmsg.ListPartitionReassignmentsResponseTopicPartition{Partition: number}
				row.Partitions = append(row.Partitions, one)
			}
		}
		if len(row.Partitions) > 0 && c.may(protocol.ACLDescribe, protocol.ACLTopic, t.Name) {
			out.Topics = append(out.Topics, row)
		}
	}
}
