package protocol

import (
	"time"

	"github.com/troupe-broker/troupe/actors"
)

// Streams groups (KIP-1071): the threads of a Kafka Streams application, among which the group's coordinator shares the tasks of its topology.

// Topology is what an application consists of.
type Topology struct {
	Epoch         int32
	Subtopologies []Subtopology
}

// Subtopology is a part of an application that shares no data with others but through topics. It has a task for each partition number of what it reads.
type Subtopology struct {
	ID            string
	Sources       []string        // topics it reads that are not its own
	Changelogs    []InternalTopic // of its stores
	Sinks         []string        // repartition topics that it writes
	Repartitions  []InternalTopic // and that it reads
	Copartitioned []Copartition   // which of them must have as many partitions as each other
}

// InternalTopic is a topic that exists for the application alone, and is made for it.
type InternalTopic struct {
	Name              string
	Partitions        int32 // 0: as many as what it is made of
	ReplicationFactor int16 // 0: the default
	Configs           []ConfigEntry
}

// Copartition names topics of a subtopology by their places in Sources and Repartitions.
type Copartition struct{ Sources, Repartitions []int16 }

// TaskIDs are some tasks of one subtopology.
type TaskIDs struct {
	Subtopology string
	Partitions  []int32
}

// Tasks are those of one member: those it works on, those whose stores it keeps up to date for the case that it has to take over, and those it gets ready for.
type Tasks struct{ Active, Standby, Warmup []TaskIDs }

// TaskOffset is how far the stores of a task are, summed over their changelogs.
type TaskOffset struct {
	Subtopology string
	Partition   int32
	Offset      int64
}

// Endpoint is where an instance answers queries of its stores (application.server).
type Endpoint struct {
	Host string
	Port uint16
}

// HeartbeatStreams is how a member of a streams group joins, lives, changes and leaves. Nil and empty fields are unchanged.
type HeartbeatStreams struct {
	Head
	Member
	MemberEpoch      int32 // 0 joins, -1 leaves, -2 is a static member that leaves for a while
	EndpointEpoch    int32 // of the endpoints it knows
	Rack             string
	RebalanceTimeout time.Duration // -1 is unchanged
	Topology         *Topology     // only of who joins
	Owned            *Tasks        // that the member still has
	Process          string        // the process it is a thread of
	Endpoint         *Endpoint
	Tags             []ConfigEntry // client.tag
	TagsSet          bool
	Offsets          []TaskOffset
	EndOffsets       []TaskOffset
	Shutdown         bool // the whole application shall stop
	Describes        bool // it can be asked for a Description
}

// Failed is the answer with code.
func (m *HeartbeatStreams) Failed(code Code) any {
	return &StreamsHeartbeat{Answer: Answer{m.ID}, Fault: Fault{Code: code}, MemberID: m.MemberID}
}

// Refused answers for a coordinator that cannot.
func (m *HeartbeatStreams) Refused(why actors.Refusal) (actors.PID, any) {
	return m.ReplyTo, m.Failed(coordinatorCode(why))
}

// StreamsHeartbeat answers HeartbeatStreams.
type StreamsHeartbeat struct {
	Answer
	Fault
	MemberID       string
	MemberEpoch    int32
	Interval       time.Duration // between heartbeats
	OffsetInterval time.Duration // between those that tell offsets of tasks
	AcceptableLag  int64         // of a task that counts as caught up
	Statuses       []StreamsStatus
	Tasks          *Tasks // that the member shall have; nil: unchanged
	EndpointEpoch  int32
	Endpoints      []EndpointPartitions // nil: the member knows them
	Missing        []NewTopic           // internal topics that are to be made, if the member's client may
	Describe       bool                 // the member shall send UpdateDescription
}

// StreamsStatusCode says what keeps a streams group from its work. Source: StreamsGroupHeartbeatResponse.Status.
type StreamsStatusCode int8

// The codes there are.
const (
	StaleTopology          StreamsStatusCode = 0
	MissingSourceTopics    StreamsStatusCode = 1
	IncorrectlyPartitioned StreamsStatusCode = 2
	MissingInternalTopics  StreamsStatusCode = 3
	ShutdownApplication    StreamsStatusCode = 4
	AssignmentDelayed      StreamsStatusCode = 5
)

// StreamsStatus is one code with words for people.
type StreamsStatus struct {
	Code   StreamsStatusCode
	Detail string
}

// EndpointPartitions are the partitions whose records are in the stores behind an endpoint.
type EndpointPartitions struct {
	Endpoint        Endpoint
	Active, Standby []NamedPartitions
}

// NamedPartitions are some partitions of a topic that goes by its name.
type NamedPartitions struct {
	Topic      string
	Partitions []int32
}

// DescribeStreams asks for a streams group.
type DescribeStreams struct {
	Head
	GroupID string
}

// Failed is the answer with code.
func (m *DescribeStreams) Failed(code Code) any {
	return &StreamsDescribed{Answer: Answer{m.ID}, Fault: Fault{Code: code}, GroupID: m.GroupID}
}

// Refused answers for a coordinator that cannot.
func (m *DescribeStreams) Refused(why actors.Refusal) (actors.PID, any) {
	return m.ReplyTo, m.Failed(coordinatorCode(why))
}

// StreamsDescribed answers DescribeStreams.
type StreamsDescribed struct {
	Answer
	Fault
	GroupID         string
	State           string // Empty, NotReady, Assigning, Reconciling, Stable, Dead
	Epoch           int32
	AssignmentEpoch int32
	Assignor        string
	Topology        *Topology // with the partitions that internal topics have; without subtopologies while these are not known
	Members         []DescribedThread
	Description     *Description // nil: the coordinator has none
}

// DescribedThread is one member of a streams group, ordered by id.
type DescribedThread struct {
	Member
	Rack                string
	MemberEpoch         int32
	TopologyEpoch       int32
	Process             string
	Endpoint            *Endpoint
	Tags                []ConfigEntry
	Offsets, EndOffsets []TaskOffset
	Assigned, Target    Tasks
}
