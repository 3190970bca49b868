package kafka

import (
	"net/netip"
	"testing"

	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/cluster/image"
)

// A client on the same link comes with the name of an interface, which Java leaves aside when it compares addresses.
func TestLimitsOfAnAddressHoldOnEveryLink(t *testing.T) {
	named, client := netip.MustParseAddr("fe80::1"), netip.MustParseAddr("fe80::1%eth0")
	a := NewAdmission(func() Limits { return Limits{Connections: 10, PerAddress: 10, Overrides: map[netip.Addr]int{named: 0}} })
	if a.enter(client) == nil {
		t.Error("max.connections.per.ip.overrides does not hold")
	}
	w := newLiveWorld(t, quiet())
	w.apply(&image.QuotaChanged{Entity: protocol.QuotaEntity{Address: protocol.QuotaName{Scope: protocol.QuotaNamed, Name: named.String()}}, Key: protocol.QuotaConnections, Value: 1e-9})
	if _, wait := created(w.server, client); wait == 0 {
		t.Error("connection_creation_rate does not hold")
	}
}
