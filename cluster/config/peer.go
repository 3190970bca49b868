package config

import (
	"net/netip"
	"slices"
	"strings"
)

// Peer is how a node meets the other nodes of its cluster.
type Peer struct {
	Listener string   // host:port; empty: there are no others
	Reached  string   // host:port that others are told
	Secret   string   // empty: none
	Join     []string // host:port of other nodes, perhaps its own among them
	Expect   int      // empty nodes that found a cluster; 0: none do

	// During a rolling change a node accepts more than it connects with. It never falls back when it connects.
	Accepted       string // a second secret; empty: none
	SecretOptional bool   // nodes without a secret are accepted
	Mixed          bool   // both TLS and plaintext are accepted
}

// Authenticates reports whether a node needs a secret to connect.
func (p Peer) Authenticates() bool { return p.Secret != "" && !p.SecretOptional }

// unfinished returns the warning for a setting that should only be set during a rolling change, or nothing.
func (p Peer) unfinished(key string) string {
	const next = "; remove it when all nodes have the new "
	switch {
	case key == "peer.secret.accepted" && p.Accepted != "":
		return key + " lets nodes connect with a second secret" + next + "peer.secret"
	case key == "peer.secret.required" && p.SecretOptional:
		return key + "=false lets anyone who reaches peer.listeners connect as a node" + next + "peer.secret"
	case key == "peer.security.protocol.mixed" && p.Mixed:
		return key + " lets nodes connect in plaintext, without a certificate" + next + "peer.security.protocol"
	}
	return ""
}

// peer reads and checks the settings that concern other nodes.
func (b *Broker) peer() error {
	p := Peer{
		Listener: b.String("peer.listeners"), Reached: b.String("peer.advertised.listeners"), Secret: b.String("peer.secret"), Join: b.List("peer.join"),
		Expect: int(b.Int("peer.bootstrap.expect")),
	}
	p.Accepted, p.SecretOptional = b.String("peer.secret.accepted"), !b.Bool("peer.secret.required")
	p.Mixed = b.Bool("peer.security.protocol.mixed")
	b.Peer = p
	switch {
	case p.Listener == "" && (p.Reached != "" || len(p.Join) > 0 || p.Expect > 1):
		return &Invalid{Key: "peer.listeners", Reason: "A cluster member needs an address that the other nodes can reach: set peer.listeners=HOST:PORT"}
	case p.Listener == "":
		return nil
	case p.SecretOptional && b.Rights != nil && elsewhere(p.Listener):
		return unhonoured("peer.secret.required", "peer.secret.required=false would let anyone bypass "+
			"the authorizer: add it after peer.secret is required on all nodes")
	case b.Rights != nil && p.Secret == "" && elsewhere(p.Listener):
		return unhonoured("authorizer.class.name", "authorizer.class.name cannot be enforced: anyone who reaches peer.listeners can connect as a node and bypass ACLs; add peer.secret=SECRET, the same on all nodes")
	case len(p.Join) == 0 && p.Expect > 1:
		return &Invalid{Key: "peer.bootstrap.expect", Value: b.String("peer.bootstrap.expect"), Reason: "Nodes that bootstrap a cluster need each other's addresses: set peer.join=HOST:PORT,..."}
	}
	if p.Reached == "" {
		b.Peer.Reached = p.Listener
	}
	host, port, err := splitHostPort(b.Peer.Reached)
	if ip, notIP := netip.ParseAddr(host); err != nil || host == "" || port == 0 || notIP == nil && ip.IsUnspecified() {
		return &Invalid{Key: "peer.advertised.listeners", Value: b.Peer.Reached, Reason: "Other nodes cannot connect to this address: specify a reachable host and port"}
	}
	return nil
}

// ProtectPeers refuses a peer listener with less authentication or encryption than the client listeners, since a peer
// has full access. An explicit peer.secret.required=false or peer.security.protocol=PLAINTEXT accepts that.
func (b *Broker) ProtectPeers() error {
	p, remote := b.Peer, elsewhere(b.Peer.Listener)
	if p.Listener == "" {
		return nil
	}
	if remote && !p.Authenticates() && b.Bool("protected.mode") {
		if p.Secret != "" {
			return unhonoured("protected.mode", "peer.secret.required=false lets anyone who reaches peer.listeners "+
				"connect as a node: remove it, or keep --open until all nodes have the peer.secret")
		}
		return unhonoured("protected.mode", "Anyone who reaches peer.listeners can connect as a node with full "+
			"access: add peer.secret=SECRET, the same on all nodes, or use --open on a trusted network")
	}
	if p.Secret == "" && !p.SecretOptional && b.allExposed(remote, b.identifiesClients) {
		return unhonoured("peer.secret", "Clients must authenticate, but anyone who reaches peer.listeners can "+
			"connect as a node with full access: add peer.secret=SECRET, the same on all nodes")
	}
	const protocol, interBroker = "peer.security.protocol", "inter.broker.listener.name"
	if _, chosen := Find(b.values.Static, protocol); chosen {
		return nil
	}
	const remedy = ", but nodes would replicate records in cleartext: set " + protocol + " to SSL, or else to PLAINTEXT"
	for _, l := range slices.Concat(b.Listeners, b.NotServed) {
		if l.Encrypts() && strings.EqualFold(l.Name, b.String(interBroker)) {
			return unhonoured(protocol, interBroker+" names a TLS listener"+remedy)
		}
	}
	if remote && b.allExposed(remote, Listener.Encrypts) {
		return unhonoured(protocol, "Clients must use TLS"+remedy)
	}
	return nil
}

// allExposed reports whether there are client listeners with a property, and none without it that as many machines can
// reach: all, if remote, or else this one.
func (b *Broker) allExposed(remote bool, has func(Listener) bool) bool {
	exception := func(l Listener) bool { return !has(l) && (!remote || elsewhere(l.Address())) }
	return slices.ContainsFunc(b.Listeners, has) && !slices.ContainsFunc(b.Listeners, exception)
}

func (b *Broker) identifiesClients(l Listener) bool {
	_, mode := b.SSL(l)(sslClientAuth)
	return l.Authenticates() || l.Encrypts() && strings.EqualFold(mode, "required")
}
