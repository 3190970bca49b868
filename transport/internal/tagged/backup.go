package tagged

import "github.com/troupe-broker/troupe/partition/backup"

// The fields for the backup, as the broker that gets the request knows it. A response with an error may have a plan.
const (
	BackupRequest   Field[struct{}]            = 10_024
	BackupResponse  Field[BackupResult]        = 10_024
	RestoreRequest  Field[backup.TopicRequest] = 10_025
	RestoreResponse Field[backup.Plan]         = 10_025
)

// BackupResult is a broker's status, without what the principal may not see.
type BackupResult struct {
	Status   backup.Status
	Restores []backup.Progress
	// Now is the broker's clock in Unix milliseconds. The times of restore points are not comparable with a client's.
	Now int64
	// Redacted says that the principal lacks DESCRIBE on the cluster.
	Redacted bool
}
