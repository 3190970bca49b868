package protocol

import (
	"github.com/troupe-broker/troupe/actors"
	"github.com/troupe-broker/troupe/actors/codec"
)

// BackupsRouter takes BackupStep, on a node with backup.enable.
const BackupsRouter = "backups"

// BackupStep is a request of the node that writes restore points to one that uploads records. Only these two know its
// body.
type BackupStep struct {
	Head
	Body []byte
}

// Refused implements actors.Refusable.
func (m *BackupStep) Refused(why actors.Refusal) (actors.PID, any) {
	reason := "it did not respond"
	if why == actors.RefusedUnknown {
		reason = "it does not have backup.enable=true"
	}
	return m.ReplyTo, &BackupStepDone{Answer: Answer{m.ID}, Fault: Fault{Code: codeOf(why), Reason: reason}}
}

// BackupStepDone is the response to BackupStep.
type BackupStepDone struct {
	Answer
	Fault
	Body []byte
}

// RestorePhase says how far a Restore is. It only rises.
type RestorePhase int8

// The phases.
const (
	// RestorePending is a new cluster that has none of the backup's metadata yet.
	RestorePending RestorePhase = iota
	// RestoreLoading has the topics. Their positions and the topics that stay local are being written.
	RestoreLoading
	// RestoreCopying serves clients, and copies the records out of the backup.
	RestoreCopying
	// RestoreDone no longer needs the backup.
	RestoreDone
)

func (p RestorePhase) String() string {
	return [...]string{"pending", "loading", "copying", "done"}[min(max(p, 0), RestoreDone)]
}

// Restore is the restore of a cluster or of one topic. Times are Unix milliseconds.
type Restore struct {
	ID string
	// URL, Series and Point name the restore point.
	URL, Series      string
	Point, PointTime int64
	Started          int64
	// Source is the topic in the restore point, and is zero for the whole cluster. Name is its name here, and Groups
	// says that its groups' positions are restored too.
	Source TopicID
	Name   string
	Groups bool

	Phase RestorePhase
	// Topics are those that it has created, in order, and Partitions has how many each had. Both are forgotten when it
	// is done.
	Topics     []TopicID
	Partitions []int32
	// ProducerID writes the topics that stay local.
	ProducerID ProducerID
	// Warnings say what it could not restore.
	Warnings []string

	// The rest is for a whole cluster.

	// Branch says that the original still runs, so whatever writes to other systems starts paused.
	Branch bool
	// Selection has patterns of the topics to restore, as for path.Match. Empty is all.
	Selection []string
	// NoCopy leaves the records in the backup, so the restore stays in RestoreCopying while it has any.
	NoCopy bool
	// KeepsOffsets says that the compacted topics that are written again keep their offsets.
	KeepsOffsets bool
	// OwnBackup says that the branch begins no backup series in a store that has one of another cluster.
	OwnBackup bool
	// TablePlaces identify where the original of a branch keeps its Iceberg tables.
	TablePlaces []string
}

// OfCluster reports whether it restores a whole cluster.
func (r *Restore) OfCluster() bool { return r.Source.IsZero() }

// BeginRestore asks the controller to create the topics of a restore, and for a cluster its other metadata. The
// response is RestoreRecorded.
type BeginRestore struct {
	Head
	By           Requester
	Restore      Restore
	ValidateOnly bool
	Topics       []RestoredTopic
	// Defaults are the values of topic settings that the topics did not set themselves.
	Defaults []ConfigEntry
	// Records are encoded metadata records: users, ACLs, quotas and settings.
	Records Secret
	// NextProducerID is above every producer ID in the backup, and LeaderEpoch is its highest one.
	NextProducerID ProducerID
	LeaderEpoch    LeaderEpoch
}

// RestoredTopic is a topic to create.
type RestoredTopic struct {
	Name              string
	ID                TopicID // zero: a new one
	Partitions        int32
	ReplicationFactor int16
	Config            []ConfigEntry
	// Local says that its records are written again. Otherwise it is tiered, and begins with those in the backup.
	Local bool
	// Secret says that the original was a secret topic.
	Secret bool
	// Inherited are the keys in Config that an earlier restore has kept of its original brokers' defaults.
	Inherited []string
}

// RestoredRecords says whether tiered storage has records of a topic that came from a backup.
type RestoredRecords int8

// That of a topic is the highest of its partitions.
const (
	RestoredUnknown RestoredRecords = iota // the catalog has not been read
	RestoredNever
	RestoredExpired
	RestoredPresent
)

// Refused implements actors.Refusable.
func (m *BeginRestore) Refused(why actors.Refusal) (actors.PID, any) {
	return m.FailedWith(undecided(why))
}

// FailedWith implements ControllerCommand.
func (m *BeginRestore) FailedWith(f Fault) (actors.PID, any) {
	return m.ReplyTo, &RestoreRecorded{Answer: Answer{m.ID}, Fault: f}
}

// AdvanceRestore asks the controller to record that a restore has reached a phase. It changes nothing if that is known.
// The response is RestoreRecorded.
type AdvanceRestore struct {
	Head
	Restore  string
	Phase    RestorePhase
	Warnings []string
}

// Refused implements actors.Refusable.
func (m *AdvanceRestore) Refused(why actors.Refusal) (actors.PID, any) {
	return m.FailedWith(undecided(why))
}

// FailedWith implements ControllerCommand.
func (m *AdvanceRestore) FailedWith(f Fault) (actors.PID, any) {
	return m.ReplyTo, &RestoreRecorded{Answer: Answer{m.ID}, Fault: f}
}

// RestoreRecorded is the response to BeginRestore and AdvanceRestore.
type RestoreRecorded struct {
	Answer
	Fault
}

// Misdirected implements ControllerAnswer.
func (m *RestoreRecorded) Misdirected() bool { return m.Code == NotController }

func ofBackups() []codec.Entry {
	return []codec.Entry{
		{ID: 62, Message: &BackupStep{}},
		{ID: 63, Message: &BackupStepDone{}},
		{ID: 237, Message: &BeginRestore{}},
		{ID: 238, Message: &AdvanceRestore{}},
		{ID: 239, Message: &RestoreRecorded{}},
	}
}
