package backup

import (
	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/partition/status"
)

// Operations is what a broker offers its administrators. Any goroutine may use it.
type Operations interface {
	// BackupStatus returns the state of the backup, and of the restores in the order of their starts.
	BackupStatus() (Status, []Progress)
	// RestoreTopic plans the restore of a topic, and begins it unless the request is a dry run. done is called once, on
	// any thread, and must not block. The plan may be set also with a fault.
	RestoreTopic(r TopicRequest, by protocol.Requester, done func(*Plan, protocol.Fault))
}

// TopicRequest asks for one topic from the cluster's backup.
type TopicRequest = status.RestoreRequest

// Plan is what a restore brings back. Times are Unix milliseconds.
type Plan = status.RestorePlan

// Omissions are what a restore point does not have.
type Omissions = status.Omissions

// Lack is a partition of which a restore point has only what was uploaded earlier.
type Lack = status.Lack

// PlannedTopic is a topic that a restore creates.
type PlannedTopic = status.PlannedTopic

// Newer is what the backup has from after a restore point. What is newer than Latest is not in the backup at all.
type Newer = status.Newer

// NewerTopic is a topic that has changed after a restore point.
type NewerTopic = status.NewerTopic

// Progress is the state of a restore. Times are Unix milliseconds.
type Progress = status.RestoreProgress
