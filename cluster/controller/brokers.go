package controller

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/troupe-broker/troupe/actors/configrules"
	"github.com/troupe-broker/troupe/actors/mutation"
	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/cluster/image"
)

// Lead is the records by which the broker that became the controller begins: all in one entry. The first of a cluster founds it.
// It registers itself, unless this very incarnation is registered. It serves as soon as it has opened its logs, so it is
// not fenced meanwhile.
//
// The image must be complete: everything committed before is folded in.
func Lead(img *image.Image, now Now, clusterID string, self *protocol.Registration) []image.Record {
	var out []image.Record
	if img.ClusterID == "" {
		out = append(out, &image.ClusterFounded{ClusterID: clusterID, Level: image.SupportedLevel(false)})
		out = append(out, beginBootstrap(&now)...)
		out = append(out, initial(img, image.SupportedLevel(false))...)
	}
	before, ok := img.Node(self.Node)
	switch {
	case !ok || before.Incarnation != self.Incarnation:
		out = append(append(out, register(img, &now, self, false)...), joins(img, &now, self)...)
		out = withAgreed(img, now, out, self.Node, self.Agreed)
	case before.Fenced:
		out = append(out, &image.BrokerChanged{Node: self.Node, Epoch: before.Epoch})
		fallthrough
	default:
		out = append(out, noteProfile(img, self.Node, self.Profile)...)
	}
	return withSettled(img, now, out)
}

// register is the records by which a broker becomes part of the cluster: all in one entry, whose offset becomes the broker's epoch.
func register(img *image.Image, now *Now, r *protocol.Registration, fenced bool) []image.Record {
	out := append(detectRollback(img, now, r), &image.BrokerRegistered{
		Node: r.Node, Incarnation: r.Incarnation, Rack: r.Rack, Fenced: fenced, Listeners: r.Listeners, Member: r.Member, Peer: r.Peer,
		Build: r.Build, Level: r.Level,
	})
	out = append(out, noteSecretTopics(img, r)...)
	out = append(out, noteStores(img, r)...)
	out = append(out, noteProfile(img, r.Node, r.Profile)...)
	out = append(out, removeNote(img, image.ReservedIDsResource, image.BrokerResource(r.Node))...)
	before, ok := img.Node(r.Node)
	next, _ := img.Apply(img.MetadataOffset+1, out)
	proven := ok && r.ShutDownBy != [16]byte{} && r.ShutDownBy == before.Incarnation
	// The directory of a removed broker is forgotten, but its partitions may still wait for it.
	elsewhere := ok && before.Member != 0 && before.Member != r.Member || !ok && r.Empty
	back := &returned{newElectorate(next, now), r, elsewhere, proven,
		ok && slices.Contains(r.Former, before.Member)}
	for t := range next.EachTopic {
		for i, p := range t.EachPartition {
			if slices.Contains(p.ISR, r.Node) || slices.Contains(p.ELR(), r.Node) {
				if change := back.to(t, i, p); change != nil {
					out = append(out, change)
				}
			} else if !proven && witness(p.UncleanElection()) == r.Node {
				b := back.open(t, i, p)
				b.dismissWitness(r.Node)
				out = append(out, b.close())
			}
		}
	}
	return out
}

// returned is a broker whose process started anew.
type returned struct {
	*electorate
	broker    *protocol.Registration
	elsewhere bool // it has another directory: its logs would begin anew, empty, and nobody would be told
	proven    bool // its logs are as its last incarnation left them in a clean shutdown
	rejoined  bool // it is elsewhere only because its metadata log was replaced
}

// to is what its return changes about a partition that it was in sync with.
//
// What it lost is what a power failure takes back under durability=os. Under durability=disk it still has all that it ever counted for, but what it had
// appended beyond that may be gone, and was read in the old epoch if it led: what is appended now must not be taken for the same (KIP-101). That does not
// rest on what the broker believes about its logs.
//
// It is fenced until it is ready, so others who are in sync go on without it.
func (b *returned) to(t *image.Topic, number int32, p *image.Partition) image.Record {
	v, node := b.open(t, number, p), b.broker.Node
	// The log of a rejoined broker may be stale too. It counts if it can be compared, or if there is no other.
	gone := b.elsewhere && (!b.rejoined || b.logs == nil && len(p.Replicas) > 1)
	if gone || !b.broker.Clean && v.settings.Durability == protocol.DurabilityOS && !mutation.Is(mutation.LostTailStays) {
		v.lose(node, gone)
	}
	if !b.proven {
		v.suspect(node)
		v.dismissWitness(node)
	}
	v.elect()
	if v.Leader == node && !mutation.Is(mutation.EpochOutlivesLeader) {
		v.LeaderEpoch = p.LeaderEpoch + 1
		if !b.proven && len(p.Replicas) == 1 { // with more replicas, install does this
			v.RestartEpoch = v.LeaderEpoch
		}
	}
	return v.close()
}

// registerBroker takes a broker in, fenced until it says that it is ready. Registering an incarnation twice changes nothing: its epoch must stay
// (KAFKA-16952). A node that checkNodeID lets come back with an empty directory has lost its data: what it led is offline.
func (d *decider) registerBroker(c *protocol.RegisterBroker) *protocol.BrokerRegistered {
	out := &protocol.BrokerRegistered{Answer: protocol.Answer{ID: c.ID}, Controller: d.now.Self}
	if f := d.stranger(c); f.Failed() {
		out.Fault = f
		return out
	}
	out.RolledBack = rolledBack(d.img, &c.Broker)
	out.Forked = out.RolledBack && !d.img.Includes(c.Applied)
	if before, ok := d.img.Node(c.Broker.Node); !ok || before.Incarnation != c.Broker.Incarnation {
		d.add(register(d.img, &d.now, &c.Broker, true)...)
		d.add(joins(d.img, &d.now, &c.Broker)...)
		d.records = withAgreed(d.img, d.now, d.records, c.Broker.Node, c.Broker.Agreed)
	} else { // the controller of an earlier release may have registered it
		d.add(noteProfile(d.img, c.Broker.Node, c.Broker.Profile)...)
	}
	return out
}

// stranger is why a broker may not be part of the cluster.
func (d *decider) stranger(c *protocol.RegisterBroker) protocol.Fault {
	r := &c.Broker
	if c.Cluster != d.img.ClusterID {
		return fault(protocol.InconsistentClusterID, fmt.Sprintf("the broker belongs to cluster %s, this is cluster %s", c.Cluster, d.img.ClusterID))
	}
	if f := d.checkAdopted(r); f.Failed() {
		return f
	}
	if reason := d.img.TooOld(r.Level); reason != "" {
		return fault(protocol.UnsupportedVersion, reason)
	}
	if before, ok := d.img.Node(r.Node); ok && before.Incarnation != r.Incarnation && d.now.alive(r.Node) {
		return fault(protocol.DuplicateBrokerRegistration, fmt.Sprintf("another broker with node.id %d is running: give each a unique node.id", r.Node))
	}
	for _, n := range d.img.Nodes() {
		if n.Member == r.Member && n.ID != r.Node {
			return fault(protocol.DuplicateBrokerRegistration, fmt.Sprintf("the metadata log directory belongs to node %d: a directory cannot be copied to another node", n.ID))
		}
	}
	return cmp.Or(checkNodeID(d.img, r), CheckSettings(d.img, r))
}

// unregisterBroker forgets a broker. One that is alive would register again at once. Source: ClusterControlManager.unregisterBroker.
func (d *decider) unregisterBroker(c *protocol.UnregisterBroker) *protocol.BrokerUnregistered {
	out := &protocol.BrokerUnregistered{Answer: protocol.Answer{ID: c.ID}}
	n, ok := d.img.Node(c.Node)
	switch {
	case !ok:
		out.Fault = fault(protocol.BrokerIDNotRegistered, fmt.Sprintf("Broker ID %d is not currently registered", c.Node))
	case c.Node == d.now.Self || !n.Fenced:
		out.Fault = fault(protocol.InvalidRequest, fmt.Sprintf("broker %d is running: stop it first", c.Node))
	default:
		d.add(&image.BrokerUnregistered{Node: n.ID, Epoch: n.Epoch})
		for _, e := range d.img.BrokerConfig(n.ID) { // whoever joins under its id is another one
			if configrules.Broker(e.Key).Owner == configrules.OwnerBroker {
				d.add(&image.ConfigChanged{Resource: protocol.ResourceBroker, Name: image.BrokerResource(n.ID), Key: e.Key, Null: true})
			}
		}
		d.add(noteProfile(d.img, n.ID, nil)...)
		d.records = withAgreed(d.img, d.now, d.records, n.ID, nil)
	}
	return out
}
