package node

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"time"

	"github.com/troupe-broker/troupe/actors/mutation"
	"github.com/troupe-broker/troupe/cluster"
	"github.com/troupe-broker/troupe/cluster/raft"
	"github.com/troupe-broker/troupe/partition/storage"
)

var (
	// ErrRejoin is in the error of a node that has found its metadata log corrupt, stale or foreign. Its next start
	// fetches the log from the other nodes.
	ErrRejoin = errors.New("the node must fetch the metadata log again")
	// ErrNoMetadata is in the error of a node that has no usable metadata log and no node to fetch it from.
	ErrNoMetadata = errors.New("no usable metadata log")
)

const (
	// unusableName marks a metadata log that the next start sets aside.
	unusableName = "unusable"
	// servedName is a file that only a node that has been ready writes.
	servedName = "boot-checkpoint"
)

// findMetadata returns the directory with the metadata log. That is the configured one, unless only another has a log:
// metadata.log.dir defaults to the first of log.dirs, whose order may change.
func findMetadata(dirs []*directory, configured *directory) (*directory, error) {
	for _, d := range append([]*directory{configured}, dirs...) {
		if has, err := raft.List(d.fs, cluster.MetadataDir); err != nil || has.Snapshot {
			return d, err
		}
	}
	return configured, nil
}

// prepareMetadata decides whether the node opens its metadata log, fetches it, or bootstraps a cluster. It runs before
// any actor, so an interrupted first start leaves nothing that counts as a trace of a cluster.
func (n *Node) prepareMetadata() error {
	d, err := findMetadata(n.dirs, n.metadata)
	if err != nil || mutation.Is(mutation.BootstrapAgain) {
		return err
	}
	if d != n.metadata {
		n.log.Warn("metadata.log.dir has no metadata log; using the one in another log directory", "dir", d.path)
		n.metadata = d
	}
	has, err := raft.List(d.fs, cluster.MetadataDir)
	if err != nil {
		return err
	}
	_, err = d.fs.Stat(cluster.MetadataDir + "/" + unusableName)
	if err == nil {
		return n.rejoin("is corrupt, stale or foreign")
	} else if !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	if has.Snapshot && has.QuorumState {
		return nil
	}
	member, data, err := clusterTraces(n.dirs)
	d.empty = !data
	switch {
	case err != nil:
		return err
	case d.fresh && d.meta.Joined:
		return nil
	case has.Snapshot && (member || has.Entries):
		return n.rejoin("has no quorum-state file")
	case has.Snapshot: // adopted or bootstrapped, and never opened
		return nil
	case member || data || has.Entries || has.QuorumState:
		return n.rejoin("is missing or has no snapshot")
	}
	return n.bootstrap()
}

// clusterTraces reports whether the directories show that the node was in a cluster, and whether they held data.
func clusterTraces(dirs []*directory) (member, data bool, err error) {
	for _, d := range dirs {
		entries, err := d.fs.ReadDir(".")
		if err != nil {
			return false, false, err
		}
		member = member || d.meta.Joined || len(lastAddresses(d.fs)) > 0
		for _, e := range entries {
			_, partition := storage.ParseDirName(e.Name)
			member, data = member || e.Name == servedName, data || partition || e.Name == storage.PositionsName
		}
	}
	return member, data, nil
}

// bootstrap creates the metadata log of a new cluster. If other nodes can join, every directory records that.
func (n *Node) bootstrap() error {
	err := raft.Bootstrap(n.metadata.fs, cluster.MetadataDir, cluster.MemberID(n.metadata.meta.DirectoryID))
	for _, d := range n.dirs {
		if err == nil && n.settings.Peer.Listener != "" {
			d.meta.Joined = true
			err = storage.WriteMetaProperties(d.fs, d.meta)
		}
	}
	return err
}

func (n *Node) canRejoin() bool {
	return n.settings.Peer.Listener != "" && len(n.settings.Peer.Join)+len(lastAddresses(n.metadata.fs)) > 0
}

// rejoin makes the node a new member of the quorum with an empty metadata log. Its partitions stay.
func (n *Node) rejoin(reason string) error {
	d := n.metadata
	if !n.canRejoin() {
		return fmt.Errorf("%w: %s in %q %s", ErrNoMetadata, cluster.MetadataDir, d.path, reason)
	}
	n.log.Warn("fetching the metadata log from the other nodes; partition data is kept",
		"dir", d.path, "reason", cluster.MetadataDir+" "+reason)
	aside, err := d.renew(n.env, n.dirs)
	if err != nil {
		return err
	}
	return raft.SetAside(d.fs, cluster.MetadataDir, aside, addressesName)
}

// controllerFailed ends the node. If the metadata log is the cause, it marks the log for the next start.
func (n *Node) controllerFailed(err error) {
	switch {
	case errors.Is(err, cluster.ErrClusterID):
		err = fmt.Errorf("%w: %w", ErrForeign, err)
	case errors.Is(err, raft.ErrLost), errors.Is(err, storage.ErrCorrupt):
		n.writers.run(n.env.Offload, func() { n.fail(fmt.Errorf("%w: %w", n.markUnusable(), err)) })
		return
	}
	n.fail(err)
}

// markUnusable lets the next start replace the metadata log, if the node can rejoin. It returns the outcome. Blocks.
func (n *Node) markUnusable() error {
	if !n.canRejoin() {
		return ErrNoMetadata
	}
	if err := storage.ReplaceFile(n.metadata.fs, cluster.MetadataDir, unusableName, nil); err != nil {
		return err
	}
	return ErrRejoin
}

// directoryPaths returns log.dirs and metadata.log.dir, and the position of the latter.
func directoryPaths(logDirs []string, metadata string) (paths []string, at int) {
	if at = slices.Index(logDirs, metadata); at >= 0 {
		return logDirs, at
	}
	return append(slices.Clone(logDirs), metadata), len(logDirs)
}

// fileCheckEvery is the time between checks for files that were deleted under the running node.
const fileCheckEvery = 2 * time.Second

// ownFiles is what a node has had so far. One that has just joined may still lack a file.
type ownFiles struct {
	raft.Contents
	journals map[*directory]bool
}

func (n *Node) startWatchingFiles(ctx context.Context) {
	had := &ownFiles{journals: map[*directory]bool{}}
	_ = n.checkFiles(had) // what is wrong now is wrong at the next check too
	go n.watchFiles(ctx, had)
}

// watchFiles fails the node when it has lost its identity, its metadata log or a flush journal: what it
// acknowledges would not survive a restart. Two checks in a row must agree, since a listing can race with a rename.
func (n *Node) watchFiles(ctx context.Context, had *ownFiles) {
	ticker := time.NewTicker(fileCheckEvery)
	defer ticker.Stop()
	for suspected := false; ; {
		select {
		case <-ctx.Done():
			return
		case <-ticker.C:
		}
		err := n.checkFiles(had)
		if err != nil && suspected && ctx.Err() == nil {
			n.log.Error("files of this node were deleted while in use: stopping", "error", err)
			n.fail(err)
			return
		}
		suspected = err != nil
	}
}

// checkFiles reports only what is missing. A disk that fails is noticed by those who write to it. Blocks.
func (n *Node) checkFiles(had *ownFiles) error {
	for _, d := range n.dirs {
		if _, err := d.fs.Stat("meta.properties"); errors.Is(err, fs.ErrNotExist) {
			return fmt.Errorf("directory %q: %w: meta.properties was deleted while the node ran; "+
				"it had cluster.id=%s and directory.id=%s", d.path, ErrIdentity, d.meta.ClusterID, d.meta.DirectoryID)
		}
		if err := storage.StatJournal(d.fs); err == nil {
			had.journals[d] = true
		} else if had.journals[d] && errors.Is(err, fs.ErrNotExist) {
			return fmt.Errorf("directory %q: a flush journal was deleted while the node ran (%v); "+
				"a clean shutdown saves its records, and the next start creates it again", d.path, err.Error())
		}
	}
	has, err := raft.List(n.metadata.fs, cluster.MetadataDir)
	if err != nil {
		return nil
	}
	if (has.Snapshot || !had.Snapshot) && (has.QuorumState || !had.QuorumState) {
		had.Contents = has
		return nil
	}
	outcome := ErrNoMetadata
	if n.canRejoin() {
		outcome = ErrRejoin
	}
	return fmt.Errorf("%w: %s in %q, or a file in it, was deleted while the node ran",
		outcome, cluster.MetadataDir, n.metadata.path)
}
