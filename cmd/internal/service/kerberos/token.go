package kerberos

import (
	"bytes"
	"encoding/asn1"
	"encoding/binary"
	"errors"
	"slices"

	"github.com/oiweiwei/gokrb5.fork/v9/crypto"
	"github.com/oiweiwei/gokrb5.fork/v9/gssapi"
	"github.com/oiweiwei/gokrb5.fork/v9/iana/keyusage"
	"github.com/oiweiwei/gokrb5.fork/v9/types"
)

// A context token is [APPLICATION 0] around Kerberos's object identifier, a token ID and a message (RFC 4121, 4.1).
var (
	mechanismOID = []byte{0x06, 0x09, 0x2a, 0x86, 0x48, 0x86, 0xf7, 0x12, 0x01, 0x02, 0x02}
	requestID    = []byte{1, 0} // AP-REQ
	replyID      = []byte{2, 0} // AP-REP
)

// The authenticator's checksum carries the GSS-API flags (RFC 4121, 4.1.1).
const (
	checksumType  = 0x8003
	checksumFlags = 20 // offset of 32 little-endian bits
	checksumSize  = 24
	flagMutual    = 2
	flagIntegrity = 32
)

// Bits in the header of a wrap token (RFC 4121, 4.2.2).
const (
	sentByAcceptor = 1
	sealed         = 2
	acceptorSubkey = 4
)

// noSecurityLayer is the only protection that Kafka negotiates, in the first of four bytes (RFC 4752, 3.3).
const noSecurityLayer = 1

var (
	errNotKerberos = errors.New("the message is not a Kerberos 5 token")
	errSignature   = errors.New("the security layer message has an invalid signature")
)

func frame(id, message []byte) ([]byte, error) {
	return asn1.Marshal(asn1.RawValue{
		Class: asn1.ClassApplication, IsCompound: true, Bytes: slices.Concat(mechanismOID, id, message),
	})
}

func unframe(id, token []byte) ([]byte, error) {
	var outer asn1.RawValue
	if _, err := asn1.Unmarshal(token, &outer); err != nil || outer.Class != asn1.ClassApplication || outer.Tag != 0 {
		return nil, errNotKerberos
	}
	message, ok := bytes.CutPrefix(outer.Bytes, slices.Concat(mechanismOID, id))
	if !ok {
		return nil, errNotKerberos
	}
	return message, nil
}

// channel signs one side's messages and verifies the other's. Each side sends only one, so their order needs no check.
type channel struct {
	key      types.EncryptionKey
	flags    byte // of the messages that this side sends
	sequence uint64
}

func usageOf(flags byte) uint32 {
	if flags&sentByAcceptor != 0 {
		return keyusage.GSSAPI_ACCEPTOR_SEAL
	}
	return keyusage.GSSAPI_INITIATOR_SEAL
}

func (c channel) wrap(payload []byte) ([]byte, error) {
	token := gssapi.WrapToken{Flags: c.flags, SndSeqNum: c.sequence, Payload: payload}
	if err := token.SetCheckSum(c.key, usageOf(c.flags)); err != nil {
		return nil, err
	}
	token.EC = uint16(len(token.CheckSum))
	return token.Marshal()
}

// unwrap returns the payload of the other side's message.
func (c channel) unwrap(message []byte) (_ []byte, err error) {
	defer recovered(&err)
	if len(message) <= gssapi.HdrLen || message[0] != 5 || message[1] != 4 || (message[2]^c.flags)&sentByAcceptor == 0 {
		return nil, errSignature
	}
	head, body := message[:gssapi.HdrLen], message[gssapi.HdrLen:]
	rotation := int(binary.BigEndian.Uint16(head[6:])) % len(body) // Windows moves the trailer to the front
	body = slices.Concat(body[rotation:], body[:rotation])
	if head[2]&sealed != 0 {
		plain, err := crypto.DecryptMessage(body, c.key, usageOf(head[2]))
		end := len(plain) - gssapi.HdrLen - int(binary.BigEndian.Uint16(head[4:]))
		if err != nil || end < 0 || !bytes.HasPrefix(plain[len(plain)-gssapi.HdrLen:], head[:6]) {
			return nil, errSignature
		}
		return plain[:end], nil
	}
	var token gssapi.WrapToken
	if token.Unmarshal(slices.Concat(head, body), head[2]&sentByAcceptor != 0) != nil {
		return nil, errSignature
	}
	if valid, _ := token.Verify(c.key, usageOf(head[2])); !valid {
		return nil, errSignature
	}
	return token.Payload, nil
}

// negotiate verifies the other side's offer or choice, which must include doing without a security layer.
func (c channel) negotiate(message []byte) error {
	payload, err := c.unwrap(message)
	if err == nil && (len(payload) < 4 || payload[0]&noSecurityLayer == 0) {
		return errors.New("GSSAPI security layers are not supported: use SASL_SSL for encryption")
	}
	return err
}
