package tagged

import (
	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/partition/status"
)

// The fields for the tiered storage of the broker that gets the request.
const (
	TieringRequest  Field[TieringQuery]  = 10_023
	TieringResponse Field[TieringResult] = 10_023
)

// TieringAction is what a TieringQuery asks for.
type TieringAction uint8

// The actions. Each responds with the status.
const (
	DescribeTiering TieringAction = iota
	ClaimStore
	DiscardRemote
)

// TieringQuery is a request about tiered storage.
type TieringQuery struct {
	Action TieringAction
	// Discard is the topic of DiscardRemote.
	Discard protocol.TopicID
	// Topic is optional: see TieringResult.Tiered.
	Topic string
	// Measure lists the topics for TieringResult.Sizes.
	Measure []string `json:",omitempty"`
	// Among, unless empty, asks only for TieringResult.InStore.
	Among []string `json:",omitempty"`
}

// TieringResult is a broker's status, without what the principal may not see.
type TieringResult struct {
	Status status.Tiering
	// Tiered says that the query's Topic is tiered.
	Tiered bool
	// InStore are the topics of the query's Among that use the object store, by their settings or after a restore.
	InStore []string `json:",omitempty"`
	// Sizes are the remote bytes of the partitions that the broker leads, by topic and partition. Those that it does
	// not know yet are absent. Like local sizes, they need DESCRIBE on the cluster.
	Sizes map[string]map[int32]int64 `json:",omitempty"`
}
