package native

import (
	"crypto/tls"
	"errors"
	"fmt"
	"net"

	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/transport/peer"
)

var (
	errCannotConnect = errors.New("cannot connect")
	errTLSPort       = foreign("this port requires TLS: set Config.TLS")
	errPlaintextPort = foreign("this port does not use TLS: remove Config.TLS, or use a TLS listener")
	errPeerPort      = foreign("this port is for brokers: use the address of a Kafka listener")
	errKafkaOnly     = permanent(peer.EndedVersion, "this listener has no native protocol: it is Apache Kafka, "+
		"or troupe before 0.5.0", protocol.UnsupportedVersion)
)

func foreign(reason string) error { return &peer.EndError{End: peer.EndedForeign, Reason: reason} }

// permanent gives an error the class by which links and isPermanent know it.
func permanent(class peer.End, reason string, cause error) error {
	return fmt.Errorf("%w: %w", &peer.EndError{End: class, Reason: reason}, cause)
}

// isPermanent reports whether attempts will fail until a configuration changes.
func isPermanent(class peer.End) bool {
	return class == peer.EndedSecret || class == peer.EndedForeign || class == peer.EndedVersion
}

// isAlert reports whether the other side ended the TLS handshake.
func isAlert(err error) bool {
	var op *net.OpError
	return errors.As(err, &op) && op.Op == "remote error"
}

// causeOf is the error of a failed attempt as the application gets it.
func causeOf(m *peer.Dialed) error {
	err := m.Err
	_, bare := err.(*peer.EndError) // a rejection in the greeting has no code
	switch {
	case bare && m.End == peer.EndedSecret:
		err = fmt.Errorf("%w: %w", err, protocol.SaslAuthenticationFailed)
	case bare && m.End == peer.EndedVersion:
		err = fmt.Errorf("%w: %w", err, protocol.UnsupportedVersion)
	case errors.As(err, new(tls.RecordHeaderError)):
		err = errPlaintextPort
	case isAlert(err):
		err = fmt.Errorf("the broker rejected the TLS handshake; check the client certificate: %w", err)
	case hungUp(m):
		err = fmt.Errorf("no response (the broker's log may name a connection limit or protected.mode): %w", err)
	}
	if m.Seeking {
		return fmt.Errorf("%s: %w", m.Address, err)
	}
	return fmt.Errorf("broker %d, advertised at %s: %w", m.Node, m.Address, err)
}
