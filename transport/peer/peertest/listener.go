// Package peertest stands in for a Kafka listener on a simulated network, which cannot run the real one.
package peertest

import (
	"github.com/troupe-broker/troupe/actors/env"
	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/transport/peer"
)

// messageMax is the default of socket.request.max.bytes.
const messageMax = 100 << 20

// Address is where Listen accepts the clients of a host.
func Address(host string) string { return host + ":9092" }

// Listen passes every connection to serve, as that of an anonymous client that has switched to the native protocol.
// hostOf returns the host of a node, or "" if it is unknown.
func Listen(net env.Net, host string, hostOf func(protocol.NodeID) string, serve func(*peer.Switched)) error {
	login := &peer.Login{
		Listener: "PLAINTEXT", Principal: "User:ANONYMOUS",
		Advertised: func(id protocol.NodeID) string {
			if host := hostOf(id); host != "" {
				return Address(host)
			}
			return ""
		},
	}
	_, err := net.Listen(Address(host), func(conn env.Conn) {
		serve(&peer.Switched{
			Conn: conn, Login: login, Memory: unlimited{}, MessageMax: messageMax, Ending: func(*peer.EndError) {},
		})
	})
	return err
}

// unlimited is a peer.Memory that is never full.
type unlimited struct{}

func (unlimited) Take(int64) {}
func (unlimited) Give(int64) {}
func (unlimited) Full() bool { return false }
