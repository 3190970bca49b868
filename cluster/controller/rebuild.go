package controller

import (
	"fmt"
	"math"

	"github.com/cespare/xxhash/v2"

	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/cluster/image"
)

// A survivor's metadata may be behind. Counters jump over what the lost quorum may have assigned since.
const (
	offsetJump     = 1_000_000_000 // metadata offsets are also broker epochs
	producerIDJump = 1_000_000_000
	epochJump      = 1_000_000
)

// Rebuild returns the metadata with which a new cluster takes over from one that has lost its quorum. It has no
// address of the old cluster and trusts no ISR: the replicas' logs are compared to elect each leader.
func Rebuild(old *image.Image, clusterID string) (*image.Image, error) {
	var records []image.Record
	for r := range old.Records {
		switch was := r.(type) {
		case *image.ClusterFounded:
			r = &image.ClusterFounded{ClusterID: clusterID, Level: old.BootstrapLevel}
		case *image.BrokerRegistered:
			n := *was
			n.Fenced, n.InControlledShutdown, n.Peer, n.Listeners = true, false, "", nil
			r = &n
		case *image.PartitionAdded:
			if max(int64(was.LeaderEpoch), int64(was.PartitionEpoch)) > math.MaxInt32-2*epochJump {
				return nil, fmt.Errorf("partition %d of topic %v has no epochs left", was.Partition, was.Topic)
			}
			r = rebuildPartition(*was)
		}
		records = append(records, r)
	}
	records = append(records, Upgrade(old)...)
	position := protocol.MetadataPosition{Term: old.Term().Term + 1, ID: xxhash.Sum64String(clusterID) | 1}
	img, _ := image.Empty().Apply(old.MetadataOffset+offsetJump, append(records,
		&image.TermStarted{MetadataPosition: position, RaftTerm: 1, Discontinuous: true}, // Raft's terms restart at 1
		&image.ProducerIDsReserved{First: old.NextProducerID, Next: old.NextProducerID + producerIDJump},
	))
	return img, nil
}

func rebuildPartition(p image.PartitionAdded) *image.PartitionAdded {
	p.LeaderEpoch += epochJump
	p.PartitionEpoch += epochJump
	p.PossibleLossEpoch = p.LeaderEpoch
	p.Handover, p.MembersAtLoss = nil, nil
	p.Adding, p.Removing = nil, nil // a reassignment keeps both its old and its new replicas
	awaitsUncleanElection := p.Leader == protocol.NoNode && len(p.Unverified) == 0
	if len(p.Replicas) > 1 && !awaitsUncleanElection {
		p.Leader, p.ISR, p.Unverified, p.ELR = protocol.NoNode, p.Replicas, p.Replicas, nil
	}
	return &p
}
