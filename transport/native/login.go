package native

import (
	"context"
	"encoding/binary"
	"fmt"
	"io"
	"net"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/sasl"

	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/transport/peer"
)

// loginResponseMax bounds a response to ApiVersions or SASL, in bytes.
const loginResponseMax = 1 << 20

// kafkaConn is a connection to a Kafka listener before it switches to the native protocol.
type kafkaConn struct {
	net.Conn
	clientID string
}

// request sends a request of a version that is not flexible, and reads its response.
func (c kafkaConn) request(req kmsg.Request, resp kmsg.Response) error {
	frame := kmsg.NewRequestFormatter(kmsg.FormatterClientID(c.clientID)).AppendRequest(nil, req, 0)
	if _, err := c.Write(frame); err != nil {
		return err
	}
	var length [4]byte
	if _, err := io.ReadFull(c, length[:]); err != nil {
		return err
	}
	size := binary.BigEndian.Uint32(length[:])
	switch {
	case peer.BeginsPreface(length[:]):
		return errPeerPort
	case size < 4 || size > loginResponseMax:
		return peer.ErrNoBroker
	}
	body := make([]byte, size)
	if _, err := io.ReadFull(c, body); err != nil {
		return err
	}
	resp.SetVersion(req.GetVersion())
	if resp.ReadFrom(body[4:]) != nil { // after the correlation ID
		return peer.ErrNoBroker
	}
	return nil
}

// login authenticates with SaslHandshake and SaslAuthenticate.
func (c kafkaConn) login(ctx context.Context, mechanism sasl.Mechanism, address string) error {
	if err := c.handshake(mechanism.Name()); err != nil {
		return err
	}
	_ = c.SetDeadline(time.Now().Add(loginTimeout))
	session, message, err := mechanism.Authenticate(ctx, address)
	if err != nil {
		return permanent(peer.EndedSecret, "cannot get the SASL credentials", err)
	}
	for done := false; !done || len(message) > 0; {
		challenge, err := c.authenticate(message)
		if err != nil || done {
			return err
		}
		if mechanism.Name() == "OAUTHBEARER" && len(challenge) > 0 {
			message = []byte{1} // acknowledges an error, whose reason then follows. Source: RFC 7628, 3.2.3.
			continue
		}
		done, message, err = session.Challenge(challenge)
		if err != nil {
			return permanent(peer.EndedSecret, err.Error(), protocol.SaslAuthenticationFailed)
		}
	}
	return nil
}

func (c kafkaConn) handshake(mechanism string) error {
	var resp kmsg.SASLHandshakeResponse
	err := c.request(&kmsg.SASLHandshakeRequest{Version: 1, Mechanism: mechanism}, &resp)
	code := protocol.Code(resp.ErrorCode)
	switch {
	case err != nil || code == protocol.None:
		return err
	case code == protocol.IllegalSaslState:
		return permanent(peer.EndedSecret, "this listener does not use SASL: remove Config.SASL", code)
	}
	reason := fmt.Sprintf("this listener offers %v, not %s", resp.SupportedMechanisms, mechanism)
	return permanent(peer.EndedSecret, reason, code)
}

func (c kafkaConn) authenticate(message []byte) (challenge []byte, err error) {
	var resp kmsg.SASLAuthenticateResponse
	err = c.request(&kmsg.SASLAuthenticateRequest{Version: 1, SASLAuthBytes: message}, &resp)
	if err != nil || resp.ErrorCode == 0 {
		return resp.SASLAuthBytes, err
	}
	reason := "authentication failed"
	if resp.ErrorMessage != nil {
		reason = *resp.ErrorMessage
	}
	return nil, permanent(peer.EndedSecret, reason, protocol.Code(resp.ErrorCode))
}
