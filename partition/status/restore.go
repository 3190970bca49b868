package status

import (
	"errors"
	"fmt"
	"time"
)

// ErrNoPoint is in the error for a series, restore point or topic that the store does not have.
var ErrNoPoint = errors.New("nothing to restore")

// RestoreRequest asks for one topic from the cluster's backup.
type RestoreRequest struct {
	Topic string `json:"topic"`
	// As is its new name; empty keeps it.
	As string `json:"as,omitempty"`
	// Series, Point and At are those of a backup.Selector. The default series is the cluster's current one.
	Series string    `json:"series,omitempty"`
	Point  int64     `json:"point,omitempty"`
	At     time.Time `json:"at,omitzero"`
	// Groups also restores the positions of its groups.
	Groups bool `json:"groups,omitempty"`
	// AllowDamage restores it although objects are missing. Reading their offsets then fails.
	AllowDamage bool `json:"allow_damage,omitempty"`
	DryRun      bool `json:"dry_run,omitempty"`
}

// RestorePlan is what a restore brings back. Times are Unix milliseconds.
type RestorePlan struct {
	// Restore is its ID. It is empty in a dry run.
	Restore string       `json:"restore,omitempty"`
	URL     string       `json:"url"`
	Series  string       `json:"series"`
	Cluster string       `json:"cluster"`
	Point   RestorePoint `json:"point"`

	Topics []PlannedTopic `json:"topics"`
	// Groups are those with positions in the topics.
	Groups []string `json:"groups"`
	// These are counted for a whole cluster only. Schemas are the records of the registry.
	Users   int `json:"users"`
	ACLs    int `json:"acls"`
	Quotas  int `json:"quotas"`
	Schemas int `json:"schemas"`

	Newer    Newer    `json:"newer"`
	Damage   []Damage `json:"damage"`
	Warnings []string `json:"warnings"`
	// Omitted is what the point does not have, as far as it concerns this restore.
	Omitted Omissions `json:"omitted,omitzero"`

	// Branch says that the new cluster runs beside its original.
	Branch bool `json:"branch,omitempty"`
	// Space has the local directories that the restore of a cluster writes to.
	Space []RestoreSpace `json:"space,omitempty"`
}

// RestoreSpace compares the bytes that a restore writes to a directory with the free ones.
type RestoreSpace struct {
	Directory string `json:"directory"`
	Needed    int64  `json:"needed_bytes"`
	Free      int64  `json:"free_bytes"`
}

// PlannedTopic is a topic that a restore creates.
type PlannedTopic struct {
	Name string `json:"name"`
	// Source is its name in the restore point.
	Source            string `json:"source"`
	Partitions        int    `json:"partitions"`
	ReplicationFactor int    `json:"replication_factor"`
	// Offsets is the number of offsets, which includes transaction markers and what compaction has removed.
	Offsets int64 `json:"offsets"`
	Bytes   int64 `json:"bytes"`
	// Local says that its records are written again with new offsets. Other topics have them in tiered storage.
	Local bool `json:"local"`
}

// Newer is what the backup has from after a restore point. What is newer than Latest is not in the backup at all.
type Newer struct {
	// Latest is the last restore point, or for a deleted topic the last one that has it.
	Latest RestorePoint `json:"latest"`
	Topics []NewerTopic `json:"topics"`
	// Settings says that settings, users, ACLs or quotas have changed.
	Settings bool `json:"settings"`
}

// NewerTopic is a topic that has changed after a restore point.
type NewerTopic struct {
	Name    string `json:"name"`
	Offsets int64  `json:"offsets"`
	Created bool   `json:"created"`
	Deleted bool   `json:"deleted"`
}

// RestoreProgress is the state of a restore. Times are Unix milliseconds.
type RestoreProgress struct {
	ID string `json:"id"`
	// Topic is empty for the whole cluster.
	Topic   string       `json:"topic,omitempty"`
	URL     string       `json:"url"`
	Series  string       `json:"series"`
	Point   RestorePoint `json:"point"`
	Started int64        `json:"started"`
	// Phase is "pending", "loading", "copying" or "done". Clients are served from "copying" on.
	Phase string `json:"phase"`
	// Independent says that it no longer needs the backup. Until then, RemainingBytes are only there.
	Independent    bool  `json:"independent"`
	RemainingBytes int64 `json:"remaining_bytes"`
	// Warnings say what it could not restore.
	Warnings []string `json:"warnings"`
	// Problem says what holds it up, as far as this node knows.
	Problem string `json:"problem,omitempty"`
	// NoCopy says that it leaves the records in the backup, so it is not meant to become independent.
	NoCopy bool `json:"no_copy,omitempty"`
}

// Damage is a range of offsets that a restore could not serve.
type Damage struct {
	Topic     string `json:"topic"`
	Partition int32  `json:"partition"`
	Start     int64  `json:"start"`
	End       int64  `json:"end"` // exclusive
	// Reason names the object.
	Reason string `json:"reason"`
}

func (d Damage) String() string {
	return fmt.Sprintf("offsets %d to %d of partition %d of topic %s: %s", d.Start, d.End-1, d.Partition, d.Topic,
		d.Reason)
}
