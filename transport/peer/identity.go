package peer

import (
	"encoding/hex"
	"fmt"
	"strconv"
	"strings"

	"github.com/troupe-broker/troupe/actors"
	"github.com/troupe-broker/troupe/actors/protocol"
)

// Identity says who a node is.
type Identity struct {
	Cluster string // cluster.id; empty for a node that has none yet and wants to join one
	Node    protocol.NodeID
	// Directory is the directory.id of the directory with the metadata log: what tells two nodes apart that were given the same node.id.
	Directory string
	// Incarnation was chosen by the process at its start.
	Incarnation [16]byte
	// Reached is where others reach the node, host:port; empty: nowhere.
	Reached string
	// Features are what this release knows and older ones may not. The links only pass them on.
	Features []string
	// Client says that this is no node but an application: it has no node.id (NoNode), can be reached by nobody, and reaches nobody but
	// protocol.ClientsRouter. Directory is what tells it from other clients.
	Client bool
}

// Address is the node in PIDs (actors.Config.Address): node.id and incarnation, so that a PID of an earlier life of a node reaches nobody.
func (id *Identity) Address() string {
	return strconv.Itoa(int(id.Node)) + "." + hex.EncodeToString(id.Incarnation[:])
}

// Router is the PID of an actor of the node, by the name under which others may address it.
func (id *Identity) Router(name string) actors.PID { return actors.NewPID(id.Address(), name) }

// nodeOf reads the node out of an address.
func nodeOf(address string) (protocol.NodeID, bool) {
	node, _, ok := strings.Cut(address, ".")
	n, err := strconv.ParseInt(node, 10, 32)
	return protocol.NodeID(n), ok && err == nil
}

// same reports whether two connections are of one node, or of one client, as far as it says itself.
func (id *Identity) same(other *Identity) bool {
	return id.Node == other.Node && id.Client == other.Client && (!id.Client || id.Directory == other.Directory)
}

// meet decides whether a node that has proved to know the secret may have a link to this one. The error is for both of them.
func (id *Identity) meet(other *Identity) error {
	switch {
	case other.Incarnation == id.Incarnation:
		return &EndError{EndedSelf, "a node connected to itself: remove its own address from the list of other nodes"}
	case id.Cluster != "" && other.Cluster != "" && other.Cluster != id.Cluster &&
		!id.restoresWith(other) && !other.restoresWith(id):
		return &EndError{EndedCluster, fmt.Sprintf("one node belongs to cluster %s, the other to cluster %s: clusters cannot be merged; "+
			"check the address, or start the node that should move with an empty log.dirs", id.Cluster, other.Cluster)}
	case other.Node == id.Node && other.Directory == id.Directory:
		return &EndError{EndedDuplicate, fmt.Sprintf("two nodes run with copies of one directory (directory.id %s, node.id %d): "+
			"stop one of them and start it with an empty log.dirs and a unique node.id", id.Directory, id.Node)}
	case other.Node == id.Node:
		return &EndError{EndedDuplicate, fmt.Sprintf("two nodes have node.id %d: give each a unique node.id", id.Node)}
	}
	return nil
}
