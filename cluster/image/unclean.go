package image

import "github.com/troupe-broker/troupe/actors/protocol"

// UncleanElection is the report of an automatic election in which no replica with all committed records took part.
// It is in the metadata because the disks that could show the loss may never return.
type UncleanElection struct {
	// Offset is where the elected log ended.
	Offset int64
	// Time is in milliseconds since 1970.
	Time int64
	// Witness is an absent broker that had all committed records, or NoNode once its log may have changed.
	Witness protocol.NodeID
}

// UncleanElection returns the election whose possible data loss is still reported, or nil.
// The result must not be changed.
func (p *Partition) UncleanElection() *UncleanElection { return p.less().uncleanElection }

func (u *UncleanElection) equal(o *UncleanElection) bool {
	return u == o || u != nil && o != nil && *u == *o
}
