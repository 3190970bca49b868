package tagged

import "github.com/troupe-broker/troupe/partition/status"

// The fields for the backup, as the broker that gets the request knows it. A response with an error may have a plan.
const (
	BackupRequest   Field[struct{}]              = 10_024
	BackupResponse  Field[BackupResult]          = 10_024
	RestoreRequest  Field[status.RestoreRequest] = 10_025
	RestoreResponse Field[status.RestorePlan]    = 10_025
)

// BackupResult is a broker's status, without what the principal may not see.
type BackupResult struct {
	Status   status.Backup
	Restores []status.RestoreProgress
	// Now is the broker's clock in Unix milliseconds. The times of restore points are not comparable with a client's.
	Now int64
	// Redacted says that the principal lacks DESCRIBE on the cluster.
	Redacted bool
}
