package tiering

import "github.com/troupe-broker/troupe/actors/protocol"

// Sync lets a node make sure that its metadata is current. The zero value is that of a node that cannot lag.
type Sync struct {
	// Request asks for all changes that the cluster has committed so far. It returns a number above 0.
	Request func() uint64
	// Done is the latest request whose changes are in the metadata that comes with this value.
	Done uint64
}

// LagCheck tells another history of the cluster from changes that have not reached this node yet. No timeout can: a
// node on a lossy link hears the controller, and is many seconds behind it.
type LagCheck struct {
	position protocol.MetadataPosition // from the store, and read before the request
	request  uint64                    // 0 before the first
}

// Foreign takes a position from the store that the metadata lacks. It reports whether lag is ruled out as the cause.
func (l *LagCheck) Foreign(p Position, includes func(protocol.MetadataPosition) bool, sync Sync) bool {
	if sync.Request == nil {
		return true
	}
	if l.request == 0 || includes(l.position) {
		l.position = protocol.MetadataPosition(p)
		l.request = sync.Request()
	}
	return sync.Done >= l.request
}

// MayBeAhead reports whether metadata at the position own can still reach a position that it lacks.
func MayBeAhead(p Position, own protocol.MetadataPosition) bool {
	return p.Term > own.Term || p.ID == own.ID
}
