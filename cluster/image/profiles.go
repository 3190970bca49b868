package image

import (
	"github.com/troupe-broker/troupe/actors/protocol"
)

const (
	profilePrefix = notesPrefix + "settings-"
	// ReservedIDsResource has the node IDs that were given to nodes which have not registered yet. Each value
	// identifies the request.
	ReservedIDsResource = notesPrefix + "reserved-node-ids"
	// DeletedUsersResource has the names of deleted SCRAM users that ACLs still applied to.
	DeletedUsersResource = notesPrefix + "deleted-users"
)

// ProfileResource names the notes with a node's config.Profile. A node of an earlier release has none.
func ProfileResource(id protocol.NodeID) string { return profilePrefix + BrokerResource(id) }
