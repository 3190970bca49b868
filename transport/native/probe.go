package native

import (
	"crypto/tls"
	"errors"
	"io"
	"os"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/transport/peer"
)

// probe finds the permanent reasons for which a port hangs up: it has no native protocol, or differs in its use of TLS.
// It returns nil for all others, such as a connection limit, or a proxy whose broker is down. It sends no credentials
// of SASL.
func (d *dialer) probe(address string) error {
	config := d.tlsConfig()
	err := d.trySwitch(address, config)
	switch {
	case errors.Is(err, errKafkaOnly):
		return err
	case isBroker(err):
		return nil
	case config != nil && isBroker(d.trySwitch(address, nil)):
		return errPlaintextPort
	case config == nil && d.speaksTLS(address):
		return errTLSPort
	}
	return nil
}

// isBroker reports whether a result of trySwitch came from a broker.
func isBroker(err error) bool {
	return err == nil || errors.Is(err, errKafkaOnly) || errors.Is(err, errPeerPort)
}

// trySwitch sends the preface on a connection that has been admitted, as the response to ApiVersions shows. A broker
// that knows the preface responds to it, even if it rejects the client.
func (d *dialer) trySwitch(address string, config *tls.Config) error {
	nc, err := d.connect(address, config)
	if err != nil {
		return err
	}
	defer func() { _ = nc.Close() }()
	err = kafkaConn{nc, d.clientID}.request(&kmsg.ApiVersionsRequest{}, &kmsg.ApiVersionsResponse{})
	if err != nil {
		return err
	}
	_, _ = io.WriteString(nc, peer.Preface) // after a failure the read fails too
	_, err = nc.Read(make([]byte, len(peer.Preface)))
	if err != nil && !errors.Is(err, os.ErrDeadlineExceeded) {
		return errKafkaOnly
	}
	return nil
}

func (d *dialer) speaksTLS(address string) bool {
	nc, err := d.connect(address, &tls.Config{})
	if err == nil {
		_ = nc.Close()
	}
	return err == nil || isAlert(err) || errors.As(err, new(*tls.CertificateVerificationError))
}
