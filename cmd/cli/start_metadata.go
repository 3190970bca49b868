package cli

import (
	"errors"
	"fmt"

	"github.com/troupe-broker/troupe/cluster"
	"github.com/troupe-broker/troupe/cluster/config"
	"github.com/troupe-broker/troupe/cmd/node"
	"github.com/troupe-broker/troupe/partition/storage"
)

// metadataFailure explains the loss of a node's metadata or identity, with a fix that keeps its partitions. It returns
// nil for other errors.
func metadataFailure(err error, settings *config.Broker) error {
	p := &problem{why: err.Error(), cause: err}
	switch {
	case errors.Is(err, node.ErrRejoin):
		p.what, p.next = "this node's metadata log is stale or corrupt", "start the node again; it keeps its partitions"
	case errors.Is(err, node.ErrNoMetadata):
		p.what = "this node's metadata log is missing or damaged"
		p.next = "in a cluster, start with --join HOST:PORT of another node; on a single node, restore " +
			cluster.MetadataDir + " from a backup, or see what is left with troupe cluster recover --dry-run"
	case errors.Is(err, node.ErrIdentity), errors.Is(err, cluster.ErrClusterID):
		p.what = "meta.properties is missing or damaged"
		p.next = fmt.Sprintf("restore it, or write it with the lines version=1, troupe.format=%d, node.id=%d, "+
			"cluster.id=ID (from troupe cluster info, or this node's log) and directory.id=ID (from %s beside it)",
			storage.DirectoryFormat, settings.NodeID, storage.SiblingsName)
	case errors.Is(err, node.ErrDirectoryList):
		p.what = storage.SiblingsName + " is damaged"
		p.next = "check that all log directories are mounted, then delete that " + storage.SiblingsName
	default:
		return nil
	}
	return p
}
