package protocol

import (
	"slices"

	"github.com/troupe-broker/troupe/actors/codec"
)

// Table lists every message that may cross to another node, with its type id. An id is pinned for ever: it is never changed and
// never used again. Fields are added at the end of a struct only. testdata/table.txt holds what was released.
//
//	0-15 the runtime   16-63 partitions   64-95 the controller   96-107 hosting   108-111 monitors
//	112-127 gossip   128-159 groups
//	160-175 transactions   176-191 share groups   192-223 the native client   224-255 the controller, too
func Table() *codec.Table { return table }

// table is made once: that is a tenth of what it costs to start a simulated node.
var table = newTable()

func newTable() *codec.Table {
	others := slices.Concat(ofController(), ofShares(), ofRepair(), ofSchemas(), ofBackups(), ofMonitors(), native())
	return codec.NewTable(slices.Concat(others, ofTables(), []codec.Entry{
		{ID: 16, Message: &Produce{}},
		{ID: 17, Message: &Produced{}},
		{ID: 18, Message: &AwaitRecords{}},
		{ID: 19, Message: &RecordsReady{}},
		{ID: 20, Message: &ForgetAwait{}},
		{ID: 21, Message: &DeleteRecords{}},
		{ID: 22, Message: &RecordsDeleted{}},
		{ID: 23, Message: &DescribeProducers{}},
		{ID: 24, Message: &ProducersDescribed{}},
		{ID: 25, Message: &PullRecords{}},
		{ID: 26, Message: &RecordsPulled{}},
		{ID: 27, Message: &ReplicaProgress{}},

		{ID: 96, Message: &HostPartitions{}},
		{ID: 97, Message: &PartitionsHosted{}},

		{ID: 112, Message: &GossipPacket{}},
		{ID: 113, Message: &ExchangeGossip{}},
		{ID: 114, Message: &GossipExchanged{}},

		{ID: 128, Message: &JoinGroup{}},
		{ID: 129, Message: &GroupJoined{}},
		{ID: 130, Message: &SyncGroup{}},
		{ID: 131, Message: &GroupSynced{}},
		{ID: 132, Message: &HeartbeatGroup{}},
		{ID: 133, Message: &GroupHeartbeat{}},
		{ID: 134, Message: &LeaveGroup{}},
		{ID: 135, Message: &GroupLeft{}},
		{ID: 136, Message: &HeartbeatConsumer{}},
		{ID: 137, Message: &ConsumerHeartbeat{}},
		{ID: 138, Message: &DescribeGroup{}},
		{ID: 139, Message: &GroupDescribed{}},
		{ID: 140, Message: &ListGroups{}},
		{ID: 141, Message: &GroupsListed{}},
		{ID: 142, Message: &DeleteGroup{}},
		{ID: 143, Message: &GroupDeleted{}},
		{ID: 144, Message: &CommitOffsets{}},
		{ID: 145, Message: &OffsetsCommitted{}},
		{ID: 146, Message: &FetchOffsets{}},
		{ID: 147, Message: &OffsetsFetched{}},
		{ID: 148, Message: &DeleteOffsets{}},
		{ID: 149, Message: &OffsetsDeleted{}},
		{ID: 150, Message: &AwaitCoordinator{}},
		{ID: 151, Message: &CoordinatorReady{}},
		{ID: 152, Message: &HeartbeatStreams{}},
		{ID: 153, Message: &StreamsHeartbeat{}},
		{ID: 154, Message: &DescribeStreams{}},
		{ID: 155, Message: &StreamsDescribed{}},
		{ID: 156, Message: &UpdateDescription{}},
		{ID: 157, Message: &DescriptionUpdated{}},
		{ID: 158, Message: &MeasureLags{}},
		{ID: 159, Message: &LagsMeasured{}},

		{ID: 160, Message: &InitTransactions{}},
		{ID: 161, Message: &TransactionsInitialized{}},
		{ID: 162, Message: &AddPartitions{}},
		{ID: 163, Message: &PartitionsAdded{}},
		{ID: 164, Message: &EndTransaction{}},
		{ID: 165, Message: &TransactionEnded{}},
		{ID: 166, Message: &DescribeTransaction{}},
		{ID: 167, Message: &TransactionDescribed{}},
		{ID: 168, Message: &ListTransactions{}},
		{ID: 169, Message: &TransactionsListed{}},
		{ID: 170, Message: &EndOffsets{}},
		{ID: 171, Message: &OffsetsEnded{}},
	})...)
}

// ofController are the messages to and from the controller.
func ofController() []codec.Entry {
	return []codec.Entry{
		{ID: 64, Message: &CreateTopics{}},
		{ID: 65, Message: &TopicsCreated{}},
		{ID: 66, Message: &DeleteTopics{}},
		{ID: 67, Message: &TopicsDeleted{}},
		{ID: 68, Message: &CreatePartitions{}},
		{ID: 69, Message: &PartitionsCreated{}},
		{ID: 70, Message: &AlterConfigs{}},
		{ID: 71, Message: &ConfigsAltered{}},
		{ID: 72, Message: &AllocateProducerIDs{}},
		{ID: 73, Message: &ProducerIDsAllocated{}},
		{ID: 74, Message: &AlterScramCredentials{}},
		{ID: 75, Message: &ScramCredentialsAltered{}},
		{ID: 76, Message: &DescribeQuorum{}},
		{ID: 77, Message: &QuorumDescribed{}},
		{ID: 78, Message: &RegisterBroker{}},
		{ID: 79, Message: &BrokerRegistered{}},
		{ID: 80, Message: &UnregisterBroker{}},
		{ID: 81, Message: &BrokerUnregistered{}},
		{ID: 82, Message: &BrokerHeartbeat{}},
		{ID: 83, Message: &MemberMessage{}},
		{ID: 84, Message: &PromiseFounding{}},
		{ID: 85, Message: &FoundingPromised{}},
		{ID: 86, Message: &ElectLeaders{}},
		{ID: 87, Message: &LeadersElected{}},
		{ID: 88, Message: &AlterPartitions{}},
		{ID: 89, Message: &PartitionsAltered{}},
		{ID: 90, Message: &ReassignPartitions{}},
		{ID: 91, Message: &PartitionsReassigned{}},
		{ID: 92, Message: &UpdateFeatures{}},
		{ID: 93, Message: &FeaturesUpdated{}},
		{ID: 224, Message: &CreateACLs{}},
		{ID: 225, Message: &ACLsCreated{}},
		{ID: 226, Message: &DeleteACLs{}},
		{ID: 227, Message: &ACLsDeleted{}},
		{ID: 228, Message: &AlterQuotas{}},
		{ID: 229, Message: &QuotasAltered{}},
		{ID: 230, Message: &AlterToken{}},
		{ID: 231, Message: &TokenAltered{}},
		{ID: 232, Message: &ReserveProducerIDs{}},
		{ID: 233, Message: &TruncateMirror{}},
		{ID: 234, Message: &TruncationRecorded{}},
		{ID: 235, Message: &NoteRemoteStore{}},
		{ID: 236, Message: &RemoteStoreNoted{}},
		{ID: 240, Message: &ReserveNodeID{}},
	}
}

// ofShares are the messages of share groups.
func ofShares() []codec.Entry {
	return []codec.Entry{
		{ID: 176, Message: &HeartbeatShare{}},
		{ID: 177, Message: &OpenShare{}},
		{ID: 178, Message: &ShareOpened{}},
		{ID: 179, Message: &SaveShare{}},
		{ID: 180, Message: &ShareSaved{}},
		{ID: 181, Message: &DescribeShares{}},
		{ID: 182, Message: &SharesDescribed{}},
		{ID: 183, Message: &AlterShares{}},
		{ID: 184, Message: &SharesAltered{}},
		{ID: 185, Message: &ShareFetch{}},
		{ID: 186, Message: &ShareFetched{}},
		{ID: 187, Message: &ReserveShareMember{}},
		{ID: 188, Message: &ShareMemberReserved{}},
	}
}

// native are the messages of the native client.
func native() []codec.Entry {
	return []codec.Entry{
		{ID: 192, Message: &PartitionAssigned{}},
		{ID: 193, Message: &Delivered{}},
		{ID: 194, Message: &DeliveryRefused{}},
		{ID: 195, Message: &Acknowledge{}},
		{ID: 196, Message: &RevokePartition{}},
		{ID: 197, Message: &PartitionRevoked{}},
		{ID: 198, Message: &StopConsuming{}},
		{ID: 199, Message: &ConsumerEnded{}},
		{ID: 200, Message: &FetchRecords{}},
		{ID: 201, Message: &RecordsFetched{}},
		{ID: 202, Message: &ProduceRecords{}},
		{ID: 203, Message: &RecordsProduced{}},
		{ID: 204, Message: &TakeProducerID{}},
		{ID: 205, Message: &ProducerIDTaken{}},
		{ID: 206, Message: &FollowRoutes{}},
		{ID: 207, Message: &RoutesFollowed{}},
		{ID: 208, Message: &Transact{}},
		{ID: 209, Message: &Transacted{}},
		{ID: 210, Message: &ProducerEnded{}},
		{ID: 211, Message: &FindOffset{}},
		{ID: 212, Message: &OffsetFound{}},
		{ID: 213, Message: &ExplainTopic{}},
		{ID: 214, Message: &TopicExplained{}},
	}
}
