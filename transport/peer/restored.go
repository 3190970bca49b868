package peer

import (
	"crypto/sha256"
	"encoding/base64"
	"fmt"
	"strings"

	"github.com/troupe-broker/troupe/actors/protocol"
)

// A restored cluster often has the settings of its original, whose nodes must never link with it. Every release refuses
// a node with another cluster ID, so a restoring node presents a provisional one until it has found its cluster:
//
//	provisional ID = kind, source, "?"
//	cluster ID     = kind, source, 13 random characters
//
// The source is a hash of what is restored. The ID has both because a restarted node greets others before it has
// loaded its metadata.
const (
	restoredKind, branchKind = "_rs_", "_br_"
	provisionalMark          = "?"
	// These are positions in the ID.
	kindEnd, sourceEnd, restoredIDEnd = 4, 9, 22
)

// RestoringID returns Identity.Cluster for a node that has yet to find or bootstrap the cluster of a restore.
func RestoringID(r *protocol.Restore) string {
	kind := restoredKind
	if r.Branch {
		kind = branchKind
	}
	sum := sha256.Sum256(fmt.Append(nil, r.Series, r.Selection, r.NoCopy))
	source := base64.RawURLEncoding.EncodeToString(sum[:])
	return kind + source[:sourceEnd-kindEnd] + provisionalMark
}

// RestoredID returns the ID for the new cluster of a restore. random is an ID of 22 characters.
func RestoredID(r *protocol.Restore, random string) string {
	return RestoringID(r)[:sourceEnd] + random[sourceEnd:]
}

// HasCluster reports whether the node belongs to a cluster.
func (id *Identity) HasCluster() bool { return id.Cluster != "" && !id.restoring() }

func (id *Identity) restoring() bool {
	return len(id.Cluster) == sourceEnd+1 && strings.HasSuffix(id.Cluster, provisionalMark)
}

// ofRestore reports whether the node is restoring, or belongs to a restored cluster.
func (id *Identity) ofRestore() bool {
	marked := strings.HasPrefix(id.Cluster, restoredKind) || strings.HasPrefix(id.Cluster, branchKind)
	return !id.Client && (id.restoring() || marked && len(id.Cluster) == restoredIDEnd)
}

// restoresWith reports whether the node is restoring, and may join the other one. A branch never joins a cluster that
// is not one: that may be production, restored from the same backup.
func (id *Identity) restoresWith(other *Identity) bool {
	if !id.restoring() || !other.ofRestore() || id.Cluster[kindEnd:sourceEnd] != other.Cluster[kindEnd:sourceEnd] {
		return false
	}
	return other.restoring() || id.Cluster[:kindEnd] != branchKind || other.Cluster[:kindEnd] == branchKind
}

// seeksForRestore reports whether a node of a restore has dialed an address that may be one of the original's.
func (g *greeting) seeksForRestore() bool {
	return g.dialed && g.wanted == protocol.NoNode && g.self.ofRestore()
}

// checkEmptyPeer refuses a node without a cluster, which may be one of the original's with a new disk. Such a node
// joins a restored cluster only through its own peer.join, and only after the bootstrap.
func (g *greeting) checkEmptyPeer() error {
	switch {
	case g.peer.Cluster != "" || g.peer.Client:
	case g.self.restoring():
		return &EndError{EndedCluster, "one node restores a backup and the other does not: " +
			"run the same troupe restore on every node of the new cluster"}
	case g.seeksForRestore():
		return &EndError{EndedCluster, "one node has no cluster yet, and the other's was restored from a backup: " +
			"a new node joins that only through its own peer.join"}
	}
	return nil
}
