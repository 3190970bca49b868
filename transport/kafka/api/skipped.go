package api

// skipped says of every request that Apache Kafka 4.4.0 knows and we do not serve why that is so. Keys 4-7 have no valid version
// since 4.0. A key is either here or in the table: TestEveryKeyIsServedOrSkipped.
var skipped = map[int16]string{
	80: ownVoters, // AddRaftVoter
	81: ownVoters, // RemoveRaftVoter
	94: ownVoters, // UnregisterController

	52: kraftInternal, // Vote
	53: kraftInternal, // BeginQuorumEpoch
	54: kraftInternal, // EndQuorumEpoch
	56: kraftInternal, // AlterPartition
	58: kraftInternal, // Envelope
	59: kraftInternal, // FetchSnapshot
	62: kraftInternal, // BrokerRegistration
	63: kraftInternal, // BrokerHeartbeat
	67: kraftInternal, // AllocateProducerIds
	70: kraftInternal, // ControllerRegistration
	73: kraftInternal, // AssignReplicasToDirs
	82: kraftInternal, // UpdateRaftVoter
	83: kraftInternal, // InitializeShareGroupState
	84: kraftInternal, // ReadShareGroupState
	85: kraftInternal, // WriteShareGroupState
	86: kraftInternal, // DeleteShareGroupState
	87: kraftInternal, // ReadShareGroupStateSummary
}

const (
	ownVoters     = "voters cannot be added or removed manually: the cluster automatically replaces a lost or removed voter with another node"
	kraftInternal = "internal to Kafka's brokers and controllers; troupe nodes use their own protocol"
)
