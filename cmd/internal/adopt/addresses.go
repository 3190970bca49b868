package adopt

import (
	"cmp"

	"github.com/troupe-broker/troupe/cluster/config"
	"github.com/troupe-broker/troupe/cluster/kraft"
)

// peerPort is the first port that is tried for a broker without a controller listener.
const peerPort = 9095

// PeerHint is what Kafka's settings say about the address at which other nodes reach a node. Any field may be zero.
type PeerHint struct {
	Host        string // in controller.quorum.voters
	Port        int32  // there, or of the controller listener
	InterBroker string // the name of that listener
}

// Broker is a node of the new cluster, with the address of its peer listener.
type Broker struct {
	config.Voter
	kraft.Registration
}

// addresses chooses the peer listeners: the controller listener, or else an unused port on the inter-broker host.
func (p *plan) addresses() (brokers []Broker) {
	used := map[string]bool{}
	for _, id := range p.brokers {
		hint, host := p.reports[id].Peer, ""
		b := Broker{Registration: p.state.Registrations[id]}
		for _, l := range b.Listeners {
			if host == "" || l.Name == hint.InterBroker {
				host = l.Host
			}
			used[config.Voter{Host: l.Host, Port: l.Port}.Address()] = true
		}
		b.Voter = config.Voter{ID: id, Host: cmp.Or(hint.Host, host), Port: hint.Port}
		brokers, used[b.Address()] = append(brokers, b), true
	}
	for i := range brokers {
		if b := &brokers[i]; b.Port == 0 {
			for b.Port = peerPort; used[b.Address()]; {
				b.Port++
			}
			used[b.Address()] = true
		}
	}
	return brokers
}
