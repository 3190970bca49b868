package controller

import (
	"fmt"
	"slices"
	"strings"

	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/cluster/config"
	"github.com/troupe-broker/troupe/cluster/image"
)

// The metadata holds each node's static values of the settings that belong to the cluster. A new node must have values
// that a member has. Members may differ, since that is how a rolling restart changes a setting.

// profiles returns those of the registered nodes that have one, except that of one node.
func profiles(img *image.Image, except protocol.NodeID) (all []config.Profile, nodes []protocol.NodeID) {
	for _, n := range img.Nodes() {
		if p := img.Notes(image.ProfileResource(n.ID)); len(p) > 0 && n.ID != except {
			all = append(all, p)
			nodes = append(nodes, n.ID)
		}
	}
	return all, nodes
}

// profilesInForce returns the profiles of all nodes with their dynamic settings; nil if no node has a shared one of
// its own, since those of the cluster make no nodes differ.
func profilesInForce(img *image.Image) []config.Profile {
	overrides := func(n *image.Node) bool { return slices.ContainsFunc(img.BrokerConfig(n.ID), config.IsShared) }
	if !slices.ContainsFunc(img.Nodes(), overrides) {
		return nil
	}
	all, nodes := profiles(img, protocol.NoNode)
	for i, p := range all {
		all[i] = p.Under(img.DefaultBrokerConfig(), img.BrokerConfig(nodes[i]))
	}
	return all
}

func noteProfile(img *image.Image, node protocol.NodeID, p config.Profile) []image.Record {
	resource := image.ProfileResource(node)
	return replaceConfig(resource, img.Notes(resource), p)
}

// CheckSettings is why the settings of a starting node keep it out of the cluster; no fault if they do not.
func CheckSettings(img *image.Image, r *protocol.Registration) protocol.Fault {
	before, registered := img.Node(r.Node)
	others, _ := profiles(img, r.Node)
	own := config.Profile(r.Profile)
	switch {
	case len(own) == 0 || registered && before.Incarnation == r.Incarnation:
		return protocol.Fault{}
	case registered && hasItsData(before, r):
		return checkRestarted(img, own, img.Notes(image.ProfileResource(r.Node)), others)
	case len(others) == 0:
		return protocol.Fault{}
	}
	var conflicts []string
	for _, key := range config.Differences(img.DefaultBrokerConfig(), append(others, own)...) {
		if !slices.ContainsFunc(others, func(p config.Profile) bool { return p.Value(key) == own.Value(key) }) {
			conflict := fmt.Sprintf("%s is %q here and %q in the cluster", key, own.Value(key), others[0].Value(key))
			conflicts = append(conflicts, conflict)
		}
	}
	if len(conflicts) == 0 {
		return protocol.Fault{}
	}
	return fault(protocol.InvalidConfig, strings.Join(conflicts, "; ")+
		": a new node needs the cluster's values; to change them, restart the members with the new ones first")
}

// checkRestarted refuses a member that has lost a line of its settings, if that would let more clients in or delete
// data. A line that the other members have given up may go.
func checkRestarted(img *image.Image, own, earlier config.Profile, others []config.Profile) protocol.Fault {
	unguarded := slices.DeleteFunc(own.Unguarded(earlier), func(e protocol.ConfigEntry) bool {
		has := func(p config.Profile) bool { return p.Value(e.Key) == e.Value }
		return len(others) > 0 && !slices.ContainsFunc(others, has)
	})
	var lost, explicit []string
	for _, e := range slices.Concat(unguarded, own.Unkept(earlier, img.DefaultBrokerConfig(), others)) {
		lost = append(lost, fmt.Sprintf("%s was %q and is now missing", e.Key, e.Value))
		explicit = append(explicit, e.Key+"="+own.Value(e.Key))
	}
	if len(lost) == 0 {
		return protocol.Fault{}
	}
	return fault(protocol.InvalidConfig, strings.Join(lost, "; ")+
		": add the setting again; if the change is intended, set "+strings.Join(explicit, " and "))
}

// DifferingSettings describes each shared setting in which the registered nodes differ.
func DifferingSettings(img *image.Image) (descriptions []string) {
	static, nodes := profiles(img, protocol.NoNode)
	inForce := profilesInForce(img)
	overridden := config.Differences(nil, inForce...)
	keys := slices.Concat(overridden, config.Differences(img.DefaultBrokerConfig(), static...))
	slices.Sort(keys)
	for _, key := range slices.Compact(keys) {
		all := static
		if slices.Contains(overridden, key) {
			all = inForce
		}
		var values, parts []string
		having := map[string][]string{}
		for i, p := range all {
			value := p.Value(key)
			if having[value] == nil {
				values = append(values, value)
			}
			having[value] = append(having[value], image.BrokerResource(nodes[i]))
		}
		for _, value := range values {
			parts = append(parts, fmt.Sprintf("%q on node %s", value, strings.Join(having[value], ", ")))
		}
		descriptions = append(descriptions, key+" is "+strings.Join(parts, " and "))
	}
	return descriptions
}
