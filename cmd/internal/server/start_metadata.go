package server

import (
	"errors"
	"fmt"

	"github.com/troupe-broker/troupe/cluster"
	"github.com/troupe-broker/troupe/cluster/config"
	"github.com/troupe-broker/troupe/cmd/node"
	"github.com/troupe-broker/troupe/partition/storage"
	"github.com/troupe-broker/troupe/transport/admin/problem"
)

// metadataFailure explains the loss of a node's metadata or identity, with a fix that keeps its partitions. It returns
// nil for other errors.
func metadataFailure(err error, settings *config.Broker) error {
	p := &problem.Error{Why: err.Error(), Cause: err}
	switch {
	case errors.Is(err, cluster.ErrOldLevel):
		p.What = "this cluster cannot be upgraded one node at a time yet"
		p.Next = "start this node with its previous release, and run 'troupe cluster upgrade' once all nodes run " +
			"0.5.0; or stop all nodes, and then start them all with this release"
	case errors.Is(err, node.ErrRejoin):
		p.What, p.Next = "this node's metadata log is stale or corrupt", "start the node again; it keeps its partitions"
	case errors.Is(err, node.ErrNoMetadata):
		p.What = "this node's metadata log is missing or corrupt"
		p.Next = "in a cluster, start with --join HOST:PORT of another node; on a single node, restore " +
			cluster.MetadataDir + " from a backup, or see what is left with troupe cluster recover --dry-run"
	case errors.Is(err, node.ErrIdentity), errors.Is(err, cluster.ErrClusterID):
		p.What = "meta.properties is missing or corrupt"
		p.Next = fmt.Sprintf("restore it, or write it with the lines version=1, troupe.format=%d, node.id=%d, "+
			"cluster.id=ID (from troupe cluster info, or this node's log) and directory.id=ID (from %s beside it); "+
			"if the whole directory was deleted, move away what is left and start as with a new disk",
			storage.DirectoryFormat, settings.NodeID, storage.SiblingsName)
	case errors.Is(err, node.ErrDirectoryList):
		p.What = storage.SiblingsName + " is corrupt"
		p.Next = "check that all log directories are mounted, then delete that " + storage.SiblingsName
	default:
		return nil
	}
	return p
}
