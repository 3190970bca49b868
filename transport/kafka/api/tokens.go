package api

import (
	"crypto/hmac"
	"encoding/base64"
	"encoding/binary"
	"strings"

	"github.com/troupe-broker/troupe/actors/protocol"
)

// tokensOff is why the client gets nothing to do with delegation tokens; None if it does: it has said who it is, and not by a token. Source:
// KafkaApis.allowTokenRequests, DelegationTokenManager.isEnabled.
func (c *Call) tokensOff() protocol.Code {
	switch {
	case c.Conn.Principal() == anonymous || c.Conn.auth.token:
		return protocol.DelegationTokenRequestNotAllowed
	case c.Conn.Tokens == nil:
		return protocol.DelegationTokenAuthDisabled
	}
	return protocol.None
}

// newTokenID is 128 bits of chance.
func (c *Conn) newTokenID() string {
	b := binary.BigEndian.AppendUint64(nil, c.Rand.Uint64())
	return base64.RawURLEncoding.EncodeToString(binary.BigEndian.AppendUint64(b, c.Rand.Uint64()))
}

// provedToken is the id of the token that the client knows the proof of, and may renew or end; empty if there is none. Others are not looked at: each costs an HMAC.
func (c *Call) provedToken(proof []byte) (id string) {
	me := c.Conn.Principal()
	c.Conn.Images.Load().EachToken(func(t *protocol.DelegationToken) bool {
		if t.Of(me) && hmac.Equal(proof, c.Conn.Tokens.ProofOf(t.ID)) {
			id = t.ID
		}
		return id == ""
	})
	return id
}

// changeToken has a token end earlier or later, and answers with when, in milliseconds since 1970; -1 if it fails.
func (c *Call) changeToken(change protocol.TokenChange, proof []byte, millis int64, done func(code int16, expiry int64)) {
	if code := c.tokensOff(); code != protocol.None {
		c.note(protocol.ACLAlter, protocol.ACLToken, "", false)
		done(c.failed(code), -1)
		return
	}
	id := c.provedToken(proof)
	c.note(protocol.ACLAlter, protocol.ACLToken, id, id != "") // the proof is the right
	c.alterToken(&protocol.AlterToken{Change: change, Token: protocol.DelegationToken{ID: id}, Period: period(millis)}, func(altered *protocol.TokenAltered) {
		if altered.Failed() {
			altered.Token.Expiry = -1
		}
		done(c.failed(altered.Code), altered.Token.Expiry)
	})
}

// alterToken asks the controller for the change.
func (c *Call) alterToken(cmd *protocol.AlterToken, done func(*protocol.TokenAltered)) {
	cmd.By = c.requester()
	c.Conn.alter(cmd, protocol.Fault{}, func(answer any) { done(answer.(*protocol.TokenAltered)) })
}

// principalParts splits type:name.
func principalParts(principal string) (kind, name string) {
	kind, name, _ = strings.Cut(principal, ":")
	return kind, name
}
