package protocol

import "github.com/troupe-broker/troupe/actors"

// ReserveProducerIDs asks the controller to issue only producer IDs far above one of another cluster. It needs feature
// level 4. The response is ProducerIDsAllocated, with the lowest ID that may be issued as First and no block.
type ReserveProducerIDs struct {
	Head
	Above ProducerID
	By    Requester
}

// Refused implements actors.Refusable.
func (m *ReserveProducerIDs) Refused(why actors.Refusal) (actors.PID, any) {
	return m.FailedWith(undecided(why))
}

// FailedWith implements ControllerCommand.
func (m *ReserveProducerIDs) FailedWith(f Fault) (actors.PID, any) {
	return m.ReplyTo, &ProducerIDsAllocated{Answer: Answer{m.ID}, Fault: f}
}

// Truncation orders every replica of a partition to remove the records of epochs before LeaderEpoch from End on.
type Truncation struct {
	LeaderEpoch LeaderEpoch
	End         int64
}

// TruncateMirror asks the controller to record a Truncation for partitions of a mirror topic: for all or for none.
type TruncateMirror struct {
	Head
	Topic TopicID
	Ends  []MirrorEnd
	By    Requester
}

// MirrorEnd is an end offset that the partition's leader has validated in LeaderEpoch.
type MirrorEnd struct {
	Partition   int32
	LeaderEpoch LeaderEpoch
	End         int64
}

// Refused implements actors.Refusable.
func (m *TruncateMirror) Refused(why actors.Refusal) (actors.PID, any) {
	return m.FailedWith(undecided(why))
}

// FailedWith implements ControllerCommand.
func (m *TruncateMirror) FailedWith(f Fault) (actors.PID, any) {
	return m.ReplyTo, &TruncationRecorded{Answer: Answer{m.ID}, Fault: f}
}

// TruncationRecorded is the response to TruncateMirror. The replicas may not have truncated yet.
type TruncationRecorded struct {
	Answer
	Fault
}

// Misdirected implements ControllerAnswer.
func (m *TruncationRecorded) Misdirected() bool { return m.Code == NotController }
