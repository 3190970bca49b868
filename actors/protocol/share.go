package protocol

import (
	"time"

	"github.com/troupe-broker/troupe/actors"
)

// Share groups (KIP-932): members and what must last are with the group's coordinator; which records are with whom is with the partition's leader,
// which has the coordinator store what it decided before anybody hears of it.

// ShareMemberIDMax is the longest member ID in a share group: the length of a UUID.
// Source: KafkaApis.handleShareFetchRequest.
const ShareMemberIDMax = 36

// HeartbeatShare is how a member of a share group joins, lives, changes and leaves. Answered by ConsumerHeartbeat.
type HeartbeatShare struct {
	Head
	Member
	MemberEpoch int32 // 0 joins, -1 leaves
	Rack        string
	Topics      []string // subscribed to; TopicsSet says that the list was sent, or it is unchanged
	TopicsSet   bool
}

// Failed is the answer with code.
func (m *HeartbeatShare) Failed(code Code) any {
	return &ConsumerHeartbeat{Answer: Answer{m.ID}, Fault: Fault{Code: code}, MemberID: m.MemberID}
}

// Refused answers for a coordinator that cannot.
func (m *HeartbeatShare) Refused(why actors.Refusal) (actors.PID, any) {
	return m.ReplyTo, m.Failed(coordinatorCode(why))
}

// ShareState is what must last of a share-partition: one group's part in one partition.
type ShareState struct {
	Partition   TopicPartition
	StateEpoch  int32       // of this opening, and until an administrator moves the start: what belongs to another one counts no more
	LeaderEpoch LeaderEpoch // of who last opened it: what an earlier leader says counts no more
	Start       int64       // everything below is done; -1: the leader has to decide where the group begins
	Runs        []ShareRun  // from Start on, in order and without gaps
	Version     int64       // grows with every state of an opening: one that comes late, since it was sent again meanwhile, counts no more
}

// ShareRun is offsets next to each other, both ends included, that fare alike.
type ShareRun struct {
	First, Last int64
	Count       int16 // deliveries
	Done        bool  // accepted, or given up
	Dead        Cause // given up, and not known to be in the dead-letter topic yet: Kafka's state Archiving (KIP-1191)
	Rested      bool  // the back-off after the last delivery is over
}

// Cause is why a share group gave a record up; 0 if it did not.
type Cause int8

// The causes.
const (
	CauseRejected  Cause = 1
	CauseExhausted Cause = 2 // it was delivered as often as it may be
)

// OpenShare asks for the state of a share-partition on behalf of its leader, and shuts out earlier leaders.
type OpenShare struct {
	Head
	GroupID     string
	Partition   TopicPartition
	LeaderEpoch LeaderEpoch
}

// Failed is the answer with code.
func (m *OpenShare) Failed(code Code) any {
	return &ShareOpened{Answer: Answer{m.ID}, Fault: Fault{Code: code}}
}

// Refused answers for a coordinator that cannot.
func (m *OpenShare) Refused(why actors.Refusal) (actors.PID, any) {
	return m.ReplyTo, m.Failed(coordinatorCode(why))
}

// ShareOpened answers OpenShare once that is durable. GroupIDNotFound if there is no such share group, FencedLeaderEpoch if a later leader came before.
type ShareOpened struct {
	Answer
	Fault
	State ShareState
}

// SaveShare stores the state of a share-partition as a whole: to send it again does no harm.
type SaveShare struct {
	Head
	GroupID string
	State   ShareState
}

// Failed is the answer with code.
func (m *SaveShare) Failed(code Code) any {
	return &ShareSaved{Answer: Answer{m.ID}, Fault: Fault{Code: code}}
}

// Refused answers for a coordinator that cannot.
func (m *SaveShare) Refused(why actors.Refusal) (actors.PID, any) {
	return m.ReplyTo, m.Failed(coordinatorCode(why))
}

// ShareSaved answers SaveShare once that is durable. GroupIDNotFound, FencedLeaderEpoch and FencedStateEpoch say that the sender has to open it again.
type ShareSaved struct {
	Answer
	Fault
}

// DescribeShares asks for all that is stored of a share group's partitions.
type DescribeShares struct {
	Head
	GroupID string
}

// Failed is the answer with code.
func (m *DescribeShares) Failed(code Code) any {
	return &SharesDescribed{Answer: Answer{m.ID}, Fault: Fault{Code: code}}
}

// Refused answers for a coordinator that cannot.
func (m *DescribeShares) Refused(why actors.Refusal) (actors.PID, any) {
	return m.ReplyTo, m.Failed(coordinatorCode(why))
}

// SharesDescribed answers DescribeShares, in order of the partitions.
type SharesDescribed struct {
	Answer
	Fault
	States []ShareState
}

// AlterShares moves where a share group without members begins, or forgets topics. It makes the group if there is none and Starts are given.
type AlterShares struct {
	Head
	GroupID string
	Starts  []ShareStart
	Forget  []TopicID
}

// ShareStart is where a share group begins in a partition.
type ShareStart struct {
	Partition TopicPartition
	Offset    int64
}

// Failed is the answer with code.
func (m *AlterShares) Failed(code Code) any {
	return &SharesAltered{Answer: Answer{m.ID}, Fault: Fault{Code: code}}
}

// Refused answers for a coordinator that cannot.
func (m *AlterShares) Refused(why actors.Refusal) (actors.PID, any) {
	return m.ReplyTo, m.Failed(coordinatorCode(why))
}

// SharesAltered answers AlterShares once that is durable.
type SharesAltered struct {
	Answer
	Fault
}

// AckType is what a member says of a record that it was given.
type AckType int8

// The types of KIP-932 and KIP-1222.
const (
	AckGap     AckType = 0 // there was no record
	AckAccept  AckType = 1
	AckRelease AckType = 2 // somebody else shall have it
	AckReject  AckType = 3 // nobody shall
	AckRenew   AckType = 4 // it takes longer
)

// Acknowledgement is about the offsets from First to Last, both included: of one type, or with a type for each.
type Acknowledgement struct {
	First, Last int64
	Types       []AckType
}

// ShareAcquired is offsets that a member was given, both ends included, and how often they were delivered with that.
type ShareAcquired struct {
	First, Last int64
	Count       int16
}

// ShareFetch is the ShareFetch or ShareAcknowledge of one member to the node that leads the partitions.
type ShareFetch struct {
	Head
	GroupID, MemberID string
	Connection        actors.PID       // that the member came by: when it ends, so does its share session
	Epoch             int32            // of the share session: 0 opens one, -1 ends it
	Partitions        []TopicPartition // added to the session
	Forgotten         []TopicPartition
	Acks              []PartitionAcks
	AcksOnly          bool // answer what became of them, at once

	MaxRecords int64
	Exact      bool // no record more, if that breaks up a batch
	BatchSize  int64
	MaxBytes   int
	Deadline   time.Duration `wire:"left"`

	By Requester // who is given only what he may read by then; zero if there is no authorizer

	Groups []string // of By, from its token

	// Native marks the requests of actors/client, which may have several in flight:
	//   - The session ends with the actor Connection, and any positive Epoch continues it.
	//   - AcksOnly does not interrupt a waiting fetch. Other requests name all the session's Partitions.
	//   - The response has the batches, and a code for each of Acks.
	//   - Without a dead-letter topic, the delivery limit discards none of the records that it acquires.
	Native bool
}

// PartitionAcks is what a member says of records of one partition.
type PartitionAcks struct {
	Partition TopicPartition
	Batches   []Acknowledgement
}

// Failed is the answer with code.
func (m *ShareFetch) Failed(code Code) any {
	return &ShareFetched{Answer: Answer{m.ID}, Code: code}
}

// Refused answers for a node that cannot.
func (m *ShareFetch) Refused(why actors.Refusal) (actors.PID, any) {
	if m.Native {
		return m.ReplyTo, m.Failed(codeOf(why))
	}
	return m.ReplyTo, m.Failed(CoordinatorNotAvailable)
}

// ShareFetched answers ShareFetch when all that it says is durable.
type ShareFetched struct {
	Answer
	Code Code // of the request as a whole
	Lock time.Duration
	Rows []ShareFetchedRow

	// The rest is for native clients.
	Reason   string // of Code
	AckCodes []Code // one for each of ShareFetch.Acks
	Settings ShareSettings
}

// ShareSettings are the settings of a share group that its native members need.
type ShareSettings struct {
	DeliveryLimit  int16
	DeadLetters    bool // the group has a dead-letter topic
	NoRenewal      bool // locks cannot be renewed
	StopOnDataLoss bool // OffsetOutOfRange is permanent
	KeyOrder       bool
}

// Size implements actors.Sized.
func (m *ShareFetched) Size() (n int) {
	for i := range m.Rows {
		n += len(m.Rows[i].Batches)
	}
	return n
}

// ShareFetchedRow is about one partition. The bytes of what was acquired are for the connection to send.
type ShareFetchedRow struct {
	Partition TopicPartition
	Code      Code // of the fetch
	AckCode   Code
	Acquired  []ShareAcquired
	Batches   []byte // that contain Acquired; only for ShareFetch.Native
}

// EndShareSession says that the connection of a member is gone: what it had is available again. Not answered.
type EndShareSession struct {
	GroupID, MemberID string
	Connection        actors.PID

	actors.Unrefused `wire:"-"` // nothing else ends the session; there is one for each that was asked for
}

// ReserveShareMember asks another broker to give a member of a share group no records, so that the last delivery of a
// record can be all that the member holds.
type ReserveShareMember struct {
	Head
	GroupID, MemberID string
	Node              NodeID        // that asks
	Lease             time.Duration // 0 cancels the reservation
}

// Refused answers for a broker that cannot.
func (m *ReserveShareMember) Refused(why actors.Refusal) (actors.PID, any) {
	return m.ReplyTo, &ShareMemberReserved{Answer: Answer{m.ID}, Retry: why != actors.RefusedLost}
}

// ShareMemberReserved answers ReserveShareMember.
type ShareMemberReserved struct {
	Answer
	Load  int8 // what the member holds there: a Load of group/internal/isolation
	Retry bool // the broker is reachable, but did not handle the request
}
