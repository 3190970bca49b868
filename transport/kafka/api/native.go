package api

import (
	"net"
	"strconv"
	"strings"

	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/transport/peer"
)

// NativeLogin returns the identity with which the connection may switch to the native protocol, or why it may not.
func (c *Conn) NativeLogin() (*peer.Login, *peer.EndError) {
	if offer := c.Peer.Authentication; offer != nil && c.auth.stage != known {
		reason := "this listener requires SASL (" + strings.Join(offer.names(), ", ") + "): set Config.SASL"
		c.tellFailure(reason)
		return nil, &peer.EndError{End: peer.EndedSecret, Reason: reason}
	}
	server, client := c.Server, c.Peer
	return &peer.Login{
		Listener: client.Listener, Principal: c.Principal(), Groups: c.auth.groups.Names(), Expires: c.auth.expires,
		Advertised: func(id protocol.NodeID) string { return server.hostPort(client, id) },
	}, nil
}

// hostPort is the address that Metadata gives the client for a node, or "".
func (s *Server) hostPort(client Peer, id protocol.NodeID) string {
	n, ok := s.Images.Load().Node(id)
	if !ok {
		return ""
	}
	a, ok := s.address(client, n)
	if !ok {
		return ""
	}
	return net.JoinHostPort(a.Host, strconv.Itoa(int(a.Port)))
}
