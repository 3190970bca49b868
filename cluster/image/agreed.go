package image

import "github.com/troupe-broker/troupe/actors/protocol"

// AgreedResource names the broker resource that holds the cluster's values of the static settings that must be the
// same on all nodes. No request can name it.
const AgreedResource = "agreed"

// ProposedResource names the broker resource that holds those values of a node which differ from the cluster's.
func ProposedResource(id protocol.NodeID) string { return "proposed-" + BrokerResource(id) }

// AgreedConfig returns the entries of AgreedResource, sorted by key; none if the cluster has always had one node.
func (m *Image) AgreedConfig() []protocol.ConfigEntry {
	entries, _ := treesOf(m).brokers.Get(AgreedResource)
	return entries
}

// ProposedConfig returns the entries of a node's ProposedResource, sorted by key.
func (m *Image) ProposedConfig(id protocol.NodeID) []protocol.ConfigEntry {
	entries, _ := treesOf(m).brokers.Get(ProposedResource(id))
	return entries
}
