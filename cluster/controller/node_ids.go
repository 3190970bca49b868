package controller

import (
	"fmt"
	"slices"
	"strconv"

	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/cluster/config"
	"github.com/troupe-broker/troupe/cluster/image"
)

// hasItsData reports whether a node starts with the directories that its ID was registered with.
func hasItsData(before *image.Node, r *protocol.Registration) bool {
	return before.Member == 0 || before.Member == r.Member || slices.Contains(r.Former, before.Member)
}

// checkNodeID keeps an ID for the data that registered it, also while that node is down. Only a node at the same
// address can be that node with a new disk. After 'troupe cluster recover' the address is not known.
func checkNodeID(img *image.Image, r *protocol.Registration) protocol.Fault {
	before, registered := img.Node(r.Node)
	if !registered || hasItsData(before, r) || before.Peer == r.Peer || before.Peer == "" {
		return protocol.Fault{}
	}
	return fault(protocol.InvalidRequest, fmt.Sprintf("node.id %d belongs to the node at %s, which has other "+
		"data: a new node needs new log directories and no node.id; to take that node's place, stop it and run "+
		"'troupe cluster remove-node %d'", r.Node, before.Peer, r.Node))
}

// reserveNodeID gives a node without node.id the lowest free one. A repeated request gets the same.
func (d *decider) reserveNodeID(c *protocol.ReserveNodeID) *protocol.BrokerRegistered {
	out := &protocol.BrokerRegistered{Answer: protocol.Answer{ID: c.ID}, Controller: d.now.Self}
	reserved, removed := d.img.Notes(image.ReservedIDsResource), removedNodes(d.img)
	if i := slices.IndexFunc(reserved, func(e protocol.ConfigEntry) bool { return e.Value == c.Request }); i >= 0 {
		id, _ := strconv.ParseInt(reserved[i].Key, 10, 32) // written below
		out.Node = protocol.NodeID(id)
		return out
	}
	for out.Node = 1; ; out.Node++ {
		_, registered := d.img.Node(out.Node)
		_, promised := config.Find(reserved, image.BrokerResource(out.Node))
		if !registered && !promised && !slices.Contains(removed, out.Node) {
			break
		}
	}
	d.add(replaceConfig(image.ReservedIDsResource, nil,
		[]protocol.ConfigEntry{{Key: image.BrokerResource(out.Node), Value: c.Request}})...)
	return out
}

// removeNote returns the record that removes a note, if there is one.
func removeNote(img *image.Image, resource, key string) []image.Record {
	if _, noted := config.Find(img.Notes(resource), key); !noted {
		return nil
	}
	return replaceConfig(resource, []protocol.ConfigEntry{{Key: key}}, nil)
}
