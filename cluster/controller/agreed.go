package controller

import (
	"slices"
	"strings"

	"github.com/troupe-broker/troupe/actors/mutation"
	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/cluster/config"
	"github.com/troupe-broker/troupe/cluster/image"
)

// Some static settings must be the same on all nodes (config.Agreed). The metadata holds the cluster's values, which
// every node uses in place of its own, and the differing values that nodes registered with. A value becomes the
// cluster's when all registered nodes have it.

// Static returns a node's static settings with the cluster's values, or the safest ones, in place of those that differ.
func Static(img *image.Image, static []protocol.ConfigEntry) []protocol.ConfigEntry {
	members, _ := profiles(img, protocol.NoNode)
	if mutation.Is(mutation.OwnRetention) {
		members = nil
	}
	static = config.Safest(withEarlierDefaults(img, static), members)
	if held := differing(img.AgreedConfig(), config.Agreed(static)); len(held) > 0 {
		return config.Sort(slices.Concat(static, held))
	}
	return static
}

// differing returns the entries for which others has another value.
func differing(entries, others []protocol.ConfigEntry) (out []protocol.ConfigEntry) {
	for _, e := range entries {
		if other, ok := config.Find(others, e.Key); ok && !sameValue(e.Value, other) {
			out = append(out, e)
		}
	}
	return out
}

func sameValue(a, b string) bool {
	return strings.EqualFold(strings.TrimSpace(a), strings.TrimSpace(b))
}

// replaceConfig returns the records that change a broker resource from has to will.
func replaceConfig(name string, has, will []protocol.ConfigEntry) []image.Record {
	return difference(protocol.AlterResource{Type: protocol.ResourceBroker, Name: name}, has, will)
}

// withAgreed appends to records what follows when a node has the values own; nil for a node that is removed.
func withAgreed(
	img *image.Image, now Now, records []image.Record, node protocol.NodeID, own []protocol.ConfigEntry,
) []image.Record {
	next, _ := img.Apply(img.MetadataOffset+1, records)
	agreed := next.AgreedConfig()
	if len(agreed) == 0 {
		if len(next.Nodes()) < 2 || len(own) == 0 {
			return records
		}
		agreed = config.Agreed(now.Static) // the controller was alone, or its earlier release refused other values
		records = append(records, replaceConfig(image.AgreedResource, nil, agreed)...)
	}
	proposed := differing(own, agreed)
	records = append(records, replaceConfig(image.ProposedResource(node), next.ProposedConfig(node), proposed)...)
	next, _ = img.Apply(img.MetadataOffset+1, records)
	if adopted := adopt(next, now.Self); len(adopted) > 0 {
		return withSettled(img, now, append(records, adopted...)) // see elective
	}
	return records
}

// adopt returns the records that make the values which all nodes propose the cluster's.
func adopt(img *image.Image, self protocol.NodeID) (out []image.Record) {
	for _, e := range img.ProposedConfig(self) {
		if slices.ContainsFunc(img.Nodes(), func(n *image.Node) bool {
			value, _ := config.Find(img.ProposedConfig(n.ID), e.Key)
			return !sameValue(value, e.Value)
		}) {
			continue
		}
		entry := []protocol.ConfigEntry{e}
		out = append(out, replaceConfig(image.AgreedResource, nil, entry)...)
		for _, n := range img.Nodes() {
			out = append(out, replaceConfig(image.ProposedResource(n.ID), entry, nil)...)
		}
	}
	return out
}
