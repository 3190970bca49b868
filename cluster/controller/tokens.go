package controller

import (
	"fmt"
	"slices"
	"time"

	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/cluster/image"
)

// tokensEnded bounds the tokens that ended and are forgotten with one change. More than one is: so there are never many more than hold.
const tokensEnded = 100

// What delegation tokens may take of the metadata: so many in all, and of one who asks for them; each with so many renewers, whose names are bounded as those of users
// are. Kafka bounds none of it.
const (
	tokensMax   = 100_000
	tokensOfOne = 1000
	renewersMax = 100
)

// alterToken decides about a delegation token. Source: DelegationTokenControlManager.
func (d *decider) alterToken(c *protocol.AlterToken) *protocol.TokenAltered {
	out := &protocol.TokenAltered{Answer: protocol.Answer{ID: c.ID}, Token: c.Token}
	now := d.now.Wall.UnixMilli()
	if c.Change == protocol.CreateToken {
		if out.Fault = d.checkToken(&c.Token, d.forgetTokens(now)); out.Failed() {
			return out
		}
		out.Token.Issued, out.Token.Max = now, now+d.tokenTime("delegation.token.max.lifetime.ms", c.Period)
		out.Token.Expiry = min(out.Token.Max, now+d.tokenTime("delegation.token.expiry.time.ms", -1))
		d.add(&image.TokenSet{DelegationToken: out.Token})
		return out
	}
	t, ok := d.img.Token(c.Token.ID)
	switch {
	case !ok:
		out.Fault = fault(protocol.DelegationTokenNotFound, "The token does not exist or has expired.")
	case !t.Of(c.By.Principal):
		out.Fault = fault(protocol.DelegationTokenOwnerMismatch, "Only the token's owner and renewers can renew or expire it.")
	case c.Change == protocol.ExpireToken && c.Period < 0:
		out.Token = *t
		out.Token.Expiry = now
		d.add(&image.TokenRemoved{ID: t.ID})
	case t.Expiry < now:
		out.Fault = fault(protocol.DelegationTokenExpired, "The token has expired.")
	default:
		out.Token = *t
		period := c.Period.Milliseconds()
		if c.Change == protocol.RenewToken {
			period = d.tokenTime("delegation.token.expiry.time.ms", c.Period)
		}
		out.Token.Expiry = min(t.Max, now+period)
		d.add(&image.TokenSet{DelegationToken: out.Token})
	}
	return out
}

// tokenTime is what is asked for, in milliseconds, but not more than the setting; that if nothing is.
func (d *decider) tokenTime(setting string, asked time.Duration) int64 {
	most := d.defaults().Duration(setting)
	if asked > 0 {
		most = min(most, asked)
	}
	return most.Milliseconds()
}

// forgetTokens removes tokens that have ended, and says how many.
func (d *decider) forgetTokens(now int64) (n int) {
	d.img.EachToken(func(t *protocol.DelegationToken) bool {
		if t.Expiry < now {
			d.add(&image.TokenRemoved{ID: t.ID})
			n++
		}
		return n < tokensEnded
	})
	return n
}

// checkToken is why there cannot be one more token; ended are about to go.
func (d *decider) checkToken(t *protocol.DelegationToken, ended int) protocol.Fault {
	long := func(name string) bool { return len(name) > scramTextMax }
	switch {
	case len(t.Renewers) > renewersMax || long(t.Owner) || slices.ContainsFunc(t.Renewers, long):
		return fault(protocol.InvalidRequest, fmt.Sprintf("A token is limited to %d renewers, and names to %d bytes.", renewersMax, scramTextMax))
	case d.img.Tokens()-ended >= tokensMax:
		return fault(protocol.PolicyViolation, fmt.Sprintf("The cluster has reached its limit of %d delegation tokens; some must expire first.", d.img.Tokens()))
	case d.tokensOf(t.Requester) >= tokensOfOne:
		return fault(protocol.PolicyViolation, fmt.Sprintf("%s has reached the limit of %d active delegation tokens: one must expire or be revoked first.", t.Requester, tokensOfOne))
	}
	return protocol.Fault{}
}

// tokensOf counts the tokens that somebody asked for and that hold.
func (d *decider) tokensOf(requester string) (n int) {
	now := d.now.Wall.UnixMilli()
	d.img.EachToken(func(t *protocol.DelegationToken) bool {
		if t.Requester == requester && t.Expiry >= now {
			n++
		}
		return true
	})
	return n
}
