package partition

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/troupe-broker/troupe/actors"
	"github.com/troupe-broker/troupe/actors/env"
	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/partition/internal/backup/archiver"
	"github.com/troupe-broker/troupe/partition/internal/remote/bucket"
	"github.com/troupe-broker/troupe/partition/internal/remote/cache"
	"github.com/troupe-broker/troupe/partition/internal/remote/catalog"
	"github.com/troupe-broker/troupe/partition/internal/remote/tiering"
	"github.com/troupe-broker/troupe/partition/internal/remote/uploader"
	"github.com/troupe-broker/troupe/partition/internal/view"
	"github.com/troupe-broker/troupe/partition/status"
)

// Types of tiered storage, which the internal packages document.
type (
	// RemoteReader says who reads remote records: see View.For.
	RemoteReader = cache.Reader
	// RemoteLimits are the sizes that shape a bucket.
	RemoteLimits = tiering.Limits
	// RemoteMetadata is what tiered storage needs of the cluster metadata at one moment.
	RemoteMetadata = catalog.Metadata
	// RemoteTopic is what the metadata says about a topic that the object store has records of.
	RemoteTopic = catalog.TopicState
	// RemoteUploads are the settings of uploads that can change while the broker runs.
	RemoteUploads = uploader.Settings
	// RemoteProblem is something about tiered storage that an operator must know.
	RemoteProblem = bucket.Problem
	// RemoteProblemKind classifies it.
	RemoteProblemKind = bucket.Kind
)

// Downloading is the code of a View's lookup that needs remote data which is not here yet. It is to be repeated soon.
const Downloading = view.Downloading

// DefaultRemoteLimits returns those of a broker with default settings.
func DefaultRemoteLimits() RemoteLimits { return tiering.DefaultLimits }

// RemoteProblemKinds lists the kinds of problems.
func RemoteProblemKinds() []RemoteProblemKind { return slices.Clone(bucket.Kinds) }

// RemoteStorageConfig is what tiered storage needs of its node. The functions are called on any goroutine.
type RemoteStorageConfig struct {
	Node  protocol.NodeID
	Table *Table
	Store env.ObjectStore
	// Own and Previous are the two stores of a move, of which Store is the active one. They may be nil without one.
	Own, Previous env.ObjectStore
	// Backup, unless nil, is the store of the backup from which lost records are repaired.
	Backup env.ObjectStore
	// Name is the store's URL, for people. Location, if set, returns it instead.
	Name     string
	Location func() string
	// CacheFS is the log directory of the download cache.
	CacheFS    env.FS
	CacheBytes int64
	Limits     RemoteLimits
	// MemoryLimit is memory.limit.bytes, of which the download cache takes a part.
	MemoryLimit int64
	// Interval is remote.log.manager.task.interval.ms.
	Interval time.Duration
	// CleanStart says that the node's last process has shut down cleanly.
	CleanStart bool

	Metadata   func() RemoteMetadata
	Controller func() actors.PID
	Uploads    func() RemoteUploads
	Downloads  func() (atOnce int, bytesPerSecond int64)
}

// RemoteStorage is the tiered storage of a node. Any goroutine may use it. nil is a node without an object store.
type RemoteStorage struct {
	name    func() string
	system  *actors.System
	bucket  *bucket.Bucket
	catalog *catalog.Handle
	cache   *cache.Cache
	writers *uploader.Node
}

// StartRemoteStorage spawns the actors of tiered storage. They wait until the metadata is ready.
func StartRemoteStorage(system *actors.System, c RemoteStorageConfig) (*RemoteStorage, error) {
	const catalogName, cacheName = "remote-catalog", "remote-cache"
	pid := func(name string) actors.PID { return actors.NewPID(system.Address(), name) }
	r := &RemoteStorage{
		name: c.Location, system: system, bucket: &bucket.Bucket{Store: c.Store, Suspects: &bucket.Suspects{}},
		catalog: &catalog.Handle{PID: pid(catalogName)},
	}
	if r.name == nil {
		r.name = func() string { return c.Name }
	}
	r.cache = cache.New(cache.Config{
		PID: pid(cacheName), System: system, FS: c.CacheFS, Bucket: r.bucket, Catalog: r.catalog,
		Bytes: c.CacheBytes, MemoryLimit: c.MemoryLimit, Limits: c.Downloads,
	})
	r.writers = &uploader.Node{
		ID: c.Node, Table: c.Table, Bucket: r.bucket, Catalog: r.catalog, Limits: c.Limits, Interval: c.Interval,
		Settings: c.Uploads, Metadata: c.Metadata,
		Own:      &bucket.Bucket{Store: c.Own, CountsIn: r.bucket},
		Previous: &bucket.Bucket{Store: c.Previous, CountsIn: r.bucket},
	}
	if c.Backup != nil {
		r.writers.Backup = archiver.Latest(c.Backup)
	}
	notifier, uploads := pid(uploader.NotifierName), pid(uploader.UploaderName)
	specs := append(r.writers.Specs(), r.cache.Spec(cacheName), catalog.New(catalogName, catalog.Config{
		Handle: r.catalog, Bucket: r.bucket, Metadata: c.Metadata, Controller: c.Controller, Interval: c.Interval,
		SnapshotEvery: c.Limits.SnapshotEvery, CleanStart: c.CleanStart, Own: r.writers.Own,
		Previous: r.writers.Previous,
		Published: func() {
			system.Send(notifier, uploader.Wake{})
			system.Send(uploads, uploader.Wake{})
		},
	}))
	for _, spec := range specs {
		if _, err := system.Spawn(spec); err != nil {
			return nil, err
		}
	}
	return r, nil
}

var errNoRemoteStorage = errors.New("this broker has no remote.storage.url")

// Claim makes this cluster the owner of the object store's catalog, or of what is left of it. Any other cluster that
// uses the store can then only read. done is called on any thread and must not block.
func (r *RemoteStorage) Claim(done func(error)) {
	if r == nil {
		done(errNoRemoteStorage)
		return
	}
	r.system.Send(r.catalog.PID, &catalog.Claim{Done: done})
}

// Discard deletes the set-aside remote records of a topic. done is called as for Claim.
func (r *RemoteStorage) Discard(topic protocol.TopicID, done func(error)) {
	if r == nil {
		done(errNoRemoteStorage)
		return
	}
	var commit tiering.Commit
	if c := r.catalog.State().Catalog; c != nil {
		for _, h := range c.Heads() {
			if h.Partition.Topic == topic && len(h.SetAside) > 0 {
				commit.Edits = append(commit.Edits, tiering.Edit{Partition: h.Partition, Change: tiering.Discard{}})
			}
		}
	}
	if len(commit.Edits) == 0 {
		done(errors.New("the topic has no set-aside records in the object store"))
		return
	}
	r.system.Send(r.catalog.PID, &catalog.Commit{Commit: commit, Done: func(_ bool, err error) { done(err) }})
}

// RemoteStatus is the state of a node's tiered storage.
type RemoteStatus = status.Tiering

// Status describes the store, and the problems of the partitions in a table.
func (r *RemoteStorage) Status(table *Table) RemoteStatus {
	if r == nil {
		return RemoteStatus{Problems: partitionProblems(table)}
	}
	state := r.catalog.State()
	s := RemoteStatus{
		Configured: true, Store: r.name(), Owned: state.Owned, Writable: state.Writable,
		PendingBytes: r.writers.PendingBytes.Load(), UploadLag: time.Duration(r.writers.Lag.Load()),
		Requests: map[string]int64{}, Errors: map[string]int64{},
		Uploaded: r.bucket.Uploaded.Load(), Downloaded: r.bucket.Downloaded.Load(), Repaired: r.writers.Repaired.Load(),
		CacheBytes: r.cache.Size.Load(), CacheHits: r.cache.Hits.Load(), CacheMisses: r.cache.Misses.Load(),
		Problems: slices.Concat(r.catalog.Problems.List(), r.cache.Problems.List(), partitionProblems(table)),
	}
	for op := range bucket.Operations {
		s.Requests[op.String()] = r.bucket.Requests[op].Load()
		s.Errors[op.String()] = r.bucket.Errors[op].Load()
	}
	for i := range r.writers.Problems {
		s.Problems = append(s.Problems, r.writers.Problems[i].List()...)
	}
	var heads []*tiering.Head
	if c := state.Catalog; c != nil {
		s.Sequence = c.Sequence
		heads = c.Heads()
		for _, h := range heads {
			s.Partitions++
			s.Bytes += h.Bytes()
		}
		s.Problems = r.withUnowned(s.Problems, heads)
	}
	s.Move = moveStatus(r.writers.Metadata(), heads)
	return s
}

// withUnowned adds the problem that the sweeper reports only in its next round, so that health never passes before.
func (r *RemoteStorage) withUnowned(problems []RemoteProblem, heads []*tiering.Head) []RemoteProblem {
	known := slices.ContainsFunc(problems, func(p RemoteProblem) bool { return p.Kind == bucket.Unowned })
	if meta := r.writers.Metadata(); meta.Housekeeper && !known {
		if err := uploader.Unowned(heads, meta); err != nil {
			return append(problems, RemoteProblem{Kind: bucket.Unowned, Task: "log", Reason: err.Error()})
		}
	}
	return problems
}

// partitionProblems are those that the heads of this node's leaders show.
func partitionProblems(table *Table) (problems []RemoteProblem) {
	unconfigured := false
	table.Each(func(h *Handle) bool {
		r := view.OfView(h.View()).Remote
		add := func(kind bucket.Kind, since int64, format string, args ...any) {
			p := RemoteProblem{Kind: kind, Task: "log", Partition: h.Partition, Topic: h.TopicName}
			p.Reason = fmt.Sprintf(format, args...)
			if since > 0 {
				p.Since = time.UnixMilli(since)
			}
			problems = append(problems, p)
		}
		if r != nil && r.Cache == nil && !unconfigured {
			unconfigured = true
			add(bucket.Unconfigured, 0, "the topic is tiered, but %v", errNoRemoteStorage)
		}
		if r == nil || r.Head == nil || !h.View().Leader {
			return true
		}
		if kind, reason := secretProblem(h.View(), r.Head); kind != "" {
			add(kind, 0, "%s", reason)
		}
		for _, e := range r.Head.Extents {
			if e.IsLost() {
				add(bucket.Lost, e.Uploaded, "offsets %d to %d are in neither tier", e.Base, e.End-1)
			}
		}
		for _, s := range r.Head.SetAside {
			add(bucket.SetAside, 0, "offsets %d to %d were uploaded and then used again for other records; "+
				"the first ones are kept in the object store", s.From, s.End()-1)
		}
		return true
	})
	return problems
}

// secretProblem returns that of a tiered partition whose topic is secret. The kind is empty if there is none.
func secretProblem(v *View, h *tiering.Head) (_ bucket.Kind, reason string) {
	const exposed = "the topic is secret, but the object store has its offsets %d to %d in clear; %s"
	switch {
	case !v.Config.Remote.Secret:
	case h.Start < min(h.End, v.LocalStartOffset()):
		return bucket.Exposed, fmt.Sprintf(exposed, h.Start, h.End-1, "some of them are only there")
	case h.Start < h.End:
		return bucket.Exposed, fmt.Sprintf(exposed, h.Start, h.End-1, "all of them are also on local disk")
	case h.Restored.ID == "":
		return bucket.Secret, "the topic is secret, so its records stay on local disk despite remote.storage.enable"
	}
	return "", ""
}
