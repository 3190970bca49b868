package api

import (
	"errors"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/cluster/acl"
	"github.com/troupe-broker/troupe/cluster/audit"
	"github.com/troupe-broker/troupe/transport/kafka/sasl"
)

// SaslAuthenticate: v0-2. One message of the conversation by which a client says who it is, and the answer to it.
//
// Behaviour:
//   - Whatever is wrong is SASL_AUTHENTICATION_FAILED, in words that do not tell an unknown user from a wrong password, after
//     connection.failed.authentication.delay.ms; then the connection ends.
//   - A client that authenticates again must stay who it is, by the mechanism it used. Kafka ends the connection of one that changes the
//     mechanism without a word.
//   - A password or a delegation token has to hold when the last message comes, however long ago the conversation began.
//   - Of a client that is known, or need not be: ILLEGAL_SASL_STATE.
//   - After SaslHandshake v0 the tokens come and go without requests around them; a failure is then the end of the connection alone.
//
// Version history:
//   - v1: how long the session lasts (KIP-368); v2: flexible
//
// Source: SaslServerAuthenticator.handleSaslToken, KafkaApis.handleSaslAuthenticateRequest.

func handleSaslAuthenticate(c *Call) {
	token := c.Body
	if !c.Bare() {
		req := kmsg.NewPtrSASLAuthenticateRequest()
		if !c.read(req) {
			return
		}
		token = req.SASLAuthBytes
	}
	if c.Conn.auth.stage != talking {
		out := kmsg.NewPtrSASLAuthenticateResponse()
		out.ErrorCode = c.failed(protocol.IllegalSaslState)
		out.ErrorMessage = textOrNull("SaslAuthenticate request received after successful authentication")
		c.reply(out)
		return
	}
	answer, refusal := c.Conn.converse(token)
	if refusal != "" {
		c.refuse(refusal)
		return
	}
	if c.Bare() && answer == nil { // GSSAPI ends with a message of the client
		c.Conn.Host.Answer(c, nil)
		return
	}
	if c.Bare() {
		c.Conn.Host.Answer(c, bareResponse(answer))
		return
	}
	out := kmsg.NewPtrSASLAuthenticateResponse()
	out.SASLAuthBytes = answer
	if c.Conn.auth.stage == known {
		out.SessionLifetimeMillis = int64(c.Conn.auth.life / time.Millisecond)
	}
	c.reply(out)
}

// refuse answers that the attempt has failed.
func (c *Call) refuse(reason string) {
	c.failed(protocol.SaslAuthenticationFailed)
	if c.Bare() {
		c.fail(nil, reason)
		return
	}
	out := kmsg.NewPtrSASLAuthenticateResponse()
	out.ErrorCode, out.ErrorMessage = int16(protocol.SaslAuthenticationFailed), &reason
	c.fail(out, reason)
}

// converse hands a token to the conversation and returns what to answer, or why the attempt has failed. No refusal names what the client
// sent, so that logs and clients may have it; that of a client which is known already may name who it is.
func (c *Conn) converse(token []byte) (answer []byte, refusal string) {
	a, what := &c.auth, "authentication"
	if a.principal != "" {
		what = "re-authentication"
		if a.by != a.mechanism {
			return nil, "SASL mechanism '" + a.by + "' requested by client is not supported for re-authentication of mechanism '" + a.mechanism + "'"
		}
	}
	img := c.Images.Load()
	if a.talk == nil {
		a.talk = a.chosen(img, c.nonce())
	}
	scram, _ := a.talk.(*sasl.Conversation)
	if scram != nil {
		scram.Recheck(img)
	}
	answer, err := a.talk.Step(token)
	switch {
	case errors.Is(err, sasl.ErrOther):
		return nil, err.Error()
	case err != nil:
		return nil, "Authentication failed during " + what + " due to invalid credentials with SASL mechanism " + a.by + detail(err)
	case !a.talk.Done():
		return answer, ""
	}
	user := a.talk.User()
	a.token = scram != nil && scram.ByToken()
	principal := "User:" + user
	if a.principal != "" && a.principal != principal {
		return nil, "Cannot change principals during re-authentication"
	}
	a.groups = acl.NewGroups(sasl.GroupsOf(a.talk))
	a.proof, a.provenAt = sasl.ProofOf(a.talk), img.MetadataOffset
	login := audit.Login{User: user, Subject: sasl.SubjectOf(a.talk), Mechanism: a.by, Groups: a.groups}
	mono, until := c.Clock.Mono(), a.talk.Until()
	a.stage, a.talk, a.principal, a.mechanism, a.expires = known, nil, principal, a.by, 0
	if !until.IsZero() {
		left := max(until.Sub(c.Clock.Now()), time.Millisecond)
		if a.life == 0 || left < a.life {
			a.life = left
		}
	}
	if a.life > 0 {
		a.expires = mono + a.life
	}
	c.Metrics.Authentications.Add(1)
	c.auditLogin(login)
	return answer, ""
}

// detail is what a mechanism says of a failure beyond that there is one.
func detail(err error) string {
	if text, ok := strings.CutPrefix(err.Error(), sasl.ErrCredentials.Error()); ok {
		return text
	}
	return ""
}
