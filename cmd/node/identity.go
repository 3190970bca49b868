package node

import (
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"strings"

	"github.com/troupe-broker/troupe/actors/env"
	"github.com/troupe-broker/troupe/cluster"
	"github.com/troupe-broker/troupe/cluster/config"
	"github.com/troupe-broker/troupe/cluster/raft"
	"github.com/troupe-broker/troupe/partition/storage"
)

var (
	// ErrIdentity is in the error of a used directory whose meta.properties is missing or corrupt.
	ErrIdentity = errors.New("cannot identify the directory")
	// ErrDirectoryList is in the error of a directory whose directories-checkpoint is corrupt.
	ErrDirectoryList = errors.New("cannot tell whether all directories are mounted")
)

const (
	// formerName is the file with the earlier values of directory.id, one a line. Losing it is safe: the controller
	// then takes the node's replicas for lost.
	formerName = "former-ids-checkpoint"
	// formerMax bounds that list; the oldest id is dropped.
	formerMax = 32
)

// look reads the identity of the directory, and changes nothing.
func (d *directory) look() (err error) {
	d.meta, err = storage.Whose(d.fs)
	if err != nil || d.meta.ClusterID == "" {
		return d.unidentified(err)
	}
	d.siblings, err = storage.ReadSiblings(d.fs)
	if errors.Is(err, storage.ErrCorrupt) {
		return fmt.Errorf("%w: %w", ErrDirectoryList, err)
	} else if err != nil {
		return err
	}
	text, err := storage.ReadFile(d.fs, formerName)
	d.former = strings.Fields(string(text))
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	return err
}

// unidentified adds ErrIdentity to the result of storage.Whose if a node has used the directory.
func (d *directory) unidentified(whose error) error {
	if errors.Is(whose, storage.ErrCorrupt) {
		return fmt.Errorf("%w: %w", ErrIdentity, whose)
	}
	if _, err := d.fs.Stat(storage.AdoptionName); err == nil && whose != nil {
		return whose // an interrupted adoption has no identity yet
	}
	_, err := d.fs.Stat(storage.SiblingsName)
	if err != nil { // a running node writes this one again after its directory was emptied
		_, err = d.fs.Stat(storage.PositionsName)
	}
	used := err == nil
	if !used && whose == nil {
		has, err := raft.List(d.fs, cluster.MetadataDir)
		if err != nil {
			return err
		}
		used = has != raft.Contents{}
	}
	if _, err := storage.ReadMetaProperties(d.fs); used && errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf("%w: meta.properties is missing, so %w", ErrIdentity, ErrNotOurs)
	}
	return whose
}

// renew gives the directory of the metadata log a new directory.id, and so the node a new member id in the quorum. It
// returns the subdirectory for the old log. After a crash, the other directories still know this one by a former id.
func (d *directory) renew(e env.Env, all []*directory) (aside string, err error) {
	d.former = append(d.former[max(0, len(d.former)+1-formerMax):], d.meta.DirectoryID)
	if err := storage.ReplaceFile(d.fs, ".", formerName, []byte(strings.Join(d.former, "\n")+"\n")); err != nil {
		return "", err
	}
	d.meta.DirectoryID, d.meta.Joined = NewID(e.Rand), true
	if err := storage.WriteMetaProperties(d.fs, d.meta); err != nil {
		return "", err
	}
	return "before-" + d.meta.DirectoryID, mark(e, all, identity{d.meta.ClusterID, d.meta.NodeID}, true)
}

// formerMembers returns the member ids that the node had with the same partition data.
func (d *directory) formerMembers() (members []uint64) {
	for _, id := range d.former {
		members = append(members, cluster.MemberID(id))
	}
	return members
}

// checkAdopted guards the starts of a node of an adopted cluster until it has served clients.
func (n *Node) checkAdopted() error {
	for _, d := range n.dirs {
		origin, err := storage.ReadOrigin(d.fs)
		if errors.Is(err, fs.ErrNotExist) {
			continue
		}
		if n.settings.Peer.Listener == "" {
			return fmt.Errorf("directory %q was adopted as one of several nodes, but peer.listeners is not set: "+
				"use the start command that troupe adopt printed", d.path)
		}
		if err == nil {
			err = n.checkOrigin(origin)
		}
		if err != nil {
			return fmt.Errorf("directory %q: %w; to start anyway, delete its %s", d.path, err, storage.OriginName)
		}
		n.adopted = d
	}
	return nil
}

// checkOrigin fails if Kafka has run since the adoption. Its directory may have been deleted.
func (n *Node) checkOrigin(origin storage.Origin) error {
	var end string
	files, err := n.env.LookFS(origin.Path)
	if err == nil {
		defer func() { _ = files.Close() }()
		end, err = storage.KafkaMetadataEnd(files)
	}
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return nil
	case err != nil:
		return fmt.Errorf("cannot check whether Kafka has run since the adoption: %w", err)
	case end != origin.End:
		return fmt.Errorf("since the adoption Kafka has run in %s, and its new records would be lost: "+
			"if no node has served clients, remove the new directories on every node and adopt again", origin.Path)
	}
	return nil
}

// forgetOrigin ends those checks. Blocks.
func (n *Node) forgetOrigin() {
	if err := n.adopted.each([]string{storage.OriginName}, n.adopted.fs.Remove); err != nil {
		n.log.Warn("cannot remove "+storage.OriginName, "error", err)
	}
}

// storedIdentity returns the meta.properties of a directory that belongs to a cluster; no ClusterID if none does.
func storedIdentity(e env.Env, b *config.Broker) (storage.MetaProperties, error) {
	for _, path := range append(slices.Clone(b.LogDirs), b.MetadataLogDir) {
		files, err := e.LookFS(path)
		if errors.Is(err, fs.ErrNotExist) {
			continue
		}
		d := directory{fs: files}
		if err == nil {
			err = errors.Join(d.look(), files.Close())
		}
		if err != nil {
			return d.meta, fmt.Errorf("directory %q: %w", path, err)
		}
		if d.meta.ClusterID != "" {
			return d.meta, nil
		}
	}
	return storage.MetaProperties{}, nil
}

// WithStoredID returns the settings with the node.id of their directories, unless they name one.
func WithStoredID(e env.Env, b *config.Broker) (*config.Broker, error) {
	if b.NamesID() {
		return b, nil
	}
	stored, err := storedIdentity(e, b)
	if err != nil || stored.ClusterID == "" {
		return b, err
	}
	return b.WithID(stored.NodeID), nil
}
