// Package backup writes the restore points of a cluster, and reads them. docs/backup.md is the manual, and
// docs/backup-format.md describes the objects.
//
// No function blocks. Those that use the store take a callback, which runs in the Loop of their Reader, so the same
// code serves an actor, the simulator and a command.
package backup

import (
	"github.com/troupe-broker/troupe/actors"
	"github.com/troupe-broker/troupe/partition/internal/backup/archiver"
	"github.com/troupe-broker/troupe/partition/internal/backup/points"
	"github.com/troupe-broker/troupe/partition/internal/remote/bucket"
	"github.com/troupe-broker/troupe/partition/internal/remote/tiering"
)

// Types that the internal packages document.
type (
	// Config is what a backup needs of its node.
	Config = archiver.Config
	// Metadata is what it needs of the cluster metadata at one moment.
	Metadata = archiver.Metadata
	// Leadership is a partition of that metadata, with its leader.
	Leadership = archiver.Partition
	// Service is the backup actors of a node.
	Service = archiver.Service
	// Status is the state of a cluster's backup, as one node knows it.
	Status = archiver.Status
	// Kind says how a topic is backed up and restored.
	Kind = points.Kind
	// Read is a consumer's offset that a transaction commits.
	Read = points.Read
	// Ref names a restore point.
	Ref = points.Ref
	// Deleted is a topic with the last restore point that has it.
	Deleted = points.Deleted
	// Import is what a restore gives a partition.
	Import = points.Imported
	// Loop runs callbacks one at a time.
	Loop = bucket.Loop
	// Step is a callback on its way to an actor, which must call Run.
	Step = bucket.Step
)

// The kinds. All but Data are restored by writing their records again, so they stay on the local disks.
const (
	Data      = points.Data
	Positions = points.Positions
	Secret    = points.Secret
	Schemas   = points.Schemas
)

// BorrowedMark begins the key under which tiered storage reads an object of a backup. The ID of the restore and a slash
// follow, and then the key within the series.
const BorrowedMark = tiering.BorrowedMark

var (
	// ErrKey is in the error for data that was encrypted with another key.
	ErrKey = points.ErrKey
	// ErrLaterFormat is in the error for an object that a later release has written.
	ErrLaterFormat = tiering.ErrLaterFormat
)

// Start spawns the actors that write a node's part of the backup.
func Start(system *actors.System, c Config) (*Service, error) { return archiver.Start(system, c) }

// SeriesPrefix begins the keys of a series in its store.
func SeriesPrefix(series string) string { return points.SeriesPrefix(series) }

// IsDamage reports whether an error is about a missing, corrupt or archived object.
func IsDamage(err error) bool { return archiver.IsDamage(err) }

// LoopOf returns the loop of the actor that ctx belongs to, which must run each Step that it receives.
func LoopOf(ctx *actors.Context) Loop { return bucket.LoopOf(ctx) }

// Each runs the jobs 0 to n-1, at most limit at once. After an error it starts no more, and passes the first to then.
func Each(n, limit int, job func(i int, done func(error)), then func(error)) {
	bucket.Each(n, limit, job, then)
}

// Steps runs some jobs in order, up to the first error.
func Steps(then func(error), jobs ...func(done func(error))) { bucket.Steps(then, jobs...) }
