package api

import "github.com/troupe-broker/troupe/transport/internal/tagged"

// End is why a connection ended: the label of troupe_connections_ended_total. Nothing of it comes from the wire, so there are never more
// than these.
type End int

// The connections that were accepted are those that are open and, once each, those that ended by one of these.
const (
	EndedByClient    End = iota // it hung up
	EndedIdle                   // connections.max.idle.ms
	EndedStopping               // the broker stops
	EndedRefused                // max.connections and its like
	EndedCrowdedOut             // made room for others while nothing was known of the client
	EndedForeign                // the client speaks something else, such as HTTP
	EndedTLS                    // no handshake came about
	EndedOversized              // socket.request.max.bytes, or a size below zero
	EndedMalformed              // a request that cannot be read
	EndedUnsupported            // an API or a version that the broker does not serve
	EndedSlow                   // a request did not arrive in time
	EndedNotReading             // the client does not take its answers
	EndedCrowded                // no memory or no turn for a request in time
	EndedLogin                  // a login failed, expired, never came, or something came before it
	EndedAcksZero               // a produce failed whose client learns it by this
	EndedStorage                // a log could not be read
	EndedPanic                  // a bug
	EndedOther
	ends
)

var endNames = [ends]string{
	EndedByClient: "client", EndedIdle: "idle", EndedStopping: "stopping", EndedRefused: "refused", EndedCrowdedOut: "crowded_out",
	EndedForeign: "foreign", EndedTLS: tagged.EndedTLS,
	EndedOversized: "oversized", EndedMalformed: "malformed", EndedUnsupported: "unsupported",
	EndedSlow: "slow", EndedNotReading: "not_reading", EndedCrowded: "crowded", EndedLogin: "login", EndedAcksZero: "acks_0",
	EndedStorage: "storage", EndedPanic: "panic", EndedOther: "other",
}

// String is the value of the label.
func (e End) String() string { return endNames[e] }

// EndError ends a connection and says why, to the counter and to people.
type EndError struct {
	End    End
	Reason string
}

func (e *EndError) Error() string { return e.Reason }

// Ended counts the end of a connection.
func (m *Metrics) Ended(e End) { m.ended[e].Add(1) }

// Ends is how many connections ended for a reason.
func (m *Metrics) Ends(e End) int64 { return m.ended[e].Load() }

// EachEnd calls f for every reason.
func (m *Metrics) EachEnd(f func(e End, n int64)) {
	for e := range ends {
		f(e, m.Ends(e))
	}
}
