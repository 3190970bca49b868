package api

import (
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/protocol"
)

// DescribeDelegationToken: v1-3. The tokens of some owners, or all, with what proves them (KIP-48).
//
// Behaviour:
//   - A client sees the tokens that it owns, may renew or has asked for, and others by the right to describe them, or DescribeTokens to their owner. What it may not see is
//     left out.
//   - Those that have ended are not shown.
//
// Version history:
//   - v2: flexible; v3: who asked for the token (KIP-373)
//
// Source: KafkaApis.handleDescribeTokensRequest, DelegationTokenManager.filterToken.

func handleDescribeDelegationToken(c *Call) {
	req := kmsg.NewPtrDescribeDelegationTokenRequest()
	if !c.read(req) {
		return
	}
	out := kmsg.NewPtrDescribeDelegationTokenResponse()
	if code := c.tokensOff(); code != protocol.None {
		c.note(protocol.ACLDescribe, protocol.ACLToken, "", false)
		out.ErrorCode = c.failed(code)
		c.reply(out)
		return
	}
	var owners []string
	for _, o := range req.Owners {
		owners = append(owners, o.PrincipalType+":"+o.PrincipalName)
	}
	now := c.Conn.Clock.Now().UnixMilli()
	c.Conn.Images.Load().EachToken(func(t *protocol.DelegationToken) bool {
		if t.Expiry >= now && (req.Owners == nil || slices.Contains(owners, t.Owner)) && c.sees(t) {
			out.TokenDetails = append(out.TokenDetails, c.described(t))
		}
		return true
	})
	c.reply(out)
}

func (c *Call) sees(t *protocol.DelegationToken) bool {
	me := c.Conn.Principal()
	return t.Of(me) || t.Requester == me || c.may(protocol.ACLDescribe, protocol.ACLToken, t.ID) || c.may(protocol.ACLDescribeTokens, protocol.ACLUser, t.Owner)
}

func (c *Call) described(t *protocol.DelegationToken) kmsg.DescribeDelegationTokenResponseTokenDetail {
	row := kmsg.NewDescribeDelegationTokenResponseTokenDetail()
	row.PrincipalType, row.PrincipalName = principalParts(t.Owner)
	row.TokenRequesterPrincipalType, row.TokenRequesterPrincipalName = principalParts(t.Requester)
	row.IssueTimestamp, row.ExpiryTimestamp, row.MaxTimestamp = t.Issued, t.Expiry, t.Max
	row.TokenID, row.HMAC = t.ID, c.Conn.Tokens.ProofOf(t.ID)
	for _, r := range t.Renewers {
		renewer := kmsg.NewDescribeDelegationTokenResponseTokenDetailRenewer()
		renewer.PrincipalType, renewer.PrincipalName = principalParts(r)
		row.Renewers = append(row.Renewers, renewer)
	}
	return row
}
