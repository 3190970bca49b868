package peer

import (
	"slices"
	"strings"
	"time"

	"github.com/troupe-broker/troupe/actors"
	"github.com/troupe-broker/troupe/actors/protocol"
)

const (
	// ClientIDFeature precedes the client ID in a client's Identity.Features. A node that uses the ID lists
	// the bare prefix in its own.
	ClientIDFeature = "client.id="
	// redialRejected replaces redialMax for a client whose credentials were rejected: brokers throttle the logins of a
	// whole network after many failures.
	redialRejected = 5 * time.Second
)

// ErrNoBroker is a client's error for a port that responds in an unknown protocol.
var ErrNoBroker error = &EndError{EndedForeign, "this port is not a listener of troupe, or it requires TLS"}

// Dialed tells the subscriber of a client the result of every attempt to connect.
type Dialed struct {
	unasked
	Address string
	Seeking bool            // the attempt was to find out which node is there
	Node    protocol.NodeID // NoNode if Seeking failed
	Lane    Lane
	Err     error // nil: connected
	End     End   // the class of Err
}

// clientID is empty if the client has none.
func (id *Identity) clientID() string {
	for _, feature := range id.Features {
		if name, ok := strings.CutPrefix(feature, ClientIDFeature); ok {
			return name
		}
	}
	return ""
}

// dialed reports the result of a client's attempt.
func (l *link) dialed(ctx *actors.Context, node protocol.NodeID, err error) {
	if l.Self.Client && !l.Subscriber.IsZero() {
		ctx.Send(l.Subscriber, &Dialed{
			Address: l.attempted, Seeking: l.node == protocol.NoNode, Node: node, Lane: l.lane,
			Err: err, End: endOf(err).End,
		})
	}
}

// pauseMax bounds the backoff after an attempt that failed.
func (l *link) pauseMax(why End) time.Duration {
	if l.Self.Client && why == EndedSecret {
		return redialRejected
	}
	return redialMax
}

// foundAt is the address for links to the node that a seeker has found. A Kafka bootstrap address may be a load
// balancer, so only the advertised one will do there.
func (l *link) foundAt() string {
	if node := &l.greeting.peer; slices.Contains(node.Features, featureListener) && node.Reached != "" {
		return node.Reached
	}
	return l.address
}
