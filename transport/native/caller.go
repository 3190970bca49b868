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
	address    netip.Addr
	listener   string
	clientID   string                       // empty if the client has named none
	groups     []string                     // of the principal, from its token
	principal  string                       // type:name
	advertised func(protocol.NodeID) string // see peer.Login
}

// noAddress is the address of a node that lacks the client's listener.
const noAddress = "-"

func newCaller(terms *Terms, m *peer.FromApplication) *caller {
	return &caller{
		Terms: terms, address: m.Address, listener: m.Login.Listener, clientID: m.ClientID, groups: m.Login.Groups,
		principal: m.Login.Principal, advertised: m.Login.Advertised,
	}
}

// requester is the caller as logs and the controller know it.
func (c *caller) requester() protocol.Requester {
	by := protocol.Requester{Client: "an application"}
	if c != nil {
		by.Client = cmp.Or(c.clientID, by.Client)
		by.Principal = c.principal
		if c.address.IsValid() {
			by.Address = c.address.String()
		}
	}
	return by
}

// decide decides. Applications delete no topics and ask for no epochs, so to create one is their only deed.
func (c *caller) decide(img *image.Image, want acl.Action) acl.Verdict {
	by := acl.Client{Principal: c.principal, Address: c.address, Groups: acl.NewGroups(c.groups)}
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
	return c.Image().Quotas().Of(key, c.principal, c.clientID)
}
