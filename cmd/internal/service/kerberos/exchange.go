package kerberos

import (
	"crypto/rand"
	"errors"
	"fmt"
	"time"

	"github.com/oiweiwei/gokrb5.fork/v9/messages"
	"github.com/oiweiwei/gokrb5.fork/v9/types"

	"github.com/troupe-broker/troupe/cluster/image"
	"github.com/troupe-broker/troupe/transport/kafka/sasl"
)

// messageMax bounds a client's message, in bytes. Active Directory's tickets have at most 65,535.
const messageMax = 128 << 10

// Mechanism returns the listener's SASL mechanism.
func (s *Server) Mechanism() sasl.Mechanism {
	return func(*image.Image, string) sasl.Exchange {
		x := &exchange{server: s}
		x.next = x.accept
		return x
	}
}

// exchange is the broker's side of one authentication.
type exchange struct {
	server        *Server
	next          func(message []byte) ([]byte, error) // nil after the end or a failure
	channel       channel
	subject, user string
	done          bool
}

func (x *exchange) Done() bool      { return x.done }
func (x *exchange) User() string    { return x.user }
func (x *exchange) Subject() string { return x.subject }

// Until is zero: as in Kafka, a connection outlives its ticket unless connections.max.reauth.ms is set.
func (x *exchange) Until() time.Time { return time.Time{} }

func (x *exchange) Step(message []byte) ([]byte, error) {
	step := x.next
	x.next = nil
	if step == nil || len(message) > messageMax {
		return nil, sasl.ErrCredentials
	}
	response, err := step(message)
	if err != nil {
		x.next = nil
		return nil, fmt.Errorf("%w: %w", sasl.ErrCredentials, err)
	}
	return response, nil
}

func (x *exchange) accept(token []byte) (_ []byte, err error) {
	defer recovered(&err)
	message, err := unframe(requestID, token)
	var request messages.APReq
	if err != nil || request.Unmarshal(message) != nil {
		return nil, errNotKerberos
	}
	client, err := x.server.verify(&request)
	if client.realm != "" {
		x.subject = client.String()
	}
	if err == nil {
		x.user, err = x.server.rules.user(client)
	}
	if err != nil {
		return nil, err
	}
	proof := &request.Authenticator
	x.channel = channel{key: sessionKey(&request), flags: sentByAcceptor, sequence: uint64(uint32(proof.SeqNumber))}
	if proof.Cksum.Checksum[checksumFlags]&flagMutual == 0 {
		return x.offer(nil)
	}
	// With a new key, the client's last message cannot be replayed even to a restarted broker.
	x.channel = channel{key: newKeyLike(x.channel.key), flags: sentByAcceptor | acceptorSubkey, sequence: 1}
	reply, err := messages.NewAPRep(request.Ticket.DecryptedEncPart.Key, messages.EncAPRepPart{
		CTime: proof.CTime, Cusec: proof.Cusec, Subkey: x.channel.key, SequenceNumber: int64(x.channel.sequence),
	})
	if err == nil {
		message, err = reply.Marshal()
	}
	if err != nil {
		return nil, err
	}
	x.next = x.offer
	return frame(replyID, message)
}

func newKeyLike(key types.EncryptionKey) types.EncryptionKey {
	key.KeyValue = make([]byte, len(key.KeyValue))
	_, _ = rand.Read(key.KeyValue) // never fails
	return key
}

func (x *exchange) offer(message []byte) ([]byte, error) {
	if len(message) > 0 {
		return nil, errors.New("expected an empty message after mutual authentication")
	}
	x.next = x.finish
	return x.channel.wrap([]byte{noSecurityLayer, 0, 0, 0})
}

// finish ignores the authorization ID after the client's choice, as Kafka does.
func (x *exchange) finish(message []byte) ([]byte, error) {
	err := x.channel.negotiate(message)
	x.done = err == nil
	return nil, err
}
