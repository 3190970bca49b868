package native

import (
	"cmp"
	"net/netip"

	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/cluster/acl"
	"github.com/troupe-broker/troupe/cluster/image"
	"github.com/troupe-broker/troupe/cluster/quota"
	"github.com/troupe-broker/troupe/transport/peer"
)

// caller is the application that a message came from. nil stands for an actor of a node, which is held to nothing.
type caller struct {
	*Terms
	address  netip.Addr
	listener string
	clientID string   // empty if the client has named none
	groups   []string // of the principal, from its token
	limited  bool     // it came by a Kafka listener: see limits.go
}

// noAddress is the address of a node that lacks the client's listener. An empty one would stand for peer.listeners.
const noAddress = "-"

func newCaller(terms *Terms, m *peer.FromApplication) *caller {
	c := &caller{Terms: terms, address: m.Address, listener: Listener, clientID: m.ClientID}
	if login := m.Login; login != nil {
		c.limited = true
		own := *terms
		own.Principal = login.Principal
		own.Address = func(id protocol.NodeID) string { return cmp.Or(login.Advertised(id), noAddress) }
		c.Terms, c.listener, c.groups = &own, login.Listener, login.Groups
	}
	return c
}

// requester is the caller as logs and the controller know it.
func (c *caller) requester() protocol.Requester {
	by := protocol.Requester{Client: "an application"}
	if c != nil {
		by.Client = cmp.Or(c.clientID, by.Client)
		by.Principal = c.Principal
		if c.address.IsValid() {
			by.Address = c.address.String()
		}
	}
	return by
}

// decide decides. Applications delete no topics and ask for no epochs, so to create one is their only deed.
func (c *caller) decide(img *image.Image, want acl.Action) acl.Verdict {
	by := acl.Client{Principal: c.Principal, Address: c.address, Groups: acl.NewGroups(c.groups)}
	if want.Operation == protocol.ACLIdempotentWrite && c.Policy.MayHaveProducerID(img.ACLs(), by) {
		return acl.Verdict{Allowed: true}
	}
	if want.Operation == protocol.ACLCreate && want.Resource == protocol.ACLTopic {
		return c.Policy.DecideDeed(img.ACLs(), by, acl.CreateTopic, want.Name)
	}
	return c.Policy.Decide(img.ACLs(), by, want)
}

// limit is the quota that counts, if there is one.
func (c *caller) limit(key protocol.QuotaKey) (quota.Limit, bool) {
	if c == nil {
		return quota.Limit{}, false
	}
	return c.Image().Quotas().Of(key, c.Principal, c.clientID)
}
