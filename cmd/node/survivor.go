package node

import (
	"crypto/sha256"
	"encoding/base64"
	"errors"
	"fmt"
	"io/fs"
	"slices"

	"github.com/troupe-broker/troupe/actors/env"
	"github.com/troupe-broker/troupe/cluster"
	"github.com/troupe-broker/troupe/cluster/config"
	"github.com/troupe-broker/troupe/cluster/controller"
	"github.com/troupe-broker/troupe/cluster/raft"
	"github.com/troupe-broker/troupe/partition/storage"
)

// Survivor is the locked directories of a stopped node whose cluster has lost its metadata quorum. Recovery moves the
// survivors to a new cluster id, which fences all other nodes: links between different clusters are refused.
// Every method blocks. An interrupted Rebuild or Follow can be repeated.
type Survivor struct {
	env      env.Env
	dirs     []*directory
	metadata *directory
}

// OpenSurvivor locks the directories of a node. It has the errors of Start, and ErrNoMetadata for an unused directory.
func OpenSurvivor(e env.Env, settings *config.Broker) (*Survivor, error) {
	s := &Survivor{env: e}
	if err := s.open(settings); err != nil {
		return nil, errors.Join(err, s.Close())
	}
	return s, nil
}

func (s *Survivor) open(settings *config.Broker) (err error) {
	paths, at := directoryPaths(settings.LogDirs, settings.MetadataLogDir)
	for _, path := range paths {
		d := &directory{path: path}
		s.dirs = append(s.dirs, d)
		d.fs, err = s.env.LookFS(path)
		if err == nil {
			err = d.look()
		}
		if errors.Is(err, fs.ErrNotExist) || err == nil && d.meta.ClusterID == "" {
			return fmt.Errorf("%w: no node has used directory %q", ErrNoMetadata, path)
		}
		if err == nil {
			err = d.take(s.env)
		}
		if err != nil {
			return fmt.Errorf("directory %q: %w", path, err)
		}
		first := s.dirs[0]
		if slices.ContainsFunc(first.siblings, func(o storage.Sibling) bool { return o.ID == d.meta.DirectoryID }) {
			d.meta.ClusterID = first.meta.ClusterID // they differ after an interrupted recovery
		}
	}
	if _, err = identify(s.dirs, settings.NodeID); err == nil {
		s.metadata, err = findMetadata(s.dirs, s.dirs[at])
	}
	return err
}

// Close releases the directories.
func (s *Survivor) Close() error { return closeDirectories(s.dirs) }

// ClusterID is the cluster that the directories belong to.
func (s *Survivor) ClusterID() string { return s.metadata.meta.ClusterID }

// Metadata reads the node's metadata log. The error has ErrNoMetadata.
func (s *Survivor) Metadata() (*cluster.Salvaged, error) {
	found, err := cluster.Salvage(s.metadata.fs)
	if err != nil {
		return nil, fmt.Errorf("%w in %q: %w", ErrNoMetadata, s.metadata.path, err)
	}
	return found, nil
}

// Rebuild makes the node the only voter of a new cluster, with the result of Metadata.
func (s *Survivor) Rebuild(found *cluster.Salvaged) error {
	img, err := controller.Rebuild(found.Image, recoveredID(NewID(s.env.Rand)))
	if err != nil {
		return err
	}
	state, err := controller.AppendRecords(nil, slices.Collect(img.Records))
	if err != nil {
		return err
	}
	aside, err := s.moveTo(img.ClusterID)
	if err != nil {
		return err
	}
	voter := cluster.MemberID(s.metadata.meta.DirectoryID)
	return raft.Rebuild(s.metadata.fs, cluster.MetadataDir, aside, voter, uint64(img.MetadataOffset), state)
}

// CanFollow returns why Follow would refuse a cluster id, or nil.
func (s *Survivor) CanFollow(clusterID string) error {
	if len(clusterID) < randomLetters || recoveredID(clusterID) != clusterID {
		return fmt.Errorf("%q is not the id of a recovered cluster", clusterID)
	}
	if found, err := s.Metadata(); err == nil && found.Image.ClusterID == clusterID {
		return fmt.Errorf("this node already has the metadata of cluster %s", clusterID)
	}
	return nil
}

// Follow moves the node, with its partitions, to the cluster that another survivor has rebuilt.
func (s *Survivor) Follow(clusterID string) error {
	if err := s.CanFollow(clusterID); err != nil {
		return err
	}
	aside, err := s.moveTo(clusterID)
	if err != nil {
		return err
	}
	return raft.SetAside(s.metadata.fs, cluster.MetadataDir, aside)
}

func (s *Survivor) moveTo(clusterID string) (aside string, err error) {
	for _, d := range s.dirs {
		d.meta.ClusterID = clusterID
		if err := storage.WriteMetaProperties(d.fs, d.meta); err != nil {
			return "", err
		}
	}
	return s.metadata.renew(s.env, s.dirs)
}

// randomLetters is the length of the random part of a recovered cluster's id.
const randomLetters = 16

// recoveredID replaces the end of an id by a checksum of the rest, so that a mistyped id is refused.
func recoveredID(id string) string {
	sum := sha256.Sum256([]byte(id[:randomLetters]))
	return id[:randomLetters] + base64.RawURLEncoding.EncodeToString(sum[:4])
}
