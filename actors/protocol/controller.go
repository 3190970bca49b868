package protocol

import (
	"time"

	"github.com/troupe-broker/troupe/actors"
)

// ControllerCommand is a command that only the controller of the cluster decides. Its answer has a code for every row, which tells what became
// of it: with None it is done and in force, with RequestTimedOut nobody knows, with any other it was surely not done. NotController is
// what a node answers that is not the controller, with the one that is in the reason.
type ControllerCommand interface {
	actors.Command
	// FailedWith is the answer with the fault in every row, and where it goes.
	FailedWith(Fault) (to actors.PID, answer any)
}

// undecided is the fault of a command that was lost on the way to the controller or within it.
func undecided(why actors.Refusal) Fault {
	if why == actors.RefusedLost {
		return Fault{Code: RequestTimedOut, Reason: "The controller changed or stopped during the request; the change may or may not have been applied."}
	}
	return Fault{Code: NotController}
}

// CreateTopics asks the controller to create topics. Answered when the created partitions are led and served.
type CreateTopics struct {
	Head
	Topics       []NewTopic
	ValidateOnly bool
	Timeout      time.Duration
	// Auto marks creation through Metadata, or for a streams group: a topic that exists is answered as it is, without TopicAlreadyExists. Only the handler of
	// Metadata looks at auto.create.topics.enable.
	Auto bool
	By   Requester
	// Strict has what a quota has no room for refused: the client knows THROTTLING_QUOTA_EXCEEDED. Else it is done, and the client waits afterwards.
	Strict bool
}

// NewTopic is one topic to create. -1 for Partitions or ReplicationFactor means the broker's default.
type NewTopic struct {
	Name              string
	Partitions        int32
	ReplicationFactor int16
	Assignments       []ReplicaAssignment
	Configs           []ConfigEntry
}

// ReplicaAssignment places one partition by hand.
type ReplicaAssignment struct {
	Partition int32
	Replicas  []NodeID
}

// ConfigEntry is a key and its value; Null means "no value" (delete, or use the default).
type ConfigEntry struct {
	Key, Value string
	Null       bool
}

// Refused implements actors.Refusable.
func (m *CreateTopics) Refused(why actors.Refusal) (actors.PID, any) {
	return m.FailedWith(undecided(why))
}

// FailedWith implements ControllerCommand.
func (m *CreateTopics) FailedWith(f Fault) (actors.PID, any) {
	out := &TopicsCreated{Answer: Answer{m.ID}}
	for _, t := range m.Topics {
		out.Topics = append(out.Topics, TopicResult{Name: t.Name, Fault: f})
	}
	return m.ReplyTo, out
}

// TopicsCreated answers CreateTopics: one row a topic, in the order asked.
type TopicsCreated struct {
	Answer
	Topics []TopicResult
	Wait   time.Duration // that the client's quota asks for
}

// TopicResult is what became of one topic.
type TopicResult struct {
	Name string
	ID   TopicID
	Fault
	Partitions        int32
	ReplicationFactor int16
}

// DeleteTopics asks the controller to delete topics, each named by Name or by ID.
type DeleteTopics struct {
	Head
	Topics  []TopicRef
	Timeout time.Duration
	By      Requester
	// Strict has what a quota has no room for refused: the client knows THROTTLING_QUOTA_EXCEEDED. Else it is done, and the client waits afterwards.
	Strict bool
}

// TopicRef names a topic by name or, if that is empty, by id.
type TopicRef struct {
	Name string
	ID   TopicID
	// Stray says that the node which asks holds data of the topic and that its metadata has no such id: every node deletes what it holds of it.
	Stray bool
}

// Refused implements actors.Refusable.
func (m *DeleteTopics) Refused(why actors.Refusal) (actors.PID, any) {
	return m.FailedWith(undecided(why))
}

// FailedWith implements ControllerCommand.
func (m *DeleteTopics) FailedWith(f Fault) (actors.PID, any) {
	out := &TopicsDeleted{Answer: Answer{m.ID}}
	for _, t := range m.Topics {
		out.Topics = append(out.Topics, TopicResult{Name: t.Name, ID: t.ID, Fault: f})
	}
	return m.ReplyTo, out
}

// TopicsDeleted answers DeleteTopics: one row a topic, in the order asked.
type TopicsDeleted struct {
	Answer
	Topics []TopicResult
	Wait   time.Duration // that the client's quota asks for
}

// CreatePartitions grows topics.
type CreatePartitions struct {
	Head
	Topics       []GrowTopic
	ValidateOnly bool
	Timeout      time.Duration
	By           Requester
	// Strict has what a quota has no room for refused: the client knows THROTTLING_QUOTA_EXCEEDED. Else it is done, and the client waits afterwards.
	Strict bool
}

// GrowTopic sets the new total number of partitions; Assignments, if any, place the new ones in order.
type GrowTopic struct {
	Name        string
	Count       int32
	Assignments [][]NodeID
}

// Refused implements actors.Refusable.
func (m *CreatePartitions) Refused(why actors.Refusal) (actors.PID, any) {
	return m.FailedWith(undecided(why))
}

// FailedWith implements ControllerCommand.
func (m *CreatePartitions) FailedWith(f Fault) (actors.PID, any) {
	out := &PartitionsCreated{Answer: Answer{m.ID}}
	for _, t := range m.Topics {
		out.Topics = append(out.Topics, TopicResult{Name: t.Name, Fault: f})
	}
	return m.ReplyTo, out
}

// PartitionsCreated answers CreatePartitions: one row a topic, in the order asked.
type PartitionsCreated struct {
	Answer
	Topics []TopicResult
	Wait   time.Duration // that the client's quota asks for
}

// ResourceType is Kafka's ConfigResource.Type.
type ResourceType int8

const (
	ResourceTopic        ResourceType = 2
	ResourceBroker       ResourceType = 4
	ResourceBrokerLogger ResourceType = 8
	ResourceMetrics      ResourceType = 16 // a subscription to what clients measure
	ResourceGroup        ResourceType = 32
)

// ConfigOp is Kafka's AlterConfigOp.OpType.
type ConfigOp int8

const (
	ConfigSet ConfigOp = iota
	ConfigDelete
	ConfigAppend
	ConfigSubtract
)

// AlterConfigs changes dynamic configuration, incrementally (KIP-339) or, with Replace, by replacing the whole set.
type AlterConfigs struct {
	Head
	Resources    []AlterResource
	Replace      bool
	ValidateOnly bool
	By           Requester
}

// AlterResource is one resource's changes. Name is the topic, or the broker id ("" = cluster-wide default).
type AlterResource struct {
	Type ResourceType
	Name string
	Ops  []AlterOp
}

// AlterOp is one change of one key.
type AlterOp struct {
	Op ConfigOp
	ConfigEntry
}

// Refused implements actors.Refusable.
func (m *AlterConfigs) Refused(why actors.Refusal) (actors.PID, any) {
	return m.FailedWith(undecided(why))
}

// FailedWith implements ControllerCommand.
func (m *AlterConfigs) FailedWith(f Fault) (actors.PID, any) {
	out := &ConfigsAltered{Answer: Answer{m.ID}}
	for _, r := range m.Resources {
		out.Resources = append(out.Resources, ResourceResult{Type: r.Type, Name: r.Name, Fault: f})
	}
	return m.ReplyTo, out
}

// ConfigsAltered answers AlterConfigs: one row a resource, in the order asked.
type ConfigsAltered struct {
	Answer
	Resources []ResourceResult
}

// ResourceResult is what became of one resource.
type ResourceResult struct {
	Type ResourceType
	Name string
	Fault
}

// AllocateProducerIDs reserves a block of producer ids for one node.
type AllocateProducerIDs struct {
	Head
	Node NodeID
}

// Refused implements actors.Refusable.
func (m *AllocateProducerIDs) Refused(why actors.Refusal) (actors.PID, any) {
	return m.FailedWith(undecided(why))
}

// FailedWith implements ControllerCommand.
func (m *AllocateProducerIDs) FailedWith(f Fault) (actors.PID, any) {
	return m.ReplyTo, &ProducerIDsAllocated{Answer: Answer{m.ID}, Fault: f}
}

// ProducerIDsAllocated answers AllocateProducerIDs with the half-open block [First, First+Count). No id is ever given twice.
type ProducerIDsAllocated struct {
	Answer
	Fault
	First ProducerID
	Count int32
}

// ElectLeaders asks the controller for leaders of partitions that have none; Unclean: also of replicas that may have lost records (KIP-460).
type ElectLeaders struct {
	Head
	Unclean    bool
	Partitions []NamedPartition
	By         Requester
	// AcceptLoss ends the reports of automatic unclean elections, and holds no election.
	AcceptLoss bool
}

// Refused implements actors.Refusable.
func (m *ElectLeaders) Refused(why actors.Refusal) (actors.PID, any) {
	return m.FailedWith(undecided(why))
}

// FailedWith implements ControllerCommand.
func (m *ElectLeaders) FailedWith(f Fault) (actors.PID, any) {
	out := &LeadersElected{Answer: Answer{m.ID}}
	for _, p := range m.Partitions {
		out.Partitions = append(out.Partitions, PartitionResult{p, f})
	}
	return m.ReplyTo, out
}

// LeadersElected answers ElectLeaders: one row a partition, in the order asked.
type LeadersElected struct {
	Answer
	Partitions []PartitionResult
}

// PartitionResult is what became of one partition.
type PartitionResult struct {
	NamedPartition
	Fault
}

// DescribeQuorum asks the controller where the raft group of the metadata log is. Answered at once, also while nobody leads.
type DescribeQuorum struct{ Head }

// Refused answers for a controller that cannot.
func (m *DescribeQuorum) Refused(actors.Refusal) (actors.PID, any) {
	return m.FailedWith(Fault{Code: NotController})
}

// FailedWith implements ControllerCommand.
func (m *DescribeQuorum) FailedWith(f Fault) (actors.PID, any) {
	return m.ReplyTo, &QuorumDescribed{Answer: Answer{m.ID}, Fault: f, Leader: NoNode}
}

// QuorumDescribed answers DescribeQuorum.
type QuorumDescribed struct {
	Answer
	Fault
	Leader        NodeID // NoNode while nobody leads
	Epoch         int32  // raft's term
	HighWatermark int64  // the index after the last committed entry
	Voters        []QuorumMember
	Learners      []QuorumMember // they get everything and do not vote
}

// QuorumMember is how far a member is. The leader knows it of all, others of themselves alone.
type QuorumMember struct {
	Node   NodeID        // NoNode if its node has registered with another directory since
	LogEnd int64         // the index after its last entry; -1: not known
	Silent time.Duration // since it was heard; -1: not known
}
