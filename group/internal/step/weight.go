package step

import "github.com/troupe-broker/troupe/actors/protocol"

// What members say is weighed for group.coordinator.max.member.bytes. These are bytes that something takes although it is empty.
const (
	memberSize   = 256
	nameSize     = 16
	protocolSize = 40
)

// MemberWeight is the size of a member with these ids and names of its own, in bytes.
func MemberWeight(names ...string) int {
	bytes := memberSize
	for _, name := range names {
		bytes += len(name)
	}
	return bytes
}

// TopicsWeight is the size of a subscription, in bytes.
func TopicsWeight(topics []string) (bytes int) {
	for _, name := range topics {
		bytes += nameSize + len(name)
	}
	return bytes
}

// ProtocolsWeight is the size of what a classic member says to its protocols, in bytes.
func ProtocolsWeight(protocols []protocol.GroupProtocol) (bytes int) {
	for i := range protocols {
		bytes += protocolSize + len(protocols[i].Name) + len(protocols[i].Metadata)
	}
	return bytes
}
